# Prints the completions of a program from its --list-options. The second argument is the kind of operand after a subcommand.
function __mosaik_complete # PROGRAM stores|files|none
	set -l words (commandline -opc)
	set -l listing ($argv[1] --list-options </dev/null 2>/dev/null)
	if string match -rq -- "(?:^| )$words[-1] (?:--\S+ )?(?:FILE|DIR)\$" $listing
		__fish_complete_path (commandline -ct)
		return
	end
	if string match -q -- '-*' (commandline -ct)
		__mosaik_listing $argv[1] | string match -rv '^subcommand ' | string match -ra -- '--?[A-Za-z0-9][a-z0-9-]*'
		return
	end
	set -l subcommands (string match -r -g '^subcommand (.*)' -- $listing)
	for word in $words
		if contains -- $word $subcommands
			test $word = $words[-1]; or return
			switch $argv[2]
				case stores
					__mosaik_stores $argv[1]
				case files
					__fish_complete_path (commandline -ct)
			end
			return
		end
	end
	string join \n -- $subcommands
end
