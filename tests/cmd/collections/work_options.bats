#!/usr/bin/env bats
# mosaik-pqueue work: --attempts, --idle, -F, --arg and --persistent; dismiss.
# tests/run: sanitized
load ../helper
load ../collections

work() { mosaik-pqueue work q -W "$(scaled 60)" "$@"; }
add() { printf '%s\n' "$@" | mosaik-pqueue add q 1 - >/dev/null; }
statuses() { mosaik-pqueue ls q --failed -j | jq .status | xargs; }
is_gone() { ! kill -0 "$(cat "$1")" 2>/dev/null; }

# A persistent command that evaluates each job.
evaluator() {
	cat >job <<-'END'
		echo $$ >>pids
		while read -r _ id again data; do eval "$data"; done
		echo closed >>ends
	END
}

@test "options that cannot work together are refused" {
	for options in '--arg --persistent' '--arg -F lines' '--persistent -F u32' '--attempts 2 --retry 1' '--persistent -P 129'; do
		read -ra words <<<"$options"
		run -64 work "${words[@]}" -- true
		[[ $output == *"${words[0]#--}"* ]]
	done
	run -64 mosaik-pqueue ls q -F u32
	run -64 mosaik-pqueue take q -F raw
}

@test "work and take end a job with a line feed, unless it has one or a NUL; -F raw is exact" {
	local verb
	receives() { # JOB INPUT [OPTION...]: the first two are for printf's %b
		printf %b "$1" | mosaik-pqueue push q 1 job -
		# shellcheck disable=SC2086  # the verb has an option
		mosaik-pqueue $verb q -W "$(scaled 60)" "${@:3}" -- cat >out
		printf %b "$2" | cmp - out
	}
	replicas pqueue q a
	for verb in take 'work -c 1'; do
		receives 'a' 'a\n'
		receives '' '\n'
		receives 'a\nb' 'a\nb\n'
		receives 'a\n' 'a\n' -F lines
		receives 'a\0b' 'a\0b'
		receives 'a' 'a' -F raw
		MOSAIK_FRAMING=raw receives 'a' 'a'
		receives 'a' 'a\0' -0
		receives 'a' 'a\n' -j
		receives 'a' '{"priority":1,"key":"job","value":"a"}\n' -F json
	done
	printf 'a\0b' | mosaik-pqueue push q 1 job -
	run -65 mosaik-pqueue take q -0 --attempts 1 -- touch ran
	[[ $output == *'cannot pass a NUL byte'* && ! -e ran ]]
	[ "$(statuses)" = 65 ]
}

@test "-F and --arg deliver the value, and one that they cannot hold fails its attempt" {
	replicas pqueue q a
	add a b c "it's a *.png"
	work -c 1 -F raw -- cat >out
	work -c 1 -F lines -- cat >>out
	work -c 1 -F u32 -- cat >>out
	work -c 1 --arg -- sh -c 'cat; printf "<%s>" "$@"' sh >>out
	printf "ab\n\0\0\0\1c<it's a *.png>" | cmp - out
	mosaik-pqueue push q 1 k v
	[ "$(work -c 1 --arg -F json -- printf '%s.')" = '{"priority":1,"key":"k","value":"v"}.' ]
	mosaik-pqueue push q 1 k v
	[ "$(work -c 1 --arg -j -- echo | jq -r .key)" = k ]
	printf 'a\0b' | mosaik-pqueue push q 1 nul -
	for size in 131071 131072; do printf '%*s' $size x | mosaik-pqueue push q 1 $size -; done
	run -0 work -c 3 --arg --attempts 1 -- true
	[[ $output == *"128 KiB"*"NUL byte"* ]]
	[ "$(statuses)" = '65 65' ]
}

@test "--idle exits with 0 after a job, with 1 without one, with 75 while one waits, and with 69 without a queue" {
	run -69 work --idle 10ms -w 100ms -- true
	replicas pqueue q a
	run -1 work --idle 0 -- true
	add a b c d
	run -0 work --idle 10ms --attempts 1 -- false
	[ "$(grep -c 'slows down' <<<"$output") $(statuses)" = '1 1 1 1 1' ]
	add e
	mosaik-pqueue edit q --backoff 1h
	run -75 work --idle 10ms -- false
	[[ $output == *'error[busy]'*retry* ]]
	mosaik-pqueue pause q
	run -75 work --idle 0 -- true
	[[ $output == *'error[busy]'*'on hold'* ]]
}

