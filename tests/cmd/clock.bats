#!/usr/bin/env bats
# Retention and searches by time under a wrong date, in a producer's journal and in a replicated stream.
# shellcheck disable=SC2154  # helper.bash sets pid, and clock.bash sets shifted

load helper
load clock

stop() { kill "$pid" && status_of "$pid"; }

reads() { # FROM WORDS
	mosaik-consume --peek --from "$1" --to end -W "$(scaled 60)" s >records && [ "$(xargs <records)" = "$2" ]
}

start() { # KIND DAYS
	shift_days "$2"
	if [ "$1" = replica ]; then
		ready "${shifted[@]}" mosaik-stream serve s --keep 7d --expect 1 --lan --data d 2>>log
	else
		ready "${shifted[@]}" mosaik-produce --keep 7d --follow --linger 0 --data d s </dev/null 2>>log
	fi
}

restart() { stop && start "$@"; }

store() { # KIND RECORD
	if [ "$1" = replica ]; then
		mosaik-produce --replicated -w "$(scaled 60)" s <<<"$2"
	else
		mosaik-produce --enqueue --data d s <<<"$2"
	fi
	eventually reads end-1 "$2"
}

is_sighted() { [ -n "$(find d -name clock)" ]; }

survives_wrong_dates() { # KIND
	build_shifted
	start "$1" 0
	store "$1" right
	restart "$1" -5
	store "$1" behind
	eventually is_sighted
	restart "$1" 0
	reads -1h 'right behind'
	restart "$1" 365
	eventually grep -q 'the clock jumped forward' log
	store "$1" ahead
	restart "$1" -30
	restart "$1" 0
	reads -1h 'right behind ahead'
}

passes_future_date() { # KIND
	build_shifted
	start "$1" 365
	store "$1" future
	restart "$1" 0
	store "$1" old
	eventually is_sighted
	restart "$1" 4
	store "$1" new
	reads -1h new
	reads begin 'future old new'
	shift_days 8
	eventually reads begin new
	run -1 grep 'clock jumped' log
}

@test "a producer's records keep their time through wrong dates" {
	survives_wrong_dates producer
}

@test "a replica's records keep their time through wrong dates" {
	survives_wrong_dates replica
}

@test "a future date blocks neither searches nor expiry in a producer" {
	passes_future_date producer
}

@test "a future date blocks neither searches nor expiry in a replica" {
	passes_future_date replica
}

@test "a rewind by time passes a stored sighting of a future date" {
	use_sample_network dated
	tar -xzf "$BATS_TEST_DIRNAME/../stores/clock-1.tar.gz"
	run -0 mosaik-produce --data d --rewind readers=-1h s
	[[ $output == *'moves to offset 2,'* ]]
	ready mosaik-produce --follow --data d s </dev/null
	reads -1h ''
	reads begin 'first second'
}
