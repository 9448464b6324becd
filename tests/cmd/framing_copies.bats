#!/usr/bin/env bats
# Backups, collectors and dead letters keep the framing of the records that they copy.
# shellcheck disable=SC2154 # the helpers set pid
load helper

setup_file() { head -c 700000 /dev/urandom >"$BATS_FILE_TMPDIR/image"; }
image() { cat "$BATS_FILE_TMPDIR/image"; }

replicated() { ready mosaik-stream serve "$1" -q --keep all --expect 1 --data "$1.data"; }
publish() { mosaik-produce --replicated -w "$(scaled 60)" "$@"; }

# is_exact STREAM: a consumer without -F prints the image, and takes it for a whole input.
is_exact() { mosaik-consume --from begin --to end -W "$(scaled 20)" "$1" >copy 2>said && image | cmp - copy && [ ! -s said ]; }

@test "a restored stream has the framing of its records, and later records have their own" {
	replicated s
	replicated restored
	image | publish -F raw s
	mosaik-backup save file s
	mosaik-backup restore file s --into restored -w "$(scaled 60)"
	is_exact restored
	echo line | publish restored
	[ "$(mosaik-consume --last 1 restored | wc -c)" = 5 ]
}

@test "a collector passes on a raw input of a producer, also after its own restart" {
	ready mosaik-produce --data d --keep 1G --collect source s
	collector=$pid
	image | mosaik-produce -F raw source -w "$(scaled 20)"
	eventually is_exact s
	kill "$collector"
	status_of "$collector"
	ready mosaik-produce --data d --keep 1G --collect source s
	is_exact s
}

@test "a collector passes on a raw input from one replicated stream to another, with its end" {
	replicated source
	replicated s
	ready mosaik-produce --data d --replicated --collect source s -w "$(scaled 60)"
	image | publish -F raw source
	eventually is_exact s
}

@test "a collector does not make the rest of a raw input whole" {
	replicated source
	image | publish -F raw source
	mosaik-stream trim source 1
	mosaik-consume --from begin --to end source >rest || [ $? = 65 ]
	ready mosaik-produce --data d --keep 1G --collect source s
	has_rest() { mosaik-consume --from begin --to end s 2>/dev/null | cmp - rest; }
	eventually has_rest
	run -65 mosaik-consume --from begin --to end s
}

@test "dead letters have the framing with which they were spooled" {
	for framing in raw null; do
		printf 'a\nb\0' >"$framing.in"
		mosaik-produce --data "$framing.data" --enqueue -F "$framing" "$framing" <"$framing.in"
		ready mosaik-produce --data "$framing.data" --follow --retry 1 --undelivered "$framing.dead" "$framing" </dev/null
		background mosaik-consume --as workers "$framing" -- false 2>/dev/null
		eventually cmp "$framing.in" "$framing.dead"
	done
}

@test "a stored restore and a stored backup have their framing" {
	tar -xzf "$BATS_TEST_DIRNAME/../stores/exact-1.tar.gz" --no-same-owner
	use_sample_network stored
	ready mosaik-stream serve restored -q --keep all --lan --data restored
	replicated again
	mosaik-backup restore raw.mosaik s --into again -w "$(scaled 60)"
	for stream in restored again; do
		mosaik-consume --from begin --to end -W "$(scaled 60)" "$stream" >copy
		printf 'no line' | cmp - copy
	done
}
