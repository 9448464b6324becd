#!/usr/bin/env bats
# The defaults of `serve`, `join` and serve lines: no replica loses, weakens or duplicates its store unless an option asks for it.
load helper

unset MOSAIK_IN_MEMORY

@test "a replica that can vote needs --data or --in-memory" {
	for kind in map vec set cell once pqueue; do
		run -64 "mosaik-$kind" serve s
		[[ $output == *"--data DIR"*"--in-memory"* ]]
	done
	run -64 mosaik-group join g </dev/null
	[[ $output == *"--data DIR"*"--in-memory"* ]]
	run -64 env MOSAIK_IN_MEMORY=0 mosaik-map serve s
	run -64 env MOSAIK_IN_MEMORY=1 mosaik-stream serve s --keep all
	[[ $output == *"needs --data DIR"* ]]
}

@test "--in-memory serves without a warning, and readers and observers need no option" {
	ready mosaik-map serve m --lan --in-memory 2>voter.err
	ready mosaik-group join g --lan --in-memory </dev/null 2>>voter.err
	ready mosaik-map serve m --lan --reader
	ready mosaik-group join g --lan --observer </dev/null
	run -1 grep warning voter.err
}

@test "--data overrides MOSAIK_IN_MEMORY" {
	export MOSAIK_IN_MEMORY=1
	ready mosaik-map serve m --lan --data d
	mosaik-map put m color red
	kill "$pid" && status_of "$pid"
	ready mosaik-map serve m --lan --data d
	[ "$(mosaik-map get m color)" = red ]
}

# start KIND N [OPTION...]: replica N of three of the store s, on disk. Its process id is ${replica[N]}.
start() {
	local words=(serve s)
	[ "$1" != group ] || words=(join s)
	[ "$1" != stream ] || words+=(--keep all)
	background "mosaik-$1" "${words[@]}" --lan --expect 3 --name "host$2" --data "$1$2" "${@:3}" </dev/null >/dev/null 2>>"$1$2.err"
	replica[$2]=$pid
}

stop() { kill "${replica[$1]}" && status_of "${replica[$1]}" && [ "$exit_status" = 0 ]; }
has_voters() { [ "$("mosaik-$1" status s -o voters,voters_up,changing)" = "$2"$'\t'"$3"$'\t'no ]; } # KIND VOTERS UP

@test "a replica on disk remains a voter after a clean stop, until it is declared dead" {
	for kind in map group stream; do
		for n in 1 2 3; do start $kind $n; done
		eventually has_voters $kind 3 3
		stop 3
		eventually has_voters $kind 3 2
		eventually "mosaik-$kind" declare-dead s host3
		eventually has_voters $kind 1 1
		stop 2
		stop 1
	done
}

@test "one replica of three confirms no write, although the others have stopped cleanly" {
	for n in 1 2 3; do start map $n; done
	eventually has_voters map 3 3
	stop 3
	stop 2
	run ! mosaik-map put s color red -W 2
	start map 2
	mosaik-map put s color blue -w "$(scaled 20)" -W "$(scaled 20)"
}

@test "a replica with --leave gives up its vote" {
	for kind in map group stream; do
		for n in 1 2 3; do start $kind $n --leave; done
		eventually has_voters $kind 3 3
		stop 3
		eventually has_voters $kind 1 1
		stop 2
		stop 1
	done
	run -64 mosaik-map serve s --data d --leave --keep-vote
}

# Starts the daemon $first, which has the key `color` in the map m, at the address $peer.
start_first() {
	peer=$(free_address)
	ready mosaik-bootstrap -q --no-local -b "$peer" --data first --serve 'map m --lan' >/dev/null
	first=$pid
	mosaik-map put m color red --no-local -p "$peer" -w "$(scaled 20)"
}

# waits_for_first FILE: the new replica has logged its wait in FILE. It answers nothing, and joins when the peer returns.
waits_for_first() {
	eventually grep "map 'm' is not served: the peer $peer may have it.*--expect 1" "$1"
	run -69 mosaik-status
	[[ $output == *"the peer $peer may have it"* ]]
	run ! mosaik-map put m color blue -W 1
	run -69 mosaik-map get m color -L -W 1
	kill -CONT "$first"
	eventually mosaik-map get m color -L
	[ "$(mosaik-map get m color)" = red ]
	eventually lacks_wait
}

lacks_wait() { [[ $(mosaik-status) == *status:* && $(mosaik-status) != *"may have it"* ]]; }

@test "a new replica waits for a silent peer" {
	start_first
	kill -STOP "$first"
	background mosaik-map serve m --lan --data second -p "$peer" 2>second.err
	waits_for_first second.err
}

@test "a new serve line waits for a silent peer" {
	start_first
	kill -STOP "$first"
	background mosaik-bootstrap --data second --serve 'map m --lan' -p "$peer" >/dev/null 2>second.err
	waits_for_first second.err
}

@test "a new stream, a plain group and the pool wait for a silent peer, and start when it answers" {
	peer=$(free_address)
	background mosaik-stream serve s --keep all --lan --data s -p "$peer" 2>stream.err
	background mosaik-group join g --lan --in-memory -p "$peer" </dev/null 2>group.err
	background mosaik-bootstrap --pool --data pool -p "$peer" >/dev/null 2>pool.err
	for file in stream.err group.err; do eventually grep "the peer $peer may have it" $file; done
	run ! mosaik-map create m -W 1
	ready mosaik-bootstrap -q -b "$peer" --data first >/dev/null
	mosaik-group propose g hello -w "$(scaled 30)" -W "$(scaled 30)"
	eventually mosaik-stream info s
	eventually mosaik-map create m
}

@test "a replica does not bootstrap beside one that waits for a peer" {
	background mosaik-map serve m --lan --in-memory -p "$(free_address)" 2>waiting.err
	eventually grep 'may have it' waiting.err
	background mosaik-map serve m --lan --in-memory 2>other.err
	eventually grep 'another replica has a fault' other.err
	run ! mosaik-map put m color blue -W 1
}

@test "a silent peer delays neither --expect 1 nor a store that exists" {
	peer=$(free_address)
	ready mosaik-map serve m --lan --data d -p "$peer" --expect 1
	mosaik-map put m color red
	kill "$pid" && status_of "$pid"
	ready mosaik-map serve m --lan --data d -p "$peer"
	[ "$(mosaik-map get m color)" = red ]
}

@test "replicas without --expect bootstrap from one list of peers that includes themselves" {
	address=("$(free_address)" "$(free_address)")
	export MOSAIK_PEERS="${address[0]} localhost:${address[1]#*:}" MOSAIK_NO_LOCAL=1
	for n in 0 1; do background mosaik-map serve m --lan --data "d$n" -b "${address[n]}" 2>"$n.err"; done
	mosaik-map put m color red -w "$(scaled 30)" -W "$(scaled 30)"
}

@test "a replica starts no empty store in a directory that has it under another secret" {
	ready mosaik-map serve m --lan --data d
	mosaik-map put m color red
	kill "$pid" && status_of "$pid"
	export MOSAIK_NETWORK=mistyped-$MOSAIK_NETWORK
	background mosaik-map serve m --lan --data d 2>replica.err
	eventually grep 'no empty one is bootstrapped without --expect 1' replica.err
	run -124 mosaik-map get m color -w 5 -W 5
	kill "$pid" && status_of "$pid"
	ready mosaik-map serve m --lan --data d --expect 1
	run -1 mosaik-map get m color
}
