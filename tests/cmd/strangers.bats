#!/usr/bin/env bats
# What somebody hears who was dialled and has proven nothing, and what users hear of nodes of other releases.
load helper

# stranger CODE [TEXT...]: listens at $there, closes every connection with that code; what it heard is in the file heard.
stranger() {
	local code=$1
	shift
	background "$(dirname "$MOSAIK_BIN")/tests/net/hostile_stranger" "$code" "$MOSAIK_NETWORK" "$@" >heard
	eventually test -s heard
	there=$(head -n 1 heard)
}

was_dialled() { [ "$(grep -c heard heard)" -ge "$1" ]; }
said_once() { [ "$(grep -c "$1" "$2")" = 1 ]; }

@test "whoever is dialled learns neither the network nor anything of the entry" {
	stranger 101 secret-tag secret-stream
	background mosaik-produce -p "$there" -t secret-tag secret-stream 2>produce.err </dev/null
	eventually was_dialled 1
	background mosaik-consume -p "$there" -t secret-tag secret-stream 2>consume.err
	run -77 mosaik-catalog --no-local -p "$there" -W "$(scaled 30)" peers
	eventually was_dialled 3
	cat heard
	run ! grep with heard
	# Nobody can tell them apart by their length.
	[ "$(grep heard heard | sort -u | wc -l)" = 1 ]
}

@test "a node of an older release is named as such, with the upgrade path: one line, and 76" {
	stranger 104
	run -76 mosaik-catalog --no-local -p "$there" peers
	[[ $output == *"runs an older, incompatible version: upgrade 0.7 or earlier through 0.8"* ]]
	[ "${#lines[@]}" = 1 ]
	background mosaik-consume -p "$there" events 2>consume.err
	eventually said_once "the node at $there runs an older, incompatible version" consume.err
	eventually was_dialled 3
	said_once "older, incompatible version" consume.err
	run -76 mosaik-consume --no-local -p "$there" -w "$(scaled 3)" events
	run -76 mosaik-produce --no-local -p "$there" -w "$(scaled 3)" events </dev/null
}

@test "a node of a later release that speaks nothing of ours is named as such" {
	stranger 100
	run -76 mosaik-map --no-local -p "$there" get store key
	[[ $output == *"runs a newer, incompatible version"* ]]
	[ "${#lines[@]}" = 1 ]
}

@test "whoever waits for a network asks less and less often" {
	stranger 104
	began=$(now_ms)
	background mosaik-catalog --no-local -p "$there" watch 2>watch.err
	eventually was_dialled 19
	[ "$(now_ms)" -gt $((began + 2200)) ]   # every 100 ms: 1.8 s
	said_once "answers yet: the contacted node runs an older, incompatible version" watch.err
}

@test "a node that is dialled by other releases says so once, and lets the next one in" {
	ready mosaik-bootstrap -b 127.0.0.1:0 --write-addr address 2>bootstrap.err >/dev/null
	PATH=$(dirname "$MOSAIK_BIN")/tests/net:$PATH
	for _ in 1 2 3; do
		run -0 hostile older-release "$(cat address)" "$MOSAIK_NETWORK"
		[ "$output" = "closed: application 100" ]
	done
	run -0 hostile later-release "$(cat address)" "$MOSAIK_NETWORK"
	[ "$output" = "closed: application 104" ]
	said_once "releases differ.*older, incompatible version" bootstrap.err
	run -0 hostile next-release "$(cat address)" "$MOSAIK_NETWORK"
	[ "$output" = "let in" ]
}
