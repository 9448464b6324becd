#!/usr/bin/env bats
# mosaik-produce --collect with --replicated: the stream "in" is copied into the replicated stream "out".
# tests/run: sanitized
# shellcheck disable=SC2154  # helper.bash sets pid and exit_status
load helper

replica() { background mosaik-stream serve "$1" --keep all --lan --expect 1 --keep-vote --data "$1.d" 2>>"$1.err"; }
crash() { kill -KILL "$1" && status_of "$1"; }
copied() { mosaik-consume --to end -w "$(scaled 60)" -W "$(scaled 60)" out "$@"; }
has_copied() { copied | awk '!seen[$0]++' | cmp - <(seq "$1"); }

collect() { # [OPTION...]
	ready mosaik-produce --replicated --data spool --collect in "$@" out 2>>collector.err
	collector=$pid
}

# Needs the functions start_source and send.
copy_through_faults() {
	start_source && source=$pid
	replica out && target=$pid
	collect
	seq 100 | send
	eventually has_copied 100
	kill -STOP "$collector"
	seq 101 6000 | send # more than may be in flight
	crash "$collector"
	collect
	eventually has_copied 6000
	crash "$target"
	seq 6001 9000 | send
	eventually grep -rqa 8999 spool
	crash "$collector"
	collect
	crash "$source"
	replica out
	start_source
	seq 9001 9100 | send
	eventually has_copied 9100
	copied -j >records
	[ "$(jq -r .origin_host records | sort -u)" = edge ]
	jq -r '"\(.data) \(.again)"' records | awk 'seen[$1]++ && $2 != "true" { exit 1 }'
	kill "$collector"
	status_of "$collector"
	[ "$exit_status" = 143 ]
	collect
	echo 9101 | send
	eventually has_copied 9101
	[ "$(copied | wc -l)" = $(($(wc -l <records) + 1)) ]
	crash "$collector"
	rm -r spool collector.err
	collect
	eventually grep "this collector is new" collector.err
}

@test "a replicated stream is copied in order through crashes of the collector and of both sides" {
	start_source() { replica in; }
	send() { mosaik-produce --replicated --name edge -w "$(scaled 60)" in; }
	copy_through_faults
	kill "$collector" && status_of "$collector"
	name=$(mosaik-stream groups in -o group | sed -n 1p)
	[[ $name == collector-* ]]
	mosaik-stream rewind in "$name" 7
	[ "$(mosaik-stream groups in "$name" -o offset)" = 7 ]
}

@test "a plain stream is copied in order through crashes of the collector and of both sides" {
	start_source() { ready mosaik-produce --data in.d --name edge --follow in </dev/null 2>>in.err; }
	send() { mosaik-produce --data in.d --enqueue in; }
	copy_through_faults
}

# Behind a firewall, a crashed collector is as silent as a frozen one, so it is still a member when its successor joins.
restart_on_another_host() {
	local remote=(--no-local -p "$address")
	replica out
	collect "${remote[@]}"
	seq 100 | send
	eventually has_copied 100
	kill -STOP "$collector"
	seq 101 6000 | send
	mosaik-consume --peek --from begin -c 6000 -W "$(scaled 60)" in >/dev/null
	mv spool locked && cp -a locked spool
	collect "${remote[@]}"
	eventually has_copied 6000
}

@test "a collector on another host keeps the order of a replicated stream through a quick restart" {
	address=$(free_address)
	MOSAIK_BIND=$address replica in
	send() { mosaik-produce --replicated -w "$(scaled 60)" in; }
	restart_on_another_host
}

@test "a collector on another host keeps the order of a plain stream through a quick restart" {
	address=$(free_address)
	ready mosaik-produce -b "$address" --data in.d --keep all --follow in </dev/null 2>>in.err
	send() { mosaik-produce --data in.d --enqueue in; }
	restart_on_another_host
}

@test "a record that is too long for the target stops the copy until it is skipped" {
	replica out
	printf '1\n%1100000s\n2\n' long >input
	ready mosaik-produce --data in.d --follow in <input
	run -65 mosaik-produce --replicated --data spool --collect in -W "$(scaled 60)" out
	[[ $output == *'--on-long skip drops it'* ]]
	has_copied 1
	collect --on-long skip
	eventually has_copied 2
}

@test "options that cannot work with the copy are refused with the reason" {
	run -64 mosaik-produce --replicated --collect in out
	[[ $output == *'--collect does not apply without --data'* ]]
	run -64 mosaik-produce --replicated --data spool --collect in --on-long cut out
	[[ $output == *'copies records whole'* ]]
	run -64 mosaik-produce --replicated --data spool --collect in --keep 1M out
	[[ $output == *'--keep does not apply with --replicated; the replicas retain the records'* ]]
}
