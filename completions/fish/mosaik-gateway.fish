# fish completion for mosaik-gateway, from what it prints for --list-options.
complete -c mosaik-gateway -f -a '(__mosaik_complete mosaik-gateway none)'
