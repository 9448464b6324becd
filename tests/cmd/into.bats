#!/usr/bin/env bats
# The process of a stage: consume --into.
# tests/run: sanitized
# shellcheck disable=SC2154,SC2016  # bats sets $stderr; the commands are scripts
load helper
load pool

streams() {
	start h1
	for name in in out "$@"; do mosaik stream create "$name" -q; done
}
publish() { mosaik produce --replicated "$@" in; }
stage() { mosaik consume --as s --into out in "$@"; }
records() { mosaik consume --to end "$@" out; }
has_records() { [ "$(records | xargs)" = "$1" ]; }
has_group() { [ "$(mosaik stream groups in s -o "$1" | xargs)" = "$2" ]; }

@test "a stage passes batches to its command, and continues where it stopped" {
	streams
	seq 20000 | publish
	stage -c 5 -- sed s/^/x/
	has_records 'x1 x2 x3 x4 x5'
	stage --idle 100ms -P 3 -- sh -c 'echo >>runs; sed s/^/x/'
	records | cmp - <(seq 20000 | sed s/^/x/)
	[ "$(wc -l <runs)" -lt 100 ]
	eventually has_group offset,backlog '20000 0'
	run -1 stage --idle 100ms -- cat
	[ -z "$output" ]
}

@test "records without output advance the stage, as do those that its filter skips" {
	streams
	seq 30 | publish
	stage --prefix 1 -c 2 -- sed d
	has_records ''
	run -64 stage -- cat
	stage --prefix 1 --idle 100ms -- sed p
	has_records "$(seq 11 19 | sed p | xargs)"
	eventually has_group offset 30
}

@test "--batch limits a batch, --batch-wait fills it, and -P keeps the order" {
	streams
	seq 2 | publish
	mkfifo gate
	background mosaik consume --as s --into out in -c 6 --batch 3 --batch-wait 1h -P 2 --stats=1h 2>stats -- \
		sh -c 'all=$(xargs); case $all in 1*) cat gate ;; *) : >gate ;; esac; echo "$all" | tr " " -'
	eventually has_group offset 0
	seq 3 7 | publish
	status_of "$pid"
	[ "$exit_status" = 0 ]
	has_records '1-2-3 4-5-6'
	[[ $(<stats) == *"records=6 "*"confirmed=2 "* ]]
	run -124 stage -W 500ms -- sh -c 'exec tail -f /dev/null'
	run -69 --separate-stderr mosaik consume --as t --into missing -w 0 in
	[[ $stderr == *"error[no-leader]"*"'missing'"* ]]
}

@test "a copy keeps the bytes, the origin and the framing of its records" {
	streams
	head -c 3000000 /dev/urandom >file
	publish -F raw --name sender <file
	stage --idle 100ms
	records >copy
	cmp file copy
	[ "$(records -j | jq -r .origin_host | sort -u)" = sender ]
}

@test "a failing record is found by halving, and blocks the stage until retry or dismiss" {
	streams
	seq 100 | publish
	local filter='$1 == 37 || $1 == 80 { exit 3 } { print }'
	run -65 --separate-stderr stage --attempts 1 --idle 100ms -- awk "$filter"
	[[ $stderr == *"record 36 has failed with status 3"*"error[blocked]"*"'mosaik stream dismiss in s 36'"* ]]
	has_records "$(seq 36 | xargs)"
	mosaik stream dismiss in s 36
	run -65 stage --strict -- awk "$filter"
	mosaik stream retry in s
	stage --idle 100ms -- cat
	has_records "$(seq 100 | grep -vx 37 | xargs)"
}

@test "output above the limit halves a batch without an attempt, and fails a single record" {
	streams
	{ yes 100000 | head -40 && echo 2000000 && echo 1; } | publish
	run -65 --separate-stderr stage --idle 100ms -- \
		sh -c 'while read -r size; do head -c "$size" /dev/zero | tr "\0" x; echo; done'
	[[ $stderr == *"record 40 "*"exceeds"*"error[blocked]"* ]]
	[ "$(grep -c 'an attempt' <<<"$stderr")" = 1 ]
	[ "$(records | wc -lc | xargs)" = '40 4000040' ]
}

