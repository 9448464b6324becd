# fish completion for mosaik-key; tests/lint/options holds it against the program.

complete -c mosaik-key -f
complete -c mosaik-key -s h -l help -d 'print a short help'
complete -c mosaik-key -s V -l version -d 'print the version'
complete -c mosaik-key -n 'not __fish_seen_subcommand_from gen pub network ticket' -a gen -d 'generate a key'
complete -c mosaik-key -n 'not __fish_seen_subcommand_from gen pub network ticket' -a pub -d 'print the peer id of a key'
complete -c mosaik-key -n '__fish_seen_subcommand_from gen pub network ticket' -F
complete -c mosaik-key -n 'not __fish_seen_subcommand_from gen pub network ticket' -a network -d 'generate a network secret'
complete -c mosaik-key -n 'not __fish_seen_subcommand_from gen pub network ticket' -a ticket -d 'print a ticket for a peer'
complete -c mosaik-key -n '__mosaik_takes mosaik-key expires' -l expires -x -d 'let the ticket expire after this time'
complete -c mosaik-key -n '__mosaik_takes mosaik-key iss' -l iss -x -d 'set the name of the issuer'
complete -c mosaik-key -n '__mosaik_takes mosaik-key aud' -l aud -x -d 'add a name to the audience'
