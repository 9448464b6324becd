#!/usr/bin/env bats
# Two replicas on one host: either one survives the other.
load helper
load collections

# Each of two replicas in turn is killed, and another one takes its place.
# Running nodes create their files again, which would make a plain rm -r fail.
remove_runtime_directory() {
	mv "$MOSAIK_RUNTIME_DIR" removed
	rm -rf removed || true
}

@test "of two replicas of a map either one may be killed, again and again: nothing is lost" {
	replicas map m a b
	for round in 1 2 3 4; do
		mosaik-map put m "round $round" "$round" -w "$(scaled 10)"
		eventually replicas_vote a b
		victim=$([ $((round % 2)) = 1 ] && echo a || echo b)
		name=pid_$victim
		kill -KILL "${!name}"
		mosaik-map put m "after $round" "$round" -w "$(scaled 20)" -W "$(scaled 20)"
		[ "$(mosaik-map get m "round $round")" = "$round" ]
		replica map m "$victim"
	done
	[ "$(mosaik-map len m)" = 8 ]
}

# Two replicas that are a pair, and a node over which they are found when nothing is left in the folder.
pair() {
	ready mosaik-bootstrap -q >address
	MOSAIK_PEERS=$(cat address)
	export MOSAIK_PEERS
	replicas map m a b
	mosaik-map put m k old -w "$(scaled 10)"
	eventually replicas_vote a b
}

@test "of a pair whose folder was removed one is killed: the other one goes on" {
	pair
	remove_runtime_directory
	crash a
	mosaik-map put m k new -w "$(scaled 20)" -W "$(scaled 20)"
}

@test "a pair is claimed once, whatever is removed: what was acknowledged is never behind" {
	pair
	kill -STOP "$pid_a"
	mosaik-map put m k new -w "$(scaled 20)" -W "$(scaled 20)"
	remove_runtime_directory
	kill -STOP "$pid_b"
	kill -CONT "$pid_a"
	run ! mosaik-map get m k -q -W 6   # it has "old"
	[ "$output" != old ]
	kill -CONT "$pid_b"
	[ "$(mosaik-map get m k -w "$(scaled 10)" -W "$(scaled 10)")" = new ]
}

@test "after the folder of a pair was removed, its survivor and a new replica are a pair" {
	pair
	remove_runtime_directory
	crash a
	mosaik-map put m k new -w "$(scaled 20)" -W "$(scaled 20)"
	replica map m a
	eventually eval '[ "$(mosaik-catalog -j groups | jq .peers)" = 2 ]'   # before that, a signal may end it
	eventually replicas_vote a b
	crash b
	[ "$(mosaik-map get m k -w "$(scaled 20)" -W "$(scaled 20)")" = new ]
}

@test "of three replicas on one host two are killed, one after the other: the last one goes on" {
	replicas map m a b c
	eventually replicas_vote a b c
	crash a
	eventually replicas_vote b c
	crash b
	mosaik-map put m k v -w "$(scaled 20)" -W "$(scaled 20)"
	[ "$(mosaik-map get m k)" = v ]
}