# Each output exceeds a pipe, so the stage reads most of it while the command runs.
@test "a long output is stored whole, or not at all if its start is unreadable" {
	streams
	seq 2 | publish
	local padding='yes "$(printf %60s "")1" | head -n 30000'
	stage -c 1 -F json -- sh -c "cat >/dev/null; $padding | sed 's/1/{\"data\":\"x\"}/'"
	[ "$(records | uniq -c | xargs)" = '30000 x' ]
	run -65 --separate-stderr stage --strict -F json -- sh -c "cat >/dev/null; echo nonsense; $padding"
	[[ $stderr == *'its output is unreadable: record 1,'* ]]
	[ "$(records | wc -l)" = 30000 ]
}

@test "the output of a stage or a reply ends when the last process closes it" {
	streams
	# The child starts to read once the command has exited.
	local late='exec 3<&0; { while [ -e /proc/$$ ]; do :; done; cat <&3 >/dev/stdout; } &'
	seq 4 | publish
	stage -c 2 -- sh -c "$late"
	stage -c 2 --keep-stderr -- sh -c "$late"
	has_records '1 2 3 4'
	for options in '' '--job-timeout 1h'; do
		# shellcheck disable=SC2086  # several words
		background mosaik consume --reply -c 1 $options echo -- sh -c "$late"
		[ "$(mosaik produce --replies -m hello echo)" = hello ]
		status_of "$pid"
	done
}

@test "a timeout stops a child that keeps the output open, and endless output fails its record" {
	streams
	seq 1 | publish
	for options in --strict '--strict --keep-stderr'; do
		# shellcheck disable=SC2086  # several words
		run -65 --separate-stderr stage $options --job-timeout 200ms -- sh -c 'cat; tail -f /dev/null &'
		[[ $stderr == *"record 0 "*"timed out"* ]]
		# shellcheck disable=SC2086
		run -65 --separate-stderr stage $options -- sh -c 'cat; yes &'
		[[ $stderr == *"record 0 "*"exceeds"* ]]
		mosaik stream retry in s
	done
	has_records ''
}

@test "--for ends the wait for a target that is missing or full" {
	streams
	head -c 9000000 /dev/urandom | publish -F raw
	run -69 mosaik consume --as t --into missing --for 1ms in
	mosaik stream create small --keep 1G --quota 4M -q
	until run --separate-stderr mosaik consume --as s --into small --for 1s in && ((status == 75)); do
		((++tries < 60))
	done
	[[ $stderr == *"error[full]"* ]]
}

@test "a stage repeats nothing after its source or its target was restored under another name" {
	streams
	seq 3 | publish
	stage -c 3
	eventually has_group offset 3
	mosaik backup save in.mosaik in
	mosaik backup restore in.mosaik in --into in2 --create -q
	echo 4 | mosaik produce --replicated in2
	run -0 --separate-stderr mosaik consume --as s --into out -c 1 in2
	[[ $stderr == *"the mark 's@in'"*"offset 3;"* ]]
	has_records '1 2 3 4'

	mosaik backup save out.mosaik out
	mosaik backup restore out.mosaik out --into out2 --create -q
	echo 5 | mosaik produce --replicated in2
	run -64 --separate-stderr mosaik consume --as s --into out2 in2
	[[ $stderr == *"'mosaik stream edit in2 --as s --into out2'"* ]]
	mosaik stream edit in2 --as s --into out2
	mosaik consume --as s --into out2 -c 1 in2
	[ "$(mosaik consume --to end out2 | xargs)" = '1 2 3 4 5' ]
}

@test "a stage finds its latest mark under any name of a source whose backup has no progress" {
	streams
	seq 3 | publish
	mosaik backup save in.mosaik in
	stage -c 1
	mosaik consume --as other --into out -c 3 in -- sed d
	mosaik backup restore in.mosaik in --into in2 --create -q
	mosaik consume --as s --into out -c 1 in2
	mosaik backup save in2.mosaik in2
	mosaik stream destroy in --force
	mosaik backup restore in2.mosaik in2 --into in --create -q
	stage --idle 100ms
	has_records '1 2 3'
	mosaik backup restore in.mosaik in --into in3 --create -q
	run -65 --separate-stderr mosaik consume --as s --into out --idle 100ms in3
	[[ $stderr == *"error[rolled-back]"* ]]
	has_records '1 2 3'
}

