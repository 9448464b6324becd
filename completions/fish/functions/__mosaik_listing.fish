# Prints what a program prints for --list-options: all of it, or only the options of the subcommand on the line.
function __mosaik_listing # PROGRAM
	set -l listing ($argv[1] --list-options </dev/null 2>/dev/null)
	set -l previous ''
	for word in (commandline -opc)[2..-1]
		# The value of an option may be named like a subcommand.
		if contains -- "subcommand $word" $listing
			and not string match -rq -- "(?:^| )(?=-)"(string escape --style=regex -- $previous)" (?:--\S+ )?[A-Z]" $listing
			$argv[1] $word --list-options </dev/null 2>/dev/null
			return
		end
		set previous $word
	end
	string join \n -- $listing
end
