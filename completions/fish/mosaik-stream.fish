# fish completion for mosaik-stream, from what it prints for --list-options.
complete -c mosaik-stream -f -a '(__mosaik_complete mosaik-stream none)'
