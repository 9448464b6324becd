# fish completion for mosaik-pqueue, from what it prints for --list-options.
complete -c mosaik-pqueue -f -a '(__mosaik_complete mosaik-pqueue stores)'
