# fish completion for mosaik-map, from what it prints for --list-options.
complete -c mosaik-map -f -a '(__mosaik_complete mosaik-map stores)'
