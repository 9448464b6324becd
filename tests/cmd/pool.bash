# pool.bash - daemons with a pool, named h1, h2 and so on.

declare -gA daemon

# start HOST [OPTION...]
start() {
	ready mosaik-bootstrap --pool -b 127.0.0.1:0 --name "$1" --data "$1" "${@:2}" >"$1.address" 2>>"$1.err"
	daemon[$1]=$pid
}

# three [OPTION...]: returns when the registry has three voters.
three() {
	local host
	for host in h1 h2 h3; do start "$host" --expect 3 "$@"; done
	eventually has_voter_set 3 mosaik group status --pool
}

stop() { kill "${daemon[$1]}" && status_of "${daemon[$1]}"; }
crash() { kill -KILL "${daemon[$1]}"; }

# column NAME COLUMNS: of that store in `catalog stores`.
column() { mosaik catalog stores -o "name,$2" | sed -n "s/^$1\t//p"; }
has_column() { [ "$(column "$1" "$2")" = "$3" ]; }

# has_copies COUNT: directories of placed stores, on all hosts.
has_copies() { [ "$(find h?/ -name placement | wc -l)" = "$1" ]; }

registry_of() { dirname "$(grep -lx 'kind pool' "$1"/*/label)"; }
