#!/usr/bin/env bats
# Collections that fill their disk refuse further data, and can always be emptied.
# shellcheck disable=SC2154  # the helpers set pid, output and pid_NAME

load ../helper
load ../collections

lines() { seq -f "$1%09999g" 4000; } # PREFIX: 40 MB
is_refused() { run ! "$@" -W "$(scaled 60)" && [[ $output == *"error[no-capacity]"*"disk space"* ]]; }
never_stalled() { ! grep 'is full' ./*.err; }

@test "a queue that has filled the disk refuses jobs, and is drained" {
	small_disk 24m
	replicas pqueue q a -- --data d
	is_refused mosaik-pqueue add q 1 - < <(lines '')
	jobs=$(mosaik-pqueue len q)
	((jobs > 300))
	kill "$pid_a"
	status_of "$pid_a"
	replicas pqueue q a -- --data d
	[ "$(mosaik-pqueue work q -c "$jobs" -P 4 -W "$(scaled 60)" -- wc -c | wc -l)" = "$jobs" ]
	[ "$(mosaik-pqueue len q)" = 0 ]
	lines '' | head -n 100 >hundred
	eventually mosaik-pqueue add q 1 - <hundred
	never_stalled
}

@test "replacing every value again and again does not fill a small disk" {
	small_disk 16m
	replicas map m a -- --data d
	seq -f $'%g\t' 4000 | paste -d '' - <(lines '') >entries
	is_refused mosaik-map load m <entries
	head -n "$(mosaik-map len m)" entries >stored
	for _ in {1..10}; do cat stored; done | mosaik-map load m -W "$(scaled 60)"
	never_stalled
}

@test "two stores that fill one disk accept replacements and deletions, and status names the cause" {
	small_disk 48m
	printf 'serve %s --expect 1 --lan\n' 'map m' 'vec v' >conf
	ready mosaik-bootstrap -b 127.0.0.1:0 --data d --config conf --name small >/dev/null 2>daemon.err
	mosaik-vec len v -w "$(scaled 20)"
	seq -f $'%g\t' 4000 | paste -d '' - <(lines '') >entries
	head -n 300 entries | mosaik-map load m -w "$(scaled 20)"
	is_refused mosaik-vec load v < <(lines '')
	is_refused mosaik-map load m <entries
	eventually eval "mosaik-status | grep \"small.*needs about .* of the disk space\""
	head -n 300 entries | mosaik-map load m -W "$(scaled 60)"
	mosaik-map del m 1
	mosaik-vec clear v
	mosaik-map clear m
	head -n 100 entries >hundred
	eventually mosaik-map load m <hundred
	never_stalled
}
