# fish completion for mosaik-access, from what it prints for --list-options.
complete -c mosaik-access -f -a '(__mosaik_complete mosaik-access files)'
