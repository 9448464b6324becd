# fish completion for mosaik; tests/lint/options holds it against the program.

complete -c mosaik -f
complete -c mosaik -n __fish_use_subcommand -s h -l help -d 'print a short help'
complete -c mosaik -n __fish_use_subcommand -s V -l version -d 'print the version'
complete -c mosaik -n __fish_use_subcommand -a bootstrap -d 'run the daemon'
complete -c mosaik -n __fish_use_subcommand -a produce -d 'publish stdin as a stream of records'
complete -c mosaik -n __fish_use_subcommand -a consume -d 'print records, or run a command for each'
complete -c mosaik -n __fish_use_subcommand -a stream -d 'run and manage replicated streams'
complete -c mosaik -n __fish_use_subcommand -a group -d 'replicate a log, or run a command under a lock'
complete -c mosaik -n __fish_use_subcommand -a 'map vec set cell once pqueue' -d 'use a replicated store'
complete -c mosaik -n __fish_use_subcommand -a status -d 'show the health of the whole network'
complete -c mosaik -n __fish_use_subcommand -a catalog -d 'list nodes, streams and stores'
complete -c mosaik -n __fish_use_subcommand -a backup -d 'save and restore collections'
complete -c mosaik -n __fish_use_subcommand -a gateway -d 'serve stores, locks and a status page over HTTP'
complete -c mosaik -n __fish_use_subcommand -a node -d 'drain this host, or remove a dead one'
complete -c mosaik -n __fish_use_subcommand -a access -d 'issue and revoke host certificates'
complete -c mosaik -n __fish_use_subcommand -a key -d 'generate network secrets, node keys and tickets'
complete -c mosaik -n __fish_use_subcommand -a tdx -d 'make and verify Intel TDX attestation tickets'
complete -c mosaik -n __fish_use_subcommand -a version -d 'print the version'
complete -c mosaik -n __fish_use_subcommand -a help -d 'print a summary of a command'
complete -c mosaik -n '__fish_seen_subcommand_from help' -a 'bootstrap produce consume stream group map vec set cell once pqueue status catalog backup gateway node access key tdx'

# mosaik produce ... completes as mosaik-produce ... does.
function __mosaik_delegate
	set -l words (commandline -opc)
	complete -C "mosaik-"(string join ' ' -- (string escape -- $words[2..-1]) (commandline -ct))
end
complete -c mosaik -n 'not __fish_use_subcommand; and not __fish_seen_subcommand_from help' -a '(__mosaik_delegate)'
