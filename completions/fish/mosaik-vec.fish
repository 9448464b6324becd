# fish completion for mosaik-vec, from what it prints for --list-options.
complete -c mosaik-vec -f -a '(__mosaik_complete mosaik-vec stores)'
