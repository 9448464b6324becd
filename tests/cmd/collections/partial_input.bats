#!/usr/bin/env bats
# A load or a propose whose group loses its quorum in the middle of the input.
load ../helper

setup() {
	setup_network
	mkfifo silence input
}

status_is() { # KIND COLUMN VALUE [OPTION...]
	[ "$(mosaik-"$1" -q status s -L -o "$2" "${@:4}")" = "$3" ]
}

# start KIND VERB ARGUMENT...: three members, and a client of the first that has stored one line. Sets first, others and client.
start() {
	local kind=$1 verb=$2
	others=()
	mosaik-key gen first.key >/dev/null
	background mosaik-"$kind" -q "$verb" s --lan -i first.key <>silence >/dev/null
	eventually status_is "$kind" online yes
	first=(--no-local -p "$(mosaik-catalog -o addr peers "$(mosaik-key pub first.key)")")
	background mosaik-"$kind" "${@:3}" <>input 2>errors >/dev/null
	client=$pid
	echo one >input
	eventually status_is "$kind" committed 1
	for _ in 1 2; do
		background mosaik-"$kind" -q "$verb" s --lan <>silence >/dev/null
		others+=("$pid")
	done
	eventually status_is "$kind" crashes_tolerated 1
}

# interrupt KIND VERB ARGUMENT...: the quorum is lost before the second line. Sets exit_status.
interrupt() {
	start "$@"
	kill -KILL "${others[@]}"
	eventually status_is "$1" online no "${first[@]}"
	echo two >input
	status_of "$client"
	cat errors
	grep -q 'only a part of the input was applied' errors
}

@test "a partial load into a vec does not claim that it is safe to retry" {
	interrupt vec serve load s
	[ "$exit_status" = 124 ]
	grep -q "lines 1 to 1 are in vec 's'" errors
}

@test "a partial load into a set is safe to retry" {
	interrupt set serve load s
	[ "$exit_status" = 75 ]
}

@test "a partial propose does not claim that it is safe to retry" {
	interrupt group join propose s -
	[ "$exit_status" = 124 ]
}

@test "a load that waits for the quorum leaves no gap" {
	start vec serve load s -w "$(scaled 60)"
	seq -f %01000g 20000 >values
	kill -STOP "${others[@]}"
	eventually status_is vec online no "${first[@]}"
	background cat values >input
	# The member refuses this write at about the same time as the first batches.
	run -75 mosaik-vec push s refused "${first[@]}" -W "$(scaled 60)"
	kill -CONT "${others[@]}"
	is_complete() { [ "$(mosaik-vec len s)" = 20001 ]; }
	eventually is_complete
	mosaik-vec ls s -W "$(scaled 60)" | tail -n +2 | cmp - values
}

@test "a propose that cannot print its indexes reports where it stopped" {
	background mosaik-group -q join s --lan <>silence >/dev/null
	eventually status_is group online yes
	seq 50000 >commands
	run -74 sh -c 'mosaik-group propose s - <commands >/dev/full'
	[[ $output == *"error[stopped]: command "*" was not confirmed"* ]]
}

@test "an atomic propose that is stopped reports the unit in flight" {
	# This state machine never replies.
	background mosaik-group -q join s --lan -- sh -c 'cat >applied; true' <>silence >/dev/null
	background mosaik-group propose s - --atomic -w "$(scaled 30)" <<<$'first\nsecond' 2>errors
	eventually grep -q first applied
	kill -TERM "$pid"
	status_of "$pid"
	grep -q 'either all commands are in the log, or none' errors
}
