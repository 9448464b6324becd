# fish completion for mosaik-once, from what it prints for --list-options.
complete -c mosaik-once -f -a '(__mosaik_complete mosaik-once stores)'
