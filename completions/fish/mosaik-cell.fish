# fish completion for mosaik-cell, from what it prints for --list-options.
complete -c mosaik-cell -f -a '(__mosaik_complete mosaik-cell stores)'