@test "a renamed source stops a stage if an operator has just set its old mark" {
	streams
	seq 3 | publish
	mosaik backup save in.mosaik in
	mosaik stream reset-mark out s@in 2
	mosaik backup restore in.mosaik in --into in2 --create -q
	run -65 --separate-stderr mosaik consume --as s --into out --idle 100ms in2
	[[ $stderr == *"'s@in' at offset 2"*"reset-mark out s@in2 OFFSET'"* ]]
	mosaik stream reset-mark out s@in2 2
	mosaik consume --as s --into out --idle 100ms in2
	has_records 3
}

@test "a mark from reset-mark shows a later restore, once a stage has accepted it" {
	streams
	seq 2 | publish
	mosaik backup save in.mosaik in
	echo 3 | publish
	mosaik stream reset-mark out s@in 3
	run -1 stage --idle 100ms
	mosaik stream destroy in --force
	mosaik backup restore in.mosaik in --create -q
	seq 4 6 | publish
	run -65 --separate-stderr stage --idle 100ms
	[[ $stderr == *"'mosaik stream reset-mark out s@in 2'"* ]]
}

@test "a copy does not repeat the records that its streams share through a backup, unless it names its start" {
	streams
	seq 3 | publish
	mosaik backup save in.mosaik in
	mosaik backup restore in.mosaik in --into seeded --create -q
	seq 4 5 | publish
	run -65 --separate-stderr mosaik consume --as s --into seeded --idle 100ms in
	[[ $stderr == *"'mosaik stream reset-mark seeded s@in 3'"*"--from 0"* ]]
	run -65 mosaik consume --as s --into seeded --idle 100ms in -- cat
	mosaik stream reset-mark seeded s@in 3
	mosaik consume --as s --into seeded --idle 100ms in
	[ "$(mosaik consume --to end seeded | xargs)" = '1 2 3 4 5' ]

	mosaik stream destroy seeded --force
	mosaik backup restore in.mosaik in --into seeded --create -q
	run -65 mosaik consume --as s --into seeded --idle 100ms in
	run -65 mosaik consume --as back --into in --idle 100ms seeded
	mosaik consume --as back --into in --from 0 --idle 100ms seeded
	[ "$(mosaik consume --to end in | xargs)" = '1 2 3 4 5 1 2 3' ]
}

@test "a copy into a seeded target names the end of that target's backup, once its source is restored from it" {
	streams
	for copied in 0 3; do
		mosaik stream create "a$copied" -q
		seq 3 | mosaik produce --replicated "a$copied"
		mosaik backup save seed.mosaik "a$copied"
		mosaik backup restore seed.mosaik "a$copied" --into "b$copied" --create -q
		mosaik stream reset-mark "b$copied" "s@a$copied" 3
		seq 4 $((3 + copied)) | mosaik produce --replicated "a$copied"
		copy=(mosaik consume --as s --into "b$copied" --idle 100ms "a$copied")
		run -$((copied == 0)) "${copy[@]}"
		seq $((4 + copied)) $((5 + copied)) | mosaik produce --replicated "b$copied"
		mosaik backup save back.mosaik "b$copied"
		mosaik stream destroy "a$copied" --force
		mosaik backup restore back.mosaik "b$copied" --into "a$copied" --create -q
		mosaik produce --replicated "a$copied" -m $((6 + copied))
		run -65 --separate-stderr "${copy[@]}"
		[[ $stderr == *"'mosaik stream reset-mark b$copied s@a$copied $((5 + copied))'"* && $stderr != *--from* ]]
		mosaik stream reset-mark "b$copied" "s@a$copied" $((5 + copied))
		"${copy[@]}"
		[ "$(mosaik consume --to end "b$copied")" = "$(seq $((6 + copied)))" ]
		rm seed.mosaik back.mosaik
	done
}

