# fish completion for mosaik-key; tests/lint/options holds it against the program.

complete -c mosaik-key -f
complete -c mosaik-key -s h -l help -d 'print a short help'
complete -c mosaik-key -s V -l version -d 'print the version'
complete -c mosaik-key -n 'not __fish_seen_subcommand_from code gen pub network ticket' -a code -d 'print the code with which another host joins'
complete -c mosaik-key -n 'not __fish_seen_subcommand_from code gen pub network ticket' -a gen -d 'generate a key'
complete -c mosaik-key -n 'not __fish_seen_subcommand_from code gen pub network ticket' -a pub -d 'print the peer id of a key'
complete -c mosaik-key -n '__fish_seen_subcommand_from gen pub network ticket' -F
complete -c mosaik-key -n 'not __fish_seen_subcommand_from code gen pub network ticket' -a network -d 'generate a network secret'
complete -c mosaik-key -n 'not __fish_seen_subcommand_from code gen pub network ticket' -a ticket -d 'print a ticket for a peer'
complete -c mosaik-key -n '__mosaik_takes mosaik-key expires' -l expires -x -d 'let the ticket expire after this time'
complete -c mosaik-key -n '__mosaik_takes mosaik-key iss' -l iss -x -d 'set the name of the issuer'
complete -c mosaik-key -n '__mosaik_takes mosaik-key aud' -l aud -x -d 'add a name to the audience'
complete -c mosaik-key -n '__mosaik_takes mosaik-key network' -s n -l network -x -d 'set the network secret'
complete -c mosaik-key -n '__mosaik_takes mosaik-key network-file' -l network-file -r -F -d 'read the network secret from a file'
complete -c mosaik-key -n '__mosaik_takes mosaik-key peer' -s p -l peer -x -d 'connect to this peer: [PEERID@]HOST:PORT'
complete -c mosaik-key -n '__mosaik_takes mosaik-key bind' -s b -l bind -x -d 'listen on this UDP address'
complete -c mosaik-key -n '__mosaik_takes mosaik-key no-local' -l no-local -d 'do not look for nodes on this host'
complete -c mosaik-key -n '__mosaik_takes mosaik-key discover' -l discover -x -a 'mdns dht mdns,dht none' -d 'find other nodes'
complete -c mosaik-key -n '__mosaik_takes mosaik-key verbose' -s v -l verbose -d 'log more on stderr'
complete -c mosaik-key -n '__mosaik_takes mosaik-key quiet' -s q -l quiet -d 'print only errors on stderr'
