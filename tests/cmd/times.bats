#!/usr/bin/env bats
# Times in --from, --to, rewind and trim. Each test stores one record a day, starting today.
# tests/run: sanitized
# shellcheck disable=SC2154  # helper.bash sets pid, clock.bash sets shifted, and run sets stderr
load helper
load clock

setup() {
	setup_network
	build_shifted
	export MOSAIK_TIMEOUT=$((120 * ${TEST_TIME_FACTOR:-1}))
	today=$(date +%s)
}

stop() { kill "$1" && status_of "$1"; }
after() { date -d "@$((today + $1 * 86400 + 43200))" "${2:-+@%s}"; } # DAY [FORMAT]: half a day after its record
reads() { "${shifted[@]}" mosaik-consume "${@:2}" s >out 2>err && [ "$(xargs <out)" = "$1" ]; }
has_offsets() { [ "$(mosaik-stream groups s -o offset | xargs)" = "$1" ]; }

replica() { ready "${shifted[@]}" mosaik-stream serve s --keep all --expect 1 --lan --data d 2>>log; }

fill_replica() {
	for day in 0 1 2 3; do
		[ $day = 0 ] || stop "$pid"
		shift_days $day
		replica
		mosaik-produce --replicated -w "$(scaled 60)" s -m $day
	done
}

reads_ranges() { # OPTION...
	reads '1 2' "$@" --from -60h --to -12h
	[ ! -s err ]
	reads '1' "$@" --from "$(after 0)" --to "$(TZ=ABC-5:30 after 1 -Ins)"
	reads '2 3' "$@" --from "$(TZ=ABC+8 after 1 -Iseconds)" --to end
	reads '' "$@" --from begin --to 2001-01-01
	reads '0 1 2 3' "$@" --from begin --to -0s
	run -64 mosaik-consume "$@" --from -12h --to -60h s
	[[ $output == *'later than --to'* ]]
}

@test "a range of a replicated stream can start and end at a time" {
	fill_replica
	reads_ranges
	reads '0 1' --to "$(after 1)"
	cursor=$(mosaik-consume -j -c 1 --from 0 s | jq -r .cursor)
	reads '1 2' --from "$cursor" --to "$(after 2)"
	run -64 mosaik-consume --to "$(after 9)" s
	[[ $output == *'in the future'* ]]
}

@test "so can a range of a journal" {
	for day in 0 1 2 3; do
		shift_days $day
		"${shifted[@]}" mosaik-produce -q --keep all --min-consumers 0 --linger 0 --data d s -m $day || [ $? = 69 ]
	done
	ready "${shifted[@]}" mosaik-produce --keep all --follow --data d s </dev/null
	reads_ranges --peek
	reads '1 2' --from -60h --to -12h
}

@test "a producer without a journal ends a range at a time" {
	shift_days 0
	ready mosaik-produce --keep 1M --linger inf s -m 0
	eventually reads '0' --peek --from -1h --to end
	reads '' --peek --from begin --to -1h
	eventually reads '0' --peek --from begin --to -0s
}

@test "rewind and trim take the same times, and a wait does not move them" {
	fill_replica
	reads 0 --as g -c 1
	"${shifted[@]}" mosaik-stream rewind s g "$(TZ=ABC-2 after 1 -Iseconds)"
	reads 2 --as g -c 1
	stop "$pid"
	background "${shifted[@]}" mosaik-stream trim -w "$(scaled 60)" s "$(after 0)"
	trim=$pid
	eventually is_asleep "$trim"
	shift_days 5
	replica
	status_of "$trim"
	[ "$exit_status" = 0 ]
	reads '1 2 3' --from begin --to end
}

# reads_with_gap RECORDS OPTION...
reads_with_gap() {
	run -65 --separate-stderr "${shifted[@]}" mosaik-consume "${@:2}" s
	[[ $(xargs <<<"$output") == "$1" && $stderr == *'error[missed]'*'may have been deleted'* ]]
}

@test "a read by time fails if records of that time were deleted, but not if only older ones were" {
	fill_replica
	mosaik-stream trim s 2
	reads_with_gap '2 3' --from "$(after 0)" --to end
	reads_with_gap '' --from 2001-01-01 --to "$(after 0)"
	reads '2 3' --from -36h --to end
	reads '' --from begin --to "$(after 0)"
	reads_with_gap 2 --as g --from "$(after 0)" -c 1
	reads 2 --as h --from "$(after 1)" -c 1
	for where in 1 "$(after 0)"; do
		run -65 "${shifted[@]}" mosaik-stream rewind s g "$where"
		[[ $output == *'error[missed]'*'before offset 2'* ]]
		run -65 "${shifted[@]}" mosaik-stream create-group s new --from "$where"
		"${shifted[@]}" mosaik-stream create-group s g --from "$where"
	done
	eventually has_offsets '3 3' # the leader commits a group after its member has left
	for where in "$(after 1)" begin end-9; do "${shifted[@]}" mosaik-stream rewind s g "$where"; done
}

@test "so does a read of a journal" {
	for day in 0 2; do
		shift_days $day
		"${shifted[@]}" mosaik-produce -q --keep 3d --min-consumers 0 --linger 0 --data d s -m $day || [ $? = 69 ]
	done
	shift_days 4
	ready "${shifted[@]}" mosaik-produce --keep 3d --follow --data d s -m 4
	eventually reads '2 4' --peek --from begin --to end
	reads_with_gap '2 4' --peek --from -5d --to end
	reads '2 4' --peek --from -3d --to end
}

@test "a local time that occurs twice causes a warning" {
	shift_days 0
	replica
	mosaik-produce --replicated -w "$(scaled 60)" s -m 0
	export TZ=CET-1CEST,M3.5.0,M10.5.0/3
	reads '' --from 2015-10-25T02:15 --to 2015-10-25T02:45
	grep -e '--from: .*02:15.*earlier' err
	grep -e '--to: .*02:45.*later' err
	reads 0 --from 2015-10-25T02:15+01:00 --to end
	[ ! -s err ]
}

# A replica appends records to its journal up to a second late. In an old and large stream, its index covers a longer time.
@test "a range includes the records that were stored just before its end" {
	shift_days -3
	replica
	head -c 200000 /dev/urandom | base64 | mosaik-produce --replicated -w "$(scaled 60)" s
	stop "$pid"
	shift_days 0
	replica
	mosaik-produce --replicated -w "$(scaled 60)" s -m before
	soon=$(($(now_ms) + 10))
	eventually has_passed "$soon"
	end=$(date +@%s.%N)
	eventually has_passed $((soon + 200))
	mosaik-produce --replicated s -m after
	mosaik-consume --from -1h --to "$end" s >out
	[ "$(head -n 1 out)" = before ]
}

@test "a time selects the same offset whatever the client's clock says" {
	fill_replica
	mkdir client && cd client
	shift_days 5
	reads '1' --from "$(after 0)" --to "$(after 1)"
	"${shifted[@]}" mosaik-stream trim s "$(after 0)"
	reads '1 2 3' --from begin --to end
}

@test "a time selects the same offset right after a restore" {
	shift_days 0
	replica
	for n in {0..199}; do # the replicated state has one date for many of these batches
		mosaik-produce --replicated -w "$(scaled 60)" s -m "$n"
		((n < 100 || n > 104)) || times[n]=@$(date +%s.%3N)
	done
	counts() { for time in "${times[@]}"; do mosaik-consume --from begin --to "$time" s | wc -l; done; }
	counts >before
	mosaik-backup save saved
	stop "$pid"
	mv d old
	replica
	mosaik-backup restore saved s -w "$(scaled 60)"
	counts | cmp - before
}
