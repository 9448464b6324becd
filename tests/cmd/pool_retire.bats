#!/usr/bin/env bats
# Hosts leave the pool: rollouts, remove, forced drains, and a founder that dies.
# tests/run: long
# shellcheck disable=SC2154  # bats sets $stderr
load helper
load pool

health() { curl -s "http://$1/health"; }
health_has() { [[ $(health "$1") = *"$2"* ]]; }
is_ready() { curl -fs "http://$1/health"; }
hosts_of() { mosaik catalog stores -j | jq -r "select(.name == \"$1\") | .hosts[]" | sort | xargs; }

@test "a rollout that obeys /health keeps the stores and the locks" {
	run "$BATS_TEST_DIRNAME/../soak/rollout" "$MOSAIK_BIN/.." 3 1 3>&-
	[ "$status" -ne 77 ] || skip "needs root, ip and nft"
	echo "$output"
	[ "$status" = 0 ]
}

@test "without timed repair, a new daemon is ready after the remove that it names, and stays so" {
	three --repair-after never
	mosaik map create conf
	stop h1
	address=$(free_address)
	start h4 --expect 3 --repair-after never --metrics "$address"
	eventually health_has "$address" "map 'conf' is not repaired, because --repair-after is never"
	stop h4
	start h4 --expect 3 --repair-after never --metrics "$address"
	eventually health_has "$address" "'mosaik node remove h1'"
	run ! is_ready "$address"
	[ "$(hosts_of conf)" = 'h1 h2 h3' ]
	eventually mosaik node remove h1
	eventually is_ready "$address"
	[ "$(hosts_of conf)" = 'h2 h3 h4' ]
	stop h4
	stop h2
	start h4 --expect 3 --repair-after never --metrics "$address"
	start h5 --expect 3 --repair-after never
	eventually is_ready "$address"
}

@test "remove names a store whose only copy is on the host, and ignores one that is destroyed" {
	three
	start h4 --expect 3 -t far
	eventually mosaik map create ledger --replicas 1 --on far
	mosaik map create scratch --replicas 1 --on far
	mosaik map put ledger k v
	kill -STOP "${daemon[h4]}"
	run -124 mosaik map destroy scratch --force -W "$(scaled 2)"
	run -0 --separate-stderr mosaik node remove h4
	[[ $stderr == *"map 'ledger' has its only copy on h4"*"'mosaik map destroy ledger --force'"* ]]
	[[ $stderr != *scratch* && $stderr != *recover* ]]
	crash h4
	for host in h1 h2 h3; do stop $host; done
	three
	run -0 --separate-stderr mosaik node remove h4 # only the record still has that name
	[[ $stderr == *"map 'ledger' has its only copy"* ]]
	start h4 --expect 3 -t far
	[ "$(mosaik map get ledger k -w "$(scaled 30)")" = v ]
}

@test "a forced drain moves the stores that fit elsewhere, and leaves the others" {
	three
	mosaik map create lone --replicas 1
	mosaik map create conf
	mosaik map put lone k 1
	mosaik map put conf k 3
	host=$(hosts_of lone)
	mosaik node drain --data "$host" --force
	[ "$(hosts_of lone)" != "$host" ]
	stop "$host"
	[ "$(mosaik map get lone k -w "$(scaled 20)")" = 1 ]
	[ "$(mosaik map get conf k -w "$(scaled 20)")" = 3 ]
}

# Leaves h3 dead, and the map half created.
# An attempt fails if h3 leads the registry, or if the pool notices too early that it is frozen.
stick_creation() {
	gets_stuck() {
		kill -CONT "${daemon[h3]}"
		eventually has_voter_set 3 mosaik group status --pool
		kill -STOP "${daemon[h3]}"
		[[ $(mosaik map create conf -W "$(scaled 3)" "$@" 2>&1) = *'still being created'* ]]
	}
	eventually gets_stuck "$@"
	crash h3
}

@test "two of three founders destroy a store whose creation is stuck" {
	three
	stick_creation
	mosaik map destroy conf --force
	mosaik map create conf --replicas 1
}

@test "destroy does not wait for founders that a drain has released" {
	three -t first
	stick_creation --on first
	for host in h4 h5 h6; do start "$host" --expect 3; done
	eventually mosaik node remove h3
	for host in h1 h2; do
		eventually mosaik node drain --data "$host" --force
		stop "$host"
	done
	mosaik map destroy conf --force
	mosaik map create conf
}

@test "an empty store whose only host was drained is destroyed without --force" {
	three
	start h4 --expect 3 -t far
	eventually mosaik map create conf --replicas 1 --on far
	mosaik node drain --data h4 --force
	stop h4
	mosaik map destroy conf
	run -75 --separate-stderr mosaik map create conf --on far
	[[ $stderr == *"3 without the tag of --on (h"[123]", h"[123]", h"[123]")"* ]]
}
