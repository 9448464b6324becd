#!/usr/bin/env bats
# When a new lock server may bootstrap the lock group, and daemons that are cut off from it.
# tests/run: long
load hosts

# server NAME ADDRESS [OPTION...]
server() { ready mosaik-bootstrap --no-local --data "$1" --write-addr "$1.token" -b "${@:2}" >/dev/null 2>"$1.err"; }
shows() { [ "$(mosaik-group status --locks -p "$1" -o "$2")" = "$3" ]; } # ADDRESS COLUMN VALUE
inside() { exec ip netns exec "mosaik-$$-$1" env MOSAIK_BIND='*:0' MOSAIK_RUNTIME_DIR="$PWD/run.$1" "${@:2}"; }

# The warning comes later than a bootstrap would, and only without a history.
waits_for() { eventually grep "no lock is granted until.*$2" "$1.err"; } # NAME PATTERN

@test "two new servers wait for the third that they name, and then join its lock group" {
	a=$(free_address) b=$(free_address) c=$(free_address)
	server a "$a"
	old=$pid
	eventually shows "$a" online yes
	history=$(mosaik-group status --locks -p "$a" -o lineage)
	kill -STOP "$old"
	server b "$b" -p "$a" -p "$c"
	server c "$c" -p "$a" -p "$b"
	for name in b c; do waits_for $name "$a"; done
	eventually eval 'mosaik-status -p "$b" | grep "start or remove: $a"'
	run -69 mosaik-group lock l --try -p "$b" -- true
	[[ $output == *"the lock group has not started"* ]]
	kill -CONT "$old"
	eventually shows "$b" voters 3
	shows "$b" lineage "$history"
	eventually mosaik-status -p "$b"
}

@test "a server that ran alone grants nothing until its new peer answers, and then merges" {
	a=$(free_address) b=$(free_address)
	server a "$a"
	old=$pid
	server b "$b"
	for address in "$a" "$b"; do eventually shows "$address" online yes; done
	kill -STOP "$old"
	kill "$pid"
	status_of "$pid"
	server b "$b" -p "$a"
	waits_for b "$a"
	run -69 mosaik-group lock l --try -p "$b" -- true
	kill -CONT "$old"
	mosaik-group lock l -p "$a" -p "$b" -W "$(scaled 60)" -- true
}

@test "a new server waits for the nodes of --expect, and for a second host with --discover" {
	a=$(free_address) b=$(free_address)
	server a "$a" --serve 'map conf --expect 3'
	server b "$b" --discover mdns # on loopback, mDNS sends nothing
	waits_for a '3 nodes of --expect'
	waits_for b 'discovers another host'
	server c "$(free_address)" -p "$a" -p "$b"
	eventually shows "$a" voters 3
}

@test "a new server names a peer that has no address" {
	unshare -rn ip link set lo up 2>/dev/null || skip "needs a network namespace and ip"
	ready unshare -rn sh -c 'ip link set lo up && exec "$@"' sh \
		mosaik-bootstrap --no-local --data a -b 127.0.0.1:6677 -p a.test:6677 >/dev/null 2>a.err
	waits_for a 'start or remove: a.test:6677'
}

@test "a reinstalled server without peers is found by the servers that name its old key" {
	a=$(free_address) b=$(free_address)
	server a "$a"
	old=$pid
	mosaik-group lock l -p "$a" -- true
	server b "$b" -p "$(cat a.token)"
	server c "$(free_address)" -p "$(cat a.token)"
	eventually grep 'name the other lock servers' a.err
	eventually shows "$b" changing no
	history=$(mosaik-group status --locks -p "$b" -o lineage)
	kill "$old"
	status_of "$old"
	server empty "$a"
	eventually shows "$a" lineage "$history"
}

@test "a server behind port forwarding does not wait for its own public address" {
	[ "$(id -u)" = 0 ] && command -v ip nft >/dev/null && host 1 || skip "needs root, ip netns and nft"
	gate 2
	ip netns exec "mosaik-$$-gate2" nft 'delete table ip filter
		table ip nat { chain pre { type nat hook prerouting priority -100; iifname "eth0" dnat to 10.98.2.2; }; }'
	for n in 1 2; do
		ready inside $n mosaik-bootstrap -b '*:6677' --data $n -p 10.98.0.1:6677 -p 10.98.0.2:6677 >/dev/null 2>$n.err
	done
	eventually eval '[ "$(inside 1 mosaik-group status --locks -o online)" = yes ]'
}

@test "a configured host reports its isolation, and gets locks while only its daemon is cut off" {
	[ "$(id -u)" = 0 ] && command -v ip nft >/dev/null && host 1 || skip "needs root, ip netns and nft"
	host 2
	export MOSAIK_HOST_CONFIG=$PWD/conf
	printf '%s\n' "network $MOSAIK_NETWORK" 'bind *:6677' 'peer 10.98.0.'{1,2}:6677 >conf
	ip netns exec "mosaik-$$-2" nft \
		'table ip wall { chain in { type filter hook input priority 0; iifname "eth0" udp dport 6677 drop; }; }'
	ready inside 2 mosaik-bootstrap --config conf --data 2 >/dev/null 2>2.err
	eventually eval '(inside 2 mosaik-status) | grep isolated'
	ready inside 1 mosaik-bootstrap -b '*:6677' --data 1 >/dev/null 2>1.err
	(inside 1 mosaik-group lock l -W "$(scaled 40)" -- true)
	eventually eval '(inside 2 mosaik-group lock l --try -- true)'
}

@test "a holder writes no file during a failover, because a hung disk would cost its lease" {
	local address server holder
	address=$(free_address)
	ready mosaik-bootstrap -b "$address" --data d --expect 1 >/dev/null 2>server.err
	server=$pid
	background mosaik-group lock -p "$address" x -- sh -c 'touch held; exec tail -f /dev/null' 2>holder.err
	holder=$pid
	eventually test -e held
	rm "$MOSAIK_RUNTIME_DIR"/*/keepers
	kill -KILL "$server"
	ready mosaik-bootstrap -b "$address" --data d --expect 1 >/dev/null 2>server.err
	# This outlasts the lease, so the holder has renewed it at the new process.
	MOSAIK_RUNTIME_DIR=$PWD/other run -124 mosaik-group lock -p "$address" -W 11 x -- true
	is_running "$holder"
	[ -z "$(find "$MOSAIK_RUNTIME_DIR" -name keepers)" ]
}
