# fish completion for mosaik-tdx, from what it prints for --list-options.
complete -c mosaik-tdx -f -a '(__mosaik_complete mosaik-tdx files)'
