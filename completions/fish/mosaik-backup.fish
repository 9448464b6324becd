# fish completion for mosaik-backup, from what it prints for --list-options.
complete -c mosaik-backup -f -a '(__mosaik_complete mosaik-backup files)'
