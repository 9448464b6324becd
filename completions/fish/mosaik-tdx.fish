# fish completion for mosaik-tdx, from what it prints for --list-options.

function __mosaik_tdx # PROGRAM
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
			test $word = $words[-1]; and __fish_complete_path (commandline -ct)
			return
		end
	end
	string join \n -- $subcommands
end

set -l program (status basename | string replace .fish '')
complete -c $program -f -a "(__mosaik_tdx $program)"
