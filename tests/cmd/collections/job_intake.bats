#!/usr/bin/env bats
# mosaik-pqueue add, --if-absent, --evict, --job-timeout, and what a failed job records.
# tests/run: sanitized
load ../helper
load ../collections

prints() { [ "$("${@:2}")" = "$1" ]; }

@test "add prints one key for each job, and jobs of equal priority leave in the order of their arrival" {
	replicas pqueue q a
	mosaik-pqueue add q 5 first >keys
	seq 5000 | mosaik-pqueue add q 5 - >>keys
	{ echo first && seq 5000; } | paste keys - | cmp - <(mosaik-pqueue ls q -o key,value)
	mosaik-pqueue clear q
	printf '\xef\xbb\xbfC:\\new\r\n\r\n"a,b"' | mosaik-pqueue add q 5 - 2>err
	grep -q 'line 2 is empty' err
	printf 'two\nlines\0' | mosaik-pqueue add q 5 - -0 >/dev/null
	[ "$(mosaik-pqueue ls q -o value -0 | tr '\0' '|')" = $'C:\\new|"a,b"|two\nlines|' ]
	prints "$(echo later | mosaik-pqueue add q 1 - --delay 1h -j)" mosaik-pqueue ls q --taken -o key -j
}

@test "add - stores each line while its input stays open, and stops at an invalid one" {
	replicas pqueue q a -- -T u64:json:u64
	mkfifo lines
	exec {in}<>lines
	background mosaik-pqueue add q 1 - <lines >keys 2>err
	echo 7 >&"$in"
	eventually test -s keys
	prints 7 mosaik-pqueue get q "$(cat keys)" -o value
	printf '8\nnine\n10\n' >&"$in"
	status_of "$pid"
	[ "$exit_status" = 65 ]
	grep -q "line 3: the value 'nine'" err
	grep -q 'lines 1 to 2 were added' err
	prints $'7\n8' mosaik-pqueue ls q -o value
}

@test "every way to add a job is refused by a full queue, or names what --evict removes" {
	replicas pqueue q a -- --capacity 1
	head -c 100000 /dev/zero | mosaik-pqueue push q 1 large -
	run -0 mosaik-pqueue push q 2 k2 x --evict
	[[ $output == *"evicted job 'large'" ]]
	seq 3 1200 | sed 's/.*/&\tk&\tx/' | mosaik-pqueue load q --evict 2>err
	prints "$(seq -f k%g 2 1199)" cut -d"'" -f2 err
	for refused in 'push q 9000 new x' 'add q 9000 x' 'add q 9000 -' 'load q' 'push q -'; do
		read -ra words <<<"$refused"
		run -1 mosaik-pqueue "${words[@]}" <<<$'9000\tnew\tx'
		[[ $output == *'error[full]'*--evict* ]]
		run -64 mosaik-pqueue "${words[@]}" --evict --no-evict </dev/null
		run -1 mosaik-pqueue "${words[@]}" --no-evict <<<$'9000\tnew\tx'
		[[ $output == *'error[full]'* ]]
	done
	key=$(mosaik-pqueue add q 9000 x --evict 2>err)
	grep -q "evicted job 'k1200'" err
	run -0 mosaik-pqueue push q 9001 delayed x --delay 1h --evict
	[[ $output == *"evicted job '$key'" ]]
}

@test "--if-absent leaves a running job alone" {
	replicas pqueue q a
	mosaik-pqueue push q 1 job x --if-absent
	printf '1\tjob\ty\n2\tother\ty\n' >again
	mosaik-pqueue take q -- sh -c 'mosaik-pqueue push q 1 job y --if-absent && mosaik-pqueue load q --if-absent <again'
	prints '{"priority":2,"key":"other","value":"y"}' mosaik-pqueue dump q
}

@test "a job that the worker has stopped returns to the queue, even if its command exits with 0" {
	replicas pqueue q a
	trapping=(sh -c 'trap "exit 0" TERM; touch busy; tail -f /dev/null & wait')
	mosaik-pqueue push q 1 k v
	for verb in take 'work --drain 0'; do
		rm -f busy
		# shellcheck disable=SC2086  # a verb with its option
		background mosaik-pqueue $verb q -- "${trapping[@]}"
		eventually test -e busy
		kill "$pid"
		status_of "$pid"
		[ "$exit_status" = 143 ]
		prints 1 mosaik-pqueue len q
	done
}

@test "a timeout is a failed attempt, and a failed job keeps its status and time in a backup" {
	replicas pqueue q a
	hang=(sh -c 'trap "exit 0" TERM; cat <>silence & wait')
	seq 4 | mosaik-pqueue add q 1 -
	touch began
	run -3 mosaik-pqueue take q --retry 0 --job-timeout 1h -- sh -c 'exit 3'
	mosaik-pqueue work q --retry 0 -c 1 -- sh -c 'kill -KILL $$'
	run -124 mosaik-pqueue take q --retry 0 --job-timeout 200ms -- "${hang[@]}"
	run -0 mosaik-pqueue work q --retry 0 -c 1 --job-timeout 200ms -- "${hang[@]}"
	[[ $output == *'exceeded --job-timeout; marking it as failed' ]]
	mosaik-pqueue ls q --failed -j >failed
	prints '[3,137,124,124]' jq -sc --argjson began "$(stat -c %Y began)" 'map(select(.failed_at / 1000 >= $began - 1).status)' failed
	mosaik-backup save all
	mosaik-pqueue clear q
	mosaik-backup restore all q
	mosaik-pqueue ls q --failed -j | cmp - failed
	run -64 mosaik-pqueue take q --job-timeout 1s
}

@test "load names the jobs that a full queue refuses" {
	replicas pqueue q a -- --capacity 1
	run -1 mosaik-pqueue load q --replace <<<$'1\ta\tx\n1\tb\tx\n1\ta\ty'
	[ "$(grep -o 'refused job.*' <<<"$output")" = "refused job 'b'" ]
}

@test "an idle worker reports that its queue has returned with another capacity" {
	replicas pqueue q a -- --capacity 1
	background mosaik-pqueue work q -- true 2>said
	mosaik-pqueue push q 1 a x
	mosaik-pqueue wait q a --absent -W "$(scaled 20)"
	crash a
	replicas pqueue q b -- --capacity 2
	eventually grep -q 'another capacity' said
}
