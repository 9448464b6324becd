#!/usr/bin/env bats
# After the loss of a stream: spools that wait for its restore, a restore under another name, and the cursors of consumers.
# tests/run: sanitized
# shellcheck disable=SC2154  # helper.bash sets pid and exit_status, and bats sets stderr

load helper

replica() { # DIR [STREAM]
	background mosaik-stream serve "${2:-orders}" --keep all --lan --keep-vote --expect 1 --data "$1" 2>>"$1.err"
	server=$pid
	mosaik-stream info "${2:-orders}" -w "$(scaled 60)" -W "$(scaled 60)" >/dev/null
}

producer() { # DIR RECORD...
	local record
	for record in "${@:2}"; do mosaik-produce --data "$1" --enqueue -m "$record" orders 2>/dev/null; done
	ready mosaik-produce --data "$1" --keep 1M --follow orders </dev/null 2>>"$1.err"
	server=$pid
}

stop() { kill "-${2:-KILL}" "$1" && status_of "$1"; } # PID [SIGNAL]
prints() { [ "$("${@:2}" | xargs)" = "$1" ]; } # WORDS COMMAND...
publish() { mosaik-produce --replicated -w "$(scaled 60)" orders "$@"; }
read_from() { mosaik-consume --from "$1" --to end -w "$(scaled 60)" -W "$(scaled 60)" "${2:-orders}" "${@:3}"; } # WHERE [STREAM [OPTION...]]
cursor_of() { read_from begin orders -j | jq -r "select(.data == \"$1\").cursor"; }
stream() { mosaik-stream "$1" orders -w "$(scaled 60)" -W "$(scaled 60)" "${@:2}"; }
restore() { mosaik-backup restore all.mosaik orders -w "$(scaled 60)" "$@"; }
reports_hold() { [[ $(mosaik-status) == *"stream 'orders' was replaced"*"mosaik-stream release"* ]]; }

# Starts one spool for each kind of input.
start_spools() {
	background mosaik-produce --replicated --data stdin orders <input 2>stdin.err
	spools=("$pid")
	background mosaik-produce --replicated --data file --file app.log orders 2>file.err
	spools+=("$pid")
	background mosaik-produce --replicated --data inbox --follow orders </dev/null 2>inbox.err
	spools+=("$pid")
}

feed_spools() { # NUMBER
	echo "stdin$1" >&8
	echo "file$1" >>app.log
	mosaik-produce --replicated --data inbox --enqueue -m "inbox$1" orders
}

has_records() { [ "$(read_from begin | sort | xargs)" = "$1" ]; }

spools_wait_for_the_restore() { # running | restarted
	mkfifo input
	exec 8<>input
	touch app.log
	replica old
	start_spools
	feed_spools 1
	eventually has_records "file1 inbox1 stdin1"
	mosaik-backup save all.mosaik
	stop "$server"
	if [ "$1" = restarted ]; then
		for spool in "${spools[@]}"; do stop "$spool"; done
		start_spools
	fi
	feed_spools 2
	replica new
	for kind in stdin file inbox; do eventually grep -q "was replaced.*'mosaik-stream release orders'" $kind.err; done
	eventually reports_hold
	eventually eval 'mosaik-status | grep "^stalled: the spool .* holds back, because the stream was replaced"'
	prints 0 stream info -o next
	restore
	eventually has_records "file1 file2 inbox1 inbox2 stdin1 stdin2"
	run ! reports_hold
	run -1 grep lost stdin.err file.err inbox.err
}

@test "running spools hold back from a replaced stream until it is restored" {
	spools_wait_for_the_restore running
}

@test "restarted spools hold back from a replaced stream until it is restored" {
	spools_wait_for_the_restore restarted
}

@test "release lets spools send to a replaced stream, whether or not it has records" {
	replica old
	publish --data spool -m lost
	for direct in "" direct; do
		stop "$server"
		replica "new$direct"
		[ -z "$direct" ] || publish -m direct
		run -0 publish --data spool </dev/null
		[[ $output == *"was replaced"* ]]
		run -69 publish --data spool -w "$(scaled 3)" -m spooled
		[[ $output == *"was replaced"*"1 stay in 'spool'"* ]]
		stream release
		stream release
		run -0 publish --data spool </dev/null
		[[ $output == *"has published earlier may be lost"* ]]
		prints "${direct:+direct }spooled" read_from begin
		prints all stream info -o keep
	done
}

@test "a spool continues after recover, and when the stream returns to its first run" {
	replica data
	publish --data spool -m one
	stop "$server"
	cp -a data before
	mosaik-stream recover orders --lan --data data --from-survivors
	replica data
	publish --data spool -m two
	stop "$server"
	replica before
	run -0 publish --data spool -m three
	[[ $output != *"holds its records back"* ]]
	prints "one three" read_from begin
}

