# Prints the stores or groups that a program can use. The name of a store's group is its kind, its name and its types.
function __mosaik_stores # PROGRAM
	set -l kind (string replace mosaik- '' $argv[1])
	if test $kind = group
		__mosaik_names groups | string match -rv '^(?:map|vec|set|cell|once|pqueue) .* '
	else
		__mosaik_names groups | string match -rg "^$kind (.*) [^ ]*\$"
	end
end
