# fish completion for mosaik-node, from what it prints for --list-options.
complete -c mosaik-node -f -a '(__mosaik_complete mosaik-node none)'