@test "the advice for an outdated mark skips nothing that the stage has copied since" {
	streams
	seq 3 | publish
	stage --idle 100ms
	mosaik backup save old.mosaik out
	seq 4 6 | publish
	stage --idle 100ms
	mosaik backup save new.mosaik out
	mosaik stream destroy in --force
	mosaik backup restore old.mosaik out --into in --create -q
	seq 7 12 | publish
	mosaik stream reset-mark out s@in 3
	stage --idle 100ms
	mosaik stream destroy out --force
	mosaik backup restore new.mosaik out --create -q
	run -65 --separate-stderr stage --idle 100ms
	[[ $stderr == *"'mosaik stream reset-mark out s@in 3'"* ]]
	mosaik stream reset-mark out s@in 3
	stage --idle 100ms
	[ "$(records)" = "$(seq 12)" ]
}

@test "a copy into a seeded target stops if the source has deleted the records after the backup" {
	streams
	seq 3 | publish
	mosaik backup save in.mosaik in
	mosaik backup restore in.mosaik in --into seeded --create -q
	seq 4 7 | publish
	mosaik stream trim in 5
	run -65 --separate-stderr mosaik consume --as s --into seeded --idle 100ms in
	[[ $stderr == *'error[missed]'*'add --from 5 '* ]]
	mosaik consume --as s --into seeded --from 5 --idle 100ms in
	[ "$(mosaik consume --to end seeded | xargs)" = '1 2 3 6 7' ]

	mosaik stream destroy seeded --force
	mosaik backup restore in.mosaik in --into seeded --create -q
	mosaik stream trim in 6
	run -65 --separate-stderr mosaik consume --as s --into seeded --idle 100ms in
	[[ $stderr == *"'mosaik stream rewind in s 6'"* ]]
	mosaik stream rewind in s 6
	mosaik consume --as s --into seeded --idle 100ms in
	[ "$(mosaik consume --to end seeded | xargs)" = '1 2 3 7' ]
}

@test "a stage that moves to an older copy of its target keeps its filter and the backlog of a work queue" {
	streams
	mosaik stream create work --keep unfinished -q
	mosaik stream create-group work s --into out --prefix 1
	mosaik stream create-group work plain
	seq 11 20 | mosaik produce --replicated work
	mosaik consume --as s --into out -c 2 work
	mosaik backup save out.mosaik out
	mosaik consume --as s --into out -c 2 work
	mosaik backup restore out.mosaik out --into out2 --create -q
	run -64 mosaik stream edit work --into out2
	run -65 mosaik stream edit work --as plain --into out2
	mosaik stream edit work --as s --into out2
	mosaik stream delete-group work plain
	run -64 mosaik consume --as s --into out work
	mosaik consume --as s --into out2 --idle 100ms work
	[ "$(mosaik consume --to end out2 | xargs)" = "$(seq 11 19 | xargs)" ]
}

@test "the advice for a restored work queue and an empty target keeps the backlog" {
	streams
	mosaik stream create work --keep unfinished -q
	mosaik stream create-group work s --into out
	mosaik stream create-group work plain
	seq 5 | mosaik produce --replicated work
	mosaik consume --as s --into out -c 2 work
	mosaik consume --as plain -c 5 work
	is_trimmed() { [ "$(mosaik stream info work -o first)" = 2 ]; }
	eventually is_trimmed
	mosaik backup save work.mosaik work
	mosaik backup restore work.mosaik work --into work2 --create -q
	mosaik stream destroy out --force
	mosaik stream create out -q
	run -65 --separate-stderr mosaik consume --as s --into out work2
	[[ $stderr == *"'mosaik stream rewind work2 s 2'"* ]]
	mosaik stream rewind work2 s 2
	mosaik consume --as s --into out -c 3 work2
	has_records '3 4 5'
}

@test "the advice for a renamed source and target skips no new record" {
	streams
	seq 3 | publish
	stage -c 2
	mosaik backup save in.mosaik in
	echo 4 | publish
	stage -c 2
	mosaik backup save out.mosaik out
	for name in in out; do mosaik backup restore "$name.mosaik" "$name" --into "${name}2" --create -q; done
	seq 5 6 | mosaik produce --replicated in2
	run -64 --separate-stderr mosaik consume --as s --into out2 in2
	[[ $stderr == *"edit in2 --as s --into out2'"* ]]
	mosaik stream edit in2 --as s --into out2
	run -65 --separate-stderr mosaik consume --as s --into out2 in2
	[[ $stderr == *"'mosaik stream reset-mark out2 s@in2 3'"* ]]
	mosaik stream reset-mark out2 s@in2 3
	mosaik consume --as s --into out2 -c 2 in2
	[ "$(mosaik consume --to end out2 | xargs)" = '1 2 3 4 5 6' ]
}