@test "a stored spool knows the first run of its stream" {
	tar --no-same-owner -xf "$BATS_TEST_DIRNAME/../stores/first-run-1.tar.gz"
	use_sample_network stored
	replica new
	run -69 publish --data spool -w "$(scaled 3)" </dev/null
	[[ $output == *"was replaced"*"1 stay in 'spool'"* ]]
}

@test "a stream is restored under another name, where its cursors stay valid" {
	replica data
	seq 3 | publish
	mosaik-backup save all.mosaik
	publish -m later
	run -69 mosaik-backup restore all.mosaik orders --into copy
	[[ $output == *"stream 'copy'"*"is not served"* ]]
	replica other copy
	restore --into copy
	prints "1 2 3" read_from begin copy
	prints "1 2 3 later" read_from begin
	prints "2 3" read_from "$(cursor_of 1)" copy --strict
	run -65 read_from "$(cursor_of later)" copy
}

# serve_with DIR RECORD...: starts the source, and adds the records.
cursors_detect_a_rollback() {
	serve_with data a b
	stop "$server" TERM
	cp -a data copy
	serve_with data c d
	after_a=$(cursor_of a) after_b=$(cursor_of b) after_c=$(cursor_of c) after_d=$(cursor_of d)
	run -0 read_from "$after_d"
	[ -z "$output" ]
	prints "c d" read_from "$after_b" orders --strict
	prints d read_from "$after_a" orders --strict --prefix d
	stop "$server" TERM
	serve_with copy
	for cursor in "$after_c" "$after_d"; do
		run -65 mosaik-consume --from "$cursor" -W "$(scaled 60)" orders
		[[ $output == *"error[rolled-back]"*"no longer exists"* ]]
	done
	stop "$server" TERM
	serve_with copy c x y
	for cursor in "$after_c" "$after_d"; do
		run -65 --separate-stderr read_from "$cursor"
		[[ -z $output && $stderr == *"error[rolled-back]"*"has changed"* ]]
	done
	prints "c x y" read_from "$after_b" orders --strict
}

@test "a cursor detects the rollback of a replicated stream" {
	serve_with() {
		replica "$1"
		for record in "${@:2}"; do publish -m "$record"; done
	}
	cursors_detect_a_rollback
}

@test "a cursor detects a producer's journal that was restored from a copy" {
	serve_with() { producer "$@"; }
	cursors_detect_a_rollback
}

@test "the cursor of a record that was delivered live matches the stored record" {
	mkfifo input
	exec 8<>input
	background mosaik-consume -j -c 2 orders >live
	reader=$pid
	background mosaik-produce --data data --keep 1M --min-consumers 1 orders <input
	server=$pid
	echo a >&8
	eventually test -s live
	echo b >&8
	status_of "$reader"
	stop "$server" TERM
	producer data c
	prints "b c" read_from "$(jq -rs '.[0].cursor' live)" orders --strict
	prints c read_from "$(jq -rs '.[1].cursor' live)" orders --strict
}

@test "a consumer says when it cannot check its cursor" {
	replica data
	printf '%s\n' first b c | publish
	after_first=$(cursor_of first) after_b=$(cursor_of b) after_c=$(cursor_of c)
	run -0 --separate-stderr read_from "$after_first" orders --max-record 1
	[[ $output == b?c && $stderr == *"cannot be checked"*--max-record* ]]
	stream trim 2
	run -0 --separate-stderr read_from "$after_b"
	[[ $output == c && $stderr == *"cannot be checked"*"no longer retained"* ]]
	run -65 --separate-stderr read_from "$after_b" orders --strict
	[[ -z $output && $stderr == *"error[unchecked]"* ]]
	run -65 read_from "$after_first"
	[[ $output == *"cannot be checked"*"1 records"*missed* ]]
	stream trim end
	run -0 read_from "$after_c"
	[[ $output == *"no longer retained"* ]]
}

@test "a cursor of another producer is not reported as a rollback" {
	producer one a b
	cursor=$(cursor_of a)
	stop "$server" TERM
	producer two x y
	producer three x y
	mosaik-catalog wait --stream orders=2 -W "$(scaled 60)"
	run -65 read_from "$cursor"
	[[ $output == *"error[unchecked]"*--producer* ]]
}

@test "a malformed or misplaced cursor is a usage error" {
	run -64 read_from 1@123
	run -64 mosaik-consume --from 1@0123456789abcdef --as billing orders
	run -64 mosaik-consume --from 1@0123456789abcdef orders other
}
