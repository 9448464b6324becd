#!/usr/bin/env bats
# The default policy waits for a slow consumer. The report of that wait takes the default of --max-stall, which no option shortens.
# tests/run: long
# shellcheck disable=SC2154  # helper.bash sets pid
load helper
load delivery

@test "a producer waits for a paused consumer beside a fast one, and names it" {
	MOSAIK_TIMEOUT=$(scaled 120)
	export MOSAIK_TIMEOUT
	seq 6000000 >input
	mkfifo pipe
	close_gate
	background sh -c '{ flock -s gate true; cat; } <pipe >slow'
	local reader=$pid
	background sh -c 'exec mosaik-consume --name tortoise -e -F raw s >pipe'
	background mosaik-consume -e -F raw s >fast
	local fast=$pid
	background mosaik-produce -F raw --min-consumers 2 s <input 2>producer.err
	local producer=$pid
	poll_until $((SECONDS + $(scaled 90))) grep -q 'waiting for consumer' producer.err
	peer=$(sed -n 's/.*waiting for consumer \([0-9a-f]*\),.*/\1/p' producer.err)
	mosaik-status | grep "^note: slow-consumer: stream 's' has waited [0-9]* s for consumer $peer on tortoise"
	open_gate
	exits 0 "$producer"
	exits 0 "$fast"
	exits 0 "$reader"
	cmp input slow
	cmp input fast
}