@test "a record that would split fails, unless the framing holds it" {
	streams
	printf 'a\0b\nc\0d\0' | publish -0
	run -65 --separate-stderr stage --idle 100ms -- cat
	[[ $stderr == *"record 1 "*"line feed"* ]]
	mosaik stream retry in s
	stage -c 1 -0 -- tr b B
	run -65 --separate-stderr stage --strict -j -- sed s/^/x/
	[[ $stderr == *"record 2 "*"output is unreadable"* ]]
	stage -c 1 -j -- jq -c '{data: "\(.seq)\(.data)"}'
	records -0 | cmp - <(printf 'a\0B\nc\0002d\0')
}

@test "a command that hangs, cannot start or ignores its input stores nothing" {
	streams
	seq 1 | publish
	run -127 stage -- ./missing
	run -127 stage --keep-stderr -- ./missing
	run -65 --separate-stderr stage --strict --job-timeout 50ms -- sh -c 'echo early; exec tail -f /dev/null'
	[[ $stderr == *"record 0 "*"timed out"* ]]
	run -65 --separate-stderr stage --strict -- echo constant
	[[ $stderr == *"record 0 "*"did not read"* ]]
	has_records ''
}

@test "a signal discards the running batch, unless --drain lets it finish, and a standby takes over" {
	streams
	seq 3 | publish
	mkfifo gate
	background mosaik consume --as s --into out in -- sh -c 'cat; touch first; exec tail -f /dev/null'
	local first=$pid
	eventually test -e first
	background mosaik consume --as s --into out in --drain 1h -- sh -c 'touch second; cat - gate'
	kill "$first"
	status_of "$first"
	[ "$exit_status" = 143 ]
	eventually test -e second
	has_records ''
	kill "$pid"
	echo 4 >gate
	status_of "$pid"
	[ "$exit_status" = 143 ]
	has_records '1 2 3 4'
}

@test "stages merge streams, and one that is killed repeats nothing" {
	streams other
	seq 1 2 9 | publish
	seq 2 2 10 | mosaik produce --replicated other
	background mosaik consume --as s --into out in
	mosaik consume --as s --into out -c 5 other
	has_all() { [ "$(records | sort -n | xargs)" = "$(seq "$1" | xargs)" ]; }
	eventually has_all 10
	kill -KILL "$pid"
	echo 11 | publish
	stage -c 1
	has_all 11
}

@test "a paused stage keeps its records, and deleted records stop it with the remedy" {
	streams
	seq 5 | publish
	stage -c 1
	mosaik stream pause in s
	run -75 --separate-stderr stage --idle 100ms
	[[ $stderr == *"error[busy]"*"paused"* ]]
	mosaik stream resume in s
	mosaik stream trim in 3
	run -65 --separate-stderr stage
	[[ $stderr == *"error[missed]"*"'mosaik stream rewind in s 3'"* ]]
	mosaik stream rewind in s 3
	stage -c 2
	has_records '1 4 5'
}

@test "a stage refills a replaced target, and stops at a replaced source" {
	streams
	seq 3 | publish
	stage -c 3
	mosaik stream destroy out --force
	mosaik stream create out -q
	stage -c 3
	has_records '1 2 3'
	mosaik stream destroy in --force
	mosaik stream create in -q
	seq 4 9 | publish
	run -65 --separate-stderr stage
	[[ $stderr == *"error[rolled-back]"*"reset-mark out s@in 0'"* ]]
	mosaik stream reset-mark out s@in 4
	stage -c 2
	has_records '1 2 3 8 9'
}

serve() { ready mosaik stream serve in --keep "${1:-unfinished}" --lan --expect 1 --data in.d </dev/null 2>>in.err; }
end() { kill "$pid" && status_of "$pid"; }

