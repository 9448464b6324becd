# Succeeds unless the subcommand on the line does not take the long option.
function __mosaik_takes # PROGRAM OPTION
	__mosaik_listing $argv[1] | string match -rq -- "(?:^| )--$argv[2](?:[ []|\$)"
end
