#!/usr/bin/env bats
# What the daemon exposes by default: its port to other hosts, and its files to the commands that it starts.
load hosts

at() { exec ip netns exec "mosaik-$$-$1" env -u MOSAIK_BIND MOSAIK_RUNTIME_DIR="$PWD/run.$1" XDG_STATE_HOME="$PWD/state.$1" "${@:2}"; }
daemon() { ready at 1 mosaik-bootstrap --name one "$@" >address 2>daemon.err; }
is_exposed() { grep -q '@10\.98\.0\.1:6677$' address; }

stop() {
	kill "$1"
	status_of "$1"
}

two_hosts() {
	host 1 && host 2 || skip "needs network namespaces"
	export MOSAIK_NETWORK=fifteen-letters
}

@test "with a short secret, the daemon serves only its own host" {
	two_hosts
	daemon --pool
	grep -q '@127\.0\.0\.1:6677$' address
	grep "on 127.0.0.1:6677 only.*-b '\*:6677'" daemon.err
	(at 1 mosaik-map create conf)
	(at 1 mosaik-map put conf password hidden)
	run ! at 2 mosaik-map get conf password -p 10.98.0.1:6677 -W 1
	[[ $output != *hidden* ]]
	stop "$pid"
	daemon --pool
	run ! is_exposed
}

@test "a longer secret, or an option that implies other hosts, opens the port" {
	two_hosts
	for option in '--bind=*:6677' --peer=10.98.0.2:6677 --advertise=10.98.0.1:6677 --discover=mdns --network=sixteen-letters.; do
		daemon "$option"
		is_exposed
		stop "$pid"
	done
}

@test "a daemon that remembers a daemon on another host keeps its port open" {
	two_hosts
	daemon --data one -b '*:6677'
	first=$pid
	ready at 2 mosaik-bootstrap --name two --data two -p 10.98.0.1:6677 >/dev/null 2>&1
	eventually grep -qa two one/known-stores.2
	stop "$first"
	daemon --data one
	is_exposed
}

@test "a state machine inherits the descriptors of the caller, but no file of a store" {
	printf '%s\n' '#!/bin/sh' 'ls -l /proc/$$/fd >listing; mv listing descriptors; exec cat' >machine
	chmod +x machine
	echo 'serve map conf --expect 1' >conf
	ready mosaik-bootstrap --data data --config conf >/dev/null 2>daemon.err 7>passed
	mosaik-map put conf k v -w "$(scaled 20)"
	echo 'serve group g --expect 1 -- ./machine' >>conf
	kill -HUP "$pid"
	eventually test -e descriptors
	grep " 7 -> $PWD/passed" descriptors
	run ! grep "$PWD/data" descriptors
}