@test "a stage stops at a merge that was rolled back, and has put the same record before the mark" {
	merge() { for name; do mosaik consume --as m --into in -c 1 "$name"; done; }
	start h1
	for name in a b c out; do mosaik stream create "$name" -q; done
	for name in a b c; do echo "$name" | mosaik produce --replicated "$name"; done
	serve
	mosaik stream create-group in s --into out
	end
	cp -a in.d older
	serve
	merge a c
	stage -c 2
	end
	cp -aT older in.d
	serve
	merge b c a
	run -65 --separate-stderr stage -c 1
	[[ $stderr == *"error[rolled-back]"* ]]
	has_records 'a c'
}

@test "a stage stops at a source that was rolled back and has grown past the mark" {
	start h1
	mosaik stream create out -q
	serve
	mosaik stream create-group in s --into out
	seq 3 | publish
	end
	cp -a in.d older
	serve
	seq 4 5 | publish
	stage -c 5
	end
	cp -aT older in.d
	serve
	seq 6 9 | publish
	run -65 --separate-stderr stage --idle 1h
	[[ $stderr == *"error[rolled-back]"*"reset-mark out s@in OFFSET'"*"'mosaik stream groups in s'"* ]]
	has_group offset 0
	mosaik stream reset-mark out s@in 3
	stage -c 4
	has_records '1 2 3 4 5 6 7 8 9'
}

@test "a group that a stage creates after a rollback does not start at the stale mark" {
	start h1
	mosaik stream create out -q
	serve all
	seq 2 | publish
	end
	cp -a in.d older
	serve all
	seq 3 4 | publish
	stage -c 4
	end
	cp -aT older in.d
	serve all
	seq 5 9 | publish
	run -65 stage --idle 1h
	has_group offset 0
}

# Leaves the records 1 to 3 in the target, and an empty source that has never had a group.
roll_back_to_empty() { # RETENTION
	start h1
	mosaik stream create out -q
	serve "$1"
	mosaik stream info in
	end
	cp -a in.d older
	serve "$1"
	mosaik stream create-group in s --into out
	seq 3 | publish
	stage -c 3
	end
	cp -aT older in.d
	serve "$1"
}

@test "a mark that is reset to 0 after a rollback overrides --from end" {
	roll_back_to_empty all
	seq 4 5 | publish
	run -65 --separate-stderr stage --from end
	[[ $stderr == *"reset-mark out s@in 0'"* ]]
	mosaik stream reset-mark out s@in 0
	stage --from end --idle 100ms
	has_records '1 2 3 4 5'
}

@test "a work queue accepts a mark that is reset to 0 after a rollback" {
	roll_back_to_empty unfinished
	mosaik stream create-group in s --into out
	seq 4 5 | publish
	run -65 --separate-stderr stage
	[[ $stderr == *"reset-mark out s@in 0'"* ]]
	mosaik stream reset-mark out s@in 0
	stage --idle 100ms
	has_records '1 2 3 4 5'
}

@test "a group that is created at the end after a rollback does not keep the stale mark" {
	roll_back_to_empty all
	seq 4 8 | publish
	mosaik stream create-group in s --into out --from end
	run -65 stage --idle 1h
	has_group offset 0
	mosaik stream reset-mark out s@in 0
	stage --idle 100ms
	has_records '1 2 3 4 5 6 7 8'
}

@test "a new group of a work queue reports the records that were deleted after the mark" {
	start h1
	mosaik stream create out -q
	mosaik stream create in --keep unfinished -q
	mosaik stream create-group in s --into out
	mosaik stream create-group in other
	seq 4 | publish
	stage -c 2
	mosaik consume --as other -c 4 in
	mosaik stream delete-group in s
	is_empty() { [ "$(mosaik stream info in -o first)" = 4 ]; }
	eventually is_empty
	mosaik stream create-group in s --into out
	run -65 --separate-stderr stage --idle 1h
	[[ $stderr == *"error[missed]"*"from offset 2 to 4"* ]]
	mosaik stream rewind in s 4
	echo 5 | publish
	stage -c 1
	has_records '1 2 5'
}

