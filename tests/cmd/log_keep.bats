#!/usr/bin/env bats
# Logs that keep only their end: --keep.
load helper

ends_with() { # FIRST AT_MOST LAST: the log begins after FIRST, has at most so many commands, and ends with this one
	mosaik-group log log -F json 2>said | jq -r .data >log
	[ "$(head -n 1 log)" -gt "$1" ] && [ "$(wc -l <log)" -le "$2" ] && [ "$(tail -n 1 log)" = "$3" ]
}

propose() { seq "$1" "$2" | mosaik-group propose log - -w "$(scaled 20)" >/dev/null; }

@test "a log keeps its end, over restarts and for members that come later, and says what is gone" {
	# shellcheck disable=SC2120  # the argument is optional
	daemon() { ready mosaik-bootstrap -q -b 127.0.0.1:0 --data data --serve "group log --lan --keep ${1:-100}" >token; }
	daemon
	propose 1 1000
	eventually ends_with 800 200 1000
	grep 'the log starts after them' said
	run -65 mosaik-group log log --from 1
	[[ "$output" == *"are no longer available"* ]]
	kill "$pid"
	status_of "$pid"
	daemon
	ends_with 800 200 1000
	background mosaik-group -q join log --lan <>"$(mkfifo silence; echo silence)" >copy 2>copy.err
	eventually grep -x 1000 copy
	propose 1001 1500
	eventually ends_with 1300 200 1500
}

@test "the size of what a log keeps" {
	ready mosaik-bootstrap -q -b 127.0.0.1:0 --data data --serve "group log --lan --keep 64K" >token
	seq 10000 19999 | awk '{ printf "%s%0100d\n", $1, 0 }' | mosaik-group propose log - -w "$(scaled 20)" >/dev/null
	smaller() { [ "$(mosaik-group log log | wc -c)" -lt 140000 ]; }
	eventually smaller
	[ "$(mosaik-group log log | wc -c)" -gt 50000 ]
	run -64 mosaik-group join log --keep 1G </dev/null
	run -64 mosaik-group join log --keep 0 </dev/null
	run -64 mosaik-group join log --keep some </dev/null
	run -64 mosaik-group join log --keep 10 -- cat </dev/null
}