@test "--idle exits with 69 when the queue stops answering" {
	replicas pqueue q a
	local frozen=$pid
	add a
	background mosaik-pqueue work q --idle "$(scaled 5)" -- true 2>worker.err
	eventually sh -c '[ -z "$(mosaik-pqueue dump q)" ]'
	kill -STOP "$frozen"
	status_of "$pid" "$(scaled 45)"
	[ "$exit_status" = 69 ]
	grep "is unavailable" worker.err
}

@test "--idle also ends when the queue dies during a job" {
	replicas pqueue q a
	add a
	run -69 work --idle 1 -- kill -KILL "$pid"
	[[ $output == *"may run again"* ]]
}

@test "one persistent command answers many jobs, sees repeats, and exits at the end of its input" {
	replicas pqueue q a
	evaluator
	add 'echo "ok $id"' 'if [ $again = 1 ]; then echo "ok $id"; else echo "err $id no space"; fi' $'echo "ok $id" done'
	run -0 work -c 4 --persistent --attempts 2 -- sh job
	[[ $output == *"attempt 1: "*"no space"* ]]
	[ "$(wc -l <pids) $(cat ends) $(mosaik-pqueue dump q)" = '1 closed ' ]
	head -c 900000 /dev/zero | mosaik-pqueue push q 1 large -
	work -c 1 --persistent -- sh -c 'head -n 1 >request; printf "ok\t%s\r\n" "$(cut -f2 request)"'
	[ "$(cut -f4 request | wc -c) $(mosaik-pqueue dump q)" = '1800001 ' ]
}

@test "a persistent command that exits, closes its output or replies wrongly fails only that job" {
	replicas pqueue q a
	evaluator
	add 'exit 3' 'exit 0' 'echo "ok $id"; exit' 'echo "ok $id"' 'echo "ok ${id}0"' 'exec >&-' 'echo "ok $id"'
	run -0 work -c 7 --persistent --attempts 1 -- sh job
	[[ $output == *"status 3 without a reply"*"instead of 'ok "*"closed its"* ]]
	[ "$(statuses) $(mosaik-pqueue dump q | wc -l)" = '3 76 76 76 4' ]
	add x
	run -127 work --persistent -- ./missing
	work -c 1 --persistent --attempts 1 --job-timeout 100ms -- tail -f /dev/null
	[ "$(statuses)" = '3 76 76 76 124' ]
}

@test "persistent commands run side by side, cause a warning if they do not reply, and end with their worker" {
	replicas pqueue q a
	evaluator
	add 'echo $$ >one; exec tail -f /dev/null' 'echo $$ >two; exec tail -f /dev/null'
	background mosaik-pqueue work q -P 2 --persistent -- sh job 2>err
	eventually test -s one -a -s two
	eventually grep -q 'flush its output' err
	kill -KILL "$pid"
	eventually is_gone one
	eventually is_gone two
}

@test "stored evictions, suspects and due times open" {
	tar -xzf "$BATS_TEST_DIRNAME/../../stores/due-1.tar.gz" --no-same-owner
	use_sample_network stored
	replicas pqueue q a -- --capacity 6 --data data
	[ "$(mosaik-pqueue dismiss q) $(mosaik-pqueue dismiss q)" = '2 0' ]
	work -c 2 --persistent -- sh -c 'while read -r _ id rest; do echo "$rest" >>seen; echo "ok $id"; done'
	holds seen $'1\tsuspect\n1\tsuspect'
	[ "$(mosaik-pqueue ls q --taken -o key | xargs)" = 'in-log in-snapshot' ]
}

@test "status reports an evicted job until it is dismissed" {
	replicas pqueue q a -- --capacity 1
	printf 'first\nsecond\n' | mosaik-pqueue add q 1 - --evict
	run -1 mosaik-status
	[[ $output == *"has lost 1 job"*"pqueue dismiss"* ]]
	mosaik-pqueue dismiss q
	run mosaik-status
	[[ $output == *pqueue* && $output != *"has lost"* ]]
}
