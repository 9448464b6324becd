#!/usr/bin/env bats
# mosaik-pqueue take -- CMD: supervision of jobs and their child processes, large jobs, and outcomes.
# tests/run: main
# tests/run: sanitized
load ../helper
load ../collections

# A job that ignores SIGTERM, as does its child. The child holds a kernel lock on QUEUE.lock as long as it lives.
# timeout(1) moves the child to another process group, except where the guardian is to be killed.
stubborn_job() {
	cat >job <<-'END'
		#!/bin/sh
		trap '' TERM
		[ "$1" = unguarded ] || [ "$1" = abandoned ] || wrapper='timeout 100'
		$wrapper flock "$1.lock" sh -c 'trap "" TERM; echo >"$0.began"; exec cat silence' "$1" &
		wait
	END
	chmod +x job
}

@test "a job and its children end before the next attempt: stopped or killed worker, killed guardian, changed job" {
	local queue queues=(stopped killed unguarded abandoned changed removed)
	local -A first second
	stubborn_job
	mkfifo silence
	ready mosaik-pqueue -q serve "${queues[@]}" --lan --expect 1
	for queue in "${queues[@]}"; do
		mosaik-pqueue push "$queue" 1 a old
		background mosaik-pqueue take "$queue" -- ./job "$queue" 2>"$queue.err"
		first[$queue]=$pid
		eventually test -s "$queue.began"
		background mosaik-pqueue take "$queue" -w "$(scaled 30)" -- flock -n "$queue.lock" cat >"$queue.out"
		second[$queue]=$pid
	done
	kill -STOP "${first[stopped]}" "${first[abandoned]}"
	kill -KILL "${first[killed]}" "$(pgrep -P "${first[unguarded]}")"
	kill -KILL "$(pgrep -P "${first[abandoned]}")" "${first[abandoned]}"
	mosaik-pqueue set changed a new
	mosaik-pqueue rm removed a
	mosaik-pqueue push removed 1 a new
	for queue in "${queues[@]}"; do
		status_of "${second[$queue]}"
		[ "$queue $exit_status" = "$queue 0" ]
	done
	[ "$(cat stopped.out killed.out unguarded.out abandoned.out changed.out removed.out | xargs)" = 'old old old old new new' ]
	kill -CONT "${first[stopped]}"
	for queue in stopped changed removed; do
		status_of "${first[$queue]}"
		[ "$queue $exit_status" = "$queue 123" ]
		grep -qF 'error[lost]' "$queue.err"
	done
	status_of "${first[unguarded]}"
	[ "$exit_status" = 125 ]
}

@test "child processes outlive only a job that was acknowledged" {
	replicas pqueue q a
	# The child inherits the lock on descriptor 7.
	child='exec 7>lock; flock 7; cat silence >/dev/null 2>&1 3>&- & echo $! >child'
	mosaik-pqueue push q 1 a "$child; exit 3"
	run -3 mosaik-pqueue take q --retry 0 -- sh
	flock -n lock true
	printf '%s\n' 'set -m' "$child; exit 3" | mosaik-pqueue push q 1 a - --replace   # the child gets its own process group
	run -3 mosaik-pqueue take q --retry 0 -- bash
	flock -n lock true
	mosaik-pqueue push q 1 a "$child; mosaik-pqueue set q a 'echo changed'" --replace
	run -123 mosaik-pqueue take q -- sh
	flock -n lock true
	[ "$(mosaik-pqueue take q -- sh)" = changed ]
	mosaik-pqueue push q 1 a "$child"
	mosaik-pqueue take q -- sh
	children+=("$(<child)")
	run -1 flock -n lock true
}

@test "jobs of the largest size can be taken, with and without CMD, and listed" {
	replicas pqueue q a -- -T u64:str:str
	head -c $((1048512 - 8 - 1)) /dev/zero | tr '\0' v >value
	for key in a b c; do mosaik-pqueue push q 1 $key - <value; done
	mosaik-pqueue take q --max -o key,value | cmp - <(printf 'c\t%s\n' "$(<value)")
	mosaik-pqueue take q -F raw -- cmp - value
	run -1 mosaik-pqueue take q --retry 0 -- false
	[ "$(mosaik-pqueue ls q --failed | cut -f 2)" = b ]
	# A key that fits neither a result nor the environment.
	printf '1\t%s\tv\n' "$(head -c 200000 value)" | mosaik-pqueue load q
	[ "$(MOSAIK_KEY=inherited mosaik-pqueue take q -- sh -c 'echo "${MOSAIK_KEY-unset} $(cat)"')" = 'unset v' ]
	[ "$(mosaik-pqueue len q)$(mosaik-pqueue ls q --taken)" = 0 ]
}

