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
