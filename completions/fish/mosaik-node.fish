# fish completion of the programs with many subcommands: what they print for --list-options, so that it cannot drift.
# One file for all of them: the name it is found under says which one is meant.

# The name of a store's group is its kind, its name and its types.
function __mosaik_stores # PROGRAM
	set -l kind (string replace mosaik- '' $argv[1])
	if test $kind = group
		__mosaik_names groups | string match -rv '^(?:map|vec|set|cell|once|pqueue) .* '
	else
		__mosaik_names groups | string match -rg "^$kind (.*) [^ ]*\$"
	end
end

function __mosaik_listed # PROGRAM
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
			test $word = $words[-1]; and __mosaik_stores $argv[1]
			return
		end
	end
	string join \n -- $subcommands
end

set -l program (status basename | string replace .fish '')
complete -c $program -f -a "(__mosaik_listed $program)"
