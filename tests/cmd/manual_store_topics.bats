#!/usr/bin/env bats
# Types the examples of mosaik-locks(7) and mosaik-formats(7).
load helper
load typist

teardown() { leave; teardown_network; }

man=$BATS_TEST_DIRNAME/../../man

# start_daemon OPTION...: the terminals use its network, and name it as their peer.
start_daemon() {
	mosaik-key network >net
	export MOSAIK_NETWORK_FILE=$PWD/net
	MOSAIK_NETWORK='' ready mosaik-bootstrap -q -b "$(free_address)" "$@" >address
	MOSAIK_PEERS=$(cat address)
	export MOSAIK_PEERS
}

@test "mosaik-locks(7)" {
	start_daemon
	try "$man/mosaik-locks.7.md"
}

@test "mosaik-formats(7)" {
	start_daemon --pool
	try "$man/mosaik-formats.7.md"
}
