#!/usr/bin/env bats
# A copy of a node's key and data directory: the copy stays refused, and the original reports a fault.
# shellcheck disable=SC2154  # helper.bash sets variables
load helper

setup() {
	setup_network
	ready mosaik-bootstrap --no-local -q --write-addr hub >/dev/null
	MOSAIK_PEERS=$(cat hub)
	export MOSAIK_PEERS MOSAIK_NO_LOCAL=1
	mkfifo input
	exec 8<>input
}

stop() {
	kill "-${2:-TERM}" "$1"
	status_of "$1"
}

is_reported() { [[ $(mosaik-status -W "$(scaled 5)" 2>&1) == *"duplicate identity: a copy at 127.0.0.1:"*"this node at 127.0.0.1:"* ]]; }
is_not_reported() { ! is_reported; }

# start DIRECTORY COMMAND...: returns when the hub lists the node. A port is used once, so a restart changes the address.
start() {
	local tag=run$((++runs))
	ready "${@:2}" --data "$1" -t "$tag" <input >/dev/null 2>>"$1.err"
	mosaik-catalog wait --tag "$tag" -W "$(scaled 20)"
}

is_refused() {
	run -77 timeout "$(scaled 30)" "${@:2}" --data "$1" <input
	[[ $output == *"error[duplicate-identity]"*"move '$1' away"*"delete '$1/refused-"* ]]
}

check_clone() {
	start original "$@"
	stop "$pid" KILL
	cp -a original copy
	start original "$@"
	is_refused copy "$@"
	eventually is_reported

	stop "$pid"
	is_refused copy "$@"
	start original "$@"
	eventually is_reported
	rm original/duplicate-*
	eventually is_not_reported

	stop "$pid"
	rm copy/refused-*
	start copy "$@"
	is_not_reported
	is_refused original "$@"
}

@test "a copy of a daemon stays refused until an operator chooses" {
	check_clone mosaik-bootstrap --serve 'map conf'
}
@test "a copy of a store's replica stays refused" {
	check_clone mosaik-map serve conf --lan
}
@test "a copy of a stream's replica stays refused" {
	check_clone mosaik-stream serve events --lan --keep 1h
}
@test "a copy of a group's member stays refused" {
	check_clone mosaik-group join g --lan
}
@test "a copy of a producer stays refused" {
	check_clone mosaik-produce --keep 1h events
}

@test "a copy of the lock server that mosaik-group lock starts stays refused" {
	background mosaik-group lock one --expect 1 -b "$(free_address)" --data original -- cat <input 2>original.err
	eventually compgen -G 'original/*/data.mdb'
	mkdir copy
	cp -p original/*.key copy
	background mosaik-group lock two --expect 1 -b "$(free_address)" --data copy -- cat <input 2>copy.err
	eventually compgen -G 'copy/refused-*'
	eventually is_reported
	run -77 timeout "$(scaled 30)" mosaik-group lock three --expect 1 -b "$(free_address)" --data copy --try -- true
	[[ $output == *"this copy stays refused"* ]]
}

@test "the fault has a metric, and ends when the copy returns as a new node" {
	local address metrics
	address=$(free_address)
	metrics=$(free_address)
	start original mosaik-bootstrap --metrics "$metrics"
	mkdir copy
	cp -p original/bootstrap.key copy
	is_refused copy mosaik-bootstrap -b "$address"
	eventually is_reported
	curl -sf "http://$metrics/metrics" | grep -q '^mosaik_troubles.* 1$'
	run -1 mosaik-status
	[[ $output == *"a copy at $address "*"Resolve a duplicate identity"* ]]
	mv copy unused
	start copy mosaik-bootstrap -b "$address"
	eventually is_not_reported
	run ! compgen -G 'original/duplicate-*'
}

@test "a restart, a crash and a move are no duplicates" {
	start here mosaik-bootstrap
	stop "$pid"
	start here mosaik-bootstrap
	stop "$pid" KILL
	start here mosaik-bootstrap
	stop "$pid" KILL
	cp -a here there
	start there mosaik-bootstrap
	is_not_reported
	run ! grep -E 'duplicate|twice' here.err there.err
}

@test "a second process with the same key and directory does not lock the first one out" {
	mosaik-key gen key >/dev/null
	start data mosaik-map serve one --lan -i key
	run -77 timeout "$(scaled 30)" mosaik-map serve two --lan -i key --data data
	eventually is_reported
	stop "$pid"
	start data mosaik-map serve one --lan -i key
}
