# fish completion for mosaik-group, from what it prints for --list-options.
complete -c mosaik-group -f -a '(__mosaik_complete mosaik-group stores)'
