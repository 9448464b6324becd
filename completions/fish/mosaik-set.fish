# fish completion for mosaik-set, from what it prints for --list-options.
complete -c mosaik-set -f -a '(__mosaik_complete mosaik-set stores)'