@test "a key with a NUL is passed in MOSAIK_KEY_B64" {
	replicas pqueue q a
	printf '%s\n' '{"priority":1,"key":"a\u0000b","value":"v"}' | mosaik-pqueue load q
	[ "$(mosaik-pqueue take q -- sh -c 'echo "${MOSAIK_KEY-unset} $MOSAIK_KEY_B64"')" = 'unset YQBi' ]
}

@test "a job that exits with status 127 uses up its attempts; a CMD that cannot be started does not" {
	replicas pqueue q a
	mosaik-pqueue push q 1 a no-such-command
	mosaik-pqueue push q 2 b 'echo reached'
	run -127 mosaik-pqueue take q --retry 0 -- no-such-command
	[ "$(mosaik-pqueue len q)" = 2 ]
	run -127 mosaik-pqueue take q --retry 0 -- sh
	[ "$(mosaik-pqueue take q -- sh)" = reached ]
}

@test "wait --absent ends when a running job finishes or is removed" {
	replicas pqueue q a
	mkfifo finish
	for key in finishes removed; do
		mosaik-pqueue push q 1 $key v
		background mosaik-pqueue take q -- sh -c 'echo >"$MOSAIK_KEY"; cat finish' 2>worker.err
		eventually test -s $key
		background mosaik-pqueue wait q $key --absent -W "$(scaled 20)"
		waiter=$pid
		# This wait starts later, so the first has most likely seen the job by its end.
		run -124 mosaik-pqueue wait q $key --absent -W 500ms
		if [ $key = finishes ]; then : >finish; else mosaik-pqueue rm q $key; fi
		status_of "$waiter"
		[ "$exit_status" = 0 ]
	done
}

@test "watch reports finished, failed and deleted jobs only with --outcomes" {
	replicas pqueue q a
	mosaik-pqueue push q 1 a true
	mosaik-pqueue take q -- sh
	mosaik-pqueue push q 2 b false
	run -1 mosaik-pqueue take q --retry 0 -- sh
	mosaik-pqueue rm q b
	mosaik-pqueue push q 3 c true
	[ "$(mosaik-pqueue watch q --from 1 -c 5 -o op,key | xargs)" = 'put a remove a put b remove b put c' ]
	[ "$(mosaik-pqueue watch q --outcomes --from 1 -c 8 -o op | xargs)" = 'put remove done put remove failed deleted put' ]
	run -0 mosaik-pqueue watch q b --outcomes --from 1 -c 3 -j -o op,key,value,priority
	[ "${lines[2]}" = '{"op":"failed","key":"b","value":"false","priority":2}' ]
}

@test "dump includes running and failed jobs, also if they need several pages" {
	replicas pqueue q a
	head -c 600000 /dev/zero | tr '\0' v >value
	for key in '' failed; do
		mosaik-pqueue push q 1 "$key" - <value
		run -1 mosaik-pqueue take q --retry 0 -- false
	done
	mosaik-pqueue push q 1 running v
	mosaik-pqueue push q 2 ready v
	mosaik-pqueue take q -- mosaik-pqueue dump q >dump
	[ "$(jq -cs 'map(.key)' dump)" = '["ready","running","","failed"]' ]
}

@test "a refused push names the failed jobs that fill the queue" {
	replicas pqueue q a -- --capacity 2
	mosaik-pqueue push q 5 a v
	mosaik-pqueue push q 5 b v
	run -1 mosaik-pqueue push q 1 low v --evict
	[[ $output == *'error[full]'*'not stored' ]]
	for _ in a b; do run -1 mosaik-pqueue take q --retry 0 -- false; done
	run -1 mosaik-pqueue push q 9 high v
	[[ $output == *'error[full]'*'2 failed jobs'*'--failed'* ]]
	mosaik-pqueue rm q a
	mosaik-pqueue push q 9 high v
}