@test "a stage refuses a loop, several sources, and the group of another consumer or target" {
	run -64 mosaik consume --as s --into in in
	run -64 mosaik consume --as s --into out in other
	run -64 stage -F raw -- cat
	run -64 stage --from end-3
	streams other
	seq 3 | publish
	mosaik consume --as plain -c 1 in
	run -64 mosaik consume --as plain --into out in
	[[ $output == *"not a stage"* ]]
	stage --from 2 -c 1
	has_records 3
	run -64 mosaik consume --as s --into other in
	[[ $output == *"writes into 'out'"* ]]
}

@test "a stage needs the end of its source's upgrade" {
	tar -xzf "$BATS_TEST_DIRNAME/../stores/gate-5.tar.gz"
	use_sample_network stored
	MOSAIK_PEERS=$(free_address)
	export MOSAIK_PEERS
	ready mosaik-bootstrap -b "$MOSAIK_PEERS" --data closed --config conf >/dev/null 2>daemon.err
	background mosaik stream serve out --keep all --lan --expect 1 --data out.d </dev/null 2>replica.err
	run -76 mosaik consume --as s --into out -w "$(scaled 40)s" r
	[[ $output == *end-upgrade* ]]
}

@test "a chain continues after a restore in which the last target is ahead of its source" {
	first() { mosaik consume --as s --into middle in "$@"; }
	second() { mosaik consume --as s --into out middle "$@"; }
	streams middle
	seq 6 | publish
	first -c 2
	second -c 2
	mosaik backup save ./early in middle
	first -c 2
	second -c 2
	mosaik backup save ./late out
	for name in in middle out; do mosaik stream destroy "$name" --force; done
	for backup in early late; do mosaik backup restore "./$backup" --all --create -w "$(scaled 60)"; done
	run -65 second -c 2
	first -c 4
	mosaik stream reset-mark out s@middle 4
	second -c 2
	has_records '1 2 3 4 5 6'
}

@test "after a restore of its source, a stage names the offset that skips no new record" {
	streams
	seq 3 | publish
	stage -c 1
	mosaik backup save ./backup in
	seq 4 6 | publish
	stage -c 5
	mosaik stream destroy in --force
	mosaik backup restore ./backup --all --create -w "$(scaled 60)"
	seq 7 11 | publish
	run -65 --separate-stderr stage
	[[ $stderr == *"error[rolled-back]"*"reset-mark out s@in 3'"* ]]
	mosaik stream reset-mark out s@in 3
	stage -c 5
	has_records "$(seq 11 | xargs)"
}

@test "a chain continues exactly after the restore of a backup that was saved under load" {
	streams middle
	background mosaik consume --as s --into middle in -- sed s/^/x/
	local first=$pid
	background mosaik consume --as s --into out middle
	local second=$pid
	mkfifo lines
	background sh -c 'exec mosaik produce --replicated in <lines'
	local publisher=$pid
	background sh -c 'seq 1000000 | while read -r n && [ ! -e saved ]; do echo "$n"; done >lines'
	records_arrive() { [ "$(mosaik stream info out -o next)" -gt 0 ]; }
	eventually records_arrive
	mosaik backup save ./backup
	touch saved
	status_of "$publisher"
	kill "$first" "$second"
	wait "$first" "$second" || true
	for name in in middle out; do mosaik stream destroy "$name" --force; done
	mosaik backup restore ./backup --all --create -w "$(scaled 60)"
	echo last | publish
	mosaik consume --as s --into middle in --idle 100ms -- sed s/^/x/
	mosaik consume --as s --into out middle --idle 100ms
	records | cmp - <(mosaik consume --to end in | sed s/^/x/)
}

@test "a stage that refills its target goes back over a dismissed record" {
	streams
	seq 3 | publish
	run -65 stage --attempts 1 --idle 100ms -- sed /2/q1
	mosaik stream dismiss in s --all
	stage -c 1
	has_records '1 3'
	mosaik stream destroy out --force
	mosaik stream create out -q
	stage -c 3
	has_records '1 2 3'
}

@test "a backup saves a target before its source, but after a work queue" {
	streams finished
	mosaik stream create work --keep unfinished -q
	mosaik stream create-group in s --into out
	mosaik stream create-group work s --into finished
	mosaik backup save ./backup
	[ "$(mosaik backup list ./backup -o name | xargs)" = 'work finished out in' ]
}
