#!/usr/bin/env bats
# Which records go where, how fast, and what becomes of those that do not: criteria, policies, sidings, commands.
load helper

@test "prefix and where are applied by the producer, and leave no gap" {
	ready mosaik-consume -e -j --strict --prefix 'x' s >prefix
	a=$pid
	ready mosaik-consume -e --strict --where a.b=7 --where c=yes s >where
	b=$pid
	ready mosaik-consume -e --strict s >all
	c=$pid
	printf '%s\n' x1 y2 '{"a":{"b":7},"c":"yes"}' '{"a":{"b":8},"c":"yes"}' x3 '{"c":"y\u0065s","a":{"b":7}}' |
		mosaik-produce --min-consumers 3 s
	for reader in "$a" "$b" "$c"; do
		status_of "$reader"
		[ "$exit_status" = 0 ]
	done
	[ "$(jq -r '"\(.seq) \(.data)"' prefix)" = $'0 x1\n4 x3' ]
	[ "$(cat where)" = $'{"a":{"b":7},"c":"yes"}\n{"c":"y\\u0065s","a":{"b":7}}' ]
	[ "$(wc -l <all)" = 6 ]
	run mosaik-consume --where novalue s
	[ "$status" = 64 ]
}

@test "what no consumer was there for is in the file, and what none of them wanted" {
	printf '%s\n' a b | mosaik-produce --min-consumers 0 --undelivered left s
	[ "$(cat left)" = $'a\nb' ]
	ready mosaik-consume -e --prefix k s >kept
	printf '%s\n' k1 d2 k3 d4 | mosaik-produce --undelivered left s
	[ "$(cat left)" = $'a\nb\nd2\nd4' ]
	eventually test -s kept
	run mosaik-produce --undelivered /nonexistent/left -m x s
	[ "$status" = 74 ]
}

@test "--undelivered: what a consumer left when it had enough, or failed, is in the file" {
	ready mosaik-consume -c 1 jobs >one
	seq 1000 | mosaik-produce --undelivered left jobs
	cmp left <(seq 2 1000)
	rm left
	# The next one takes up the work, and nothing falls between the two.
	mkfifo feed
	exec 8<>feed    # both ends: opening one alone would block
	background mosaik-produce --undelivered left jobs <feed 2>err
	producer=$pid
	seq 10 >&8
	mosaik-consume -c 3 jobs >one
	eventually grep -q "waiting for one" err
	ready mosaik-consume -e jobs >two
	seq 11 20 >&8
	exec 8>&-
	status_of "$producer"
	[ "$exit_status" = 0 ]
	cmp <(cat one left two) <(seq 20)
	rm left
	ready mosaik-consume -e s >/dev/full
	run -69 mosaik-produce --linger 200ms --undelivered left s < <(seq 10)
	cmp left <(seq 10)
	rm left
	# Large enough for everything on the way to be full.
	ready mosaik-consume -c 100000 s >one
	seq 3000000 | mosaik-produce --undelivered left -w 1 s || true
	cmp <(cat one left) <(seq "$(tail -n 1 left)")
}

@test "without --undelivered a consumer that leaves some behind is told of, with the count" {
	ready mosaik-consume -c 1 s >one
	seq 1000 | mosaik-produce s 2>err
	grep -q "left 999 records that no other consumer acknowledged" err
	ready mosaik-consume -c 1 s >one
	echo 1 | mosaik-produce s 2>err
	[ ! -s err ]
}

@test "records that were on their way to a consumer that is killed go to the next one, and are marked" {
	mkfifo feed
	exec 8<>feed
	ready mosaik-consume s >one
	consumer=$pid
	background mosaik-produce --linger 200ms s <feed 2>err
	producer=$pid
	echo 1 >&8
	eventually grep -q 1 one
	kill -STOP "$consumer"
	seq 2 6 >&8
	sent() { request_stats "$producer" && grep -q "records=6" err; }
	eventually sent
	kill -KILL "$consumer"
	eventually grep -q "[56] records are held for it or for the next consumer" err
	ready mosaik-consume -j s >two
	eventually grep -q '"6"' two
	echo 7 >&8
	eventually grep -q '"7"' two
	[ "$(jq -r '"\(.data) \(.again)"' two | tail -n 6)" = $'2 true\n3 true\n4 true\n5 true\n6 true\n7 null' ]
	# Nobody comes for what this one leaves. It may not have told yet that it took any.
	kill -STOP "$pid"
	echo 8 >&8
	request_stats "$producer"
	sent() { request_stats "$producer" && grep -q "records=8" err; }
	eventually sent
	kill -KILL "$pid"
	exec 8>&-
	status_of "$producer"
	[ "$exit_status" = 69 ]
	grep -q "error.no-consumer.: [1-8] records were lost" err
}

@test "a consumer that failed has not had enough: with nobody else the producer exits 69" {
	ready mosaik-consume -e s >/dev/full
	consumer=$pid
	run -69 mosaik-produce --linger 200ms s < <(seq 10)
	[[ $output == *"no consumer was left to acknowledge the end"* ]]
	status_of "$consumer"
	[ "$exit_status" = 74 ]
	ready_before mosaik-consume -e s -- ./nosuch
	consumer=$pid
	run -69 mosaik-produce --linger 200ms s < <(seq 10)
	status_of "$consumer"
	[ "$exit_status" = 127 ]
	# Its failure is no reason to wait for another one, when the input is at its end by then.
	mkfifo feed
	exec 8<>feed    # both ends: opening one alone would block
	ready mosaik-consume -e s >/dev/full
	consumer=$pid
	background mosaik-produce --linger 200ms s <feed 2>err
	echo 1 >&8
	status_of "$consumer"
	eventually grep -q "waiting for one" err
	exec 8>&-
	status_of "$pid"
	[ "$exit_status" = 69 ]
	# One whose time is over took what there was.
	exec 8<>feed
	background mosaik-consume -W 2 s >out
	consumer=$pid
	background mosaik-produce s <feed 2>err
	echo 1 >&8
	status_of "$consumer"
	[ "$exit_status $(cat out)" = "124 1" ]
	exec 8>&-
	status_of "$pid"
	[ "$exit_status" = 0 ]
	# Somebody else has everything.
	ready mosaik-consume -e s >/dev/full
	ready mosaik-consume -e s >out
	seq 10 | mosaik-produce --min-consumers 2 s
}

@test "tee copies the input unchanged, and a closed stdout ends it with SIGPIPE" {
	ready mosaik-consume -e -F raw s >out
	head -c 300000 /dev/urandom >in
	mosaik-produce -F raw --tee s <in >copy
	cmp in copy
	eventually cmp in out
	ready mosaik-consume s >/dev/null
	run bash -c 'mosaik-produce --tee s < <(yes) | head -n 1 >/dev/null; exit ${PIPESTATUS[0]}'
	[ "$status" = 141 ]
}

@test "a rate is kept: 20 a second make 11 records take half a second and more" {
	ready mosaik-consume -e s >out
	before=$(date +%s%N)
	seq 11 | mosaik-produce --rate 20/s s
	after=$(date +%s%N)
	[ $(((after - before) / 1000000)) -ge 400 ]
	eventually eval 'cmp out <(seq 11)'
	run mosaik-produce --rate fast s
	[ "$status" = 64 ]
}

@test "drop: a stopped consumer holds nobody up, and knows what it missed" {
	ready mosaik-consume -e s >fast
	ready mosaik-consume -e s >slow 2>slow.err
	slow=$pid
	mkfifo feed
	exec 8<>feed    # both ends: opening one alone would block
	ready mosaik-produce --min-consumers 2 --on-slow drop --buffer 10 s <feed 2>produce.err
	producer=$pid
	echo begin >&8
	eventually test -s slow
	kill -STOP "$slow"
	timeout "$(scaled 60)" bash -c 'yes "$(printf %1000s)" | head -n 60000 >&8' 8>&8
	kill -CONT "$slow"
	exec 8>&-
	status_of "$slow" 40
	[ "$exit_status" = 65 ]
	grep -q "records of producer .* were missed" slow.err
	status_of "$producer" 40
	[ "$exit_status" = 65 ]
	grep -q "missed [0-9]* records: it was too slow" produce.err
	missed=$(sed -n 's/.*warning: \([0-9]*\) records of producer.*/\1/p' slow.err | awk '{ n += $1 } END { print n }')
	[ $((missed + $(wc -l <slow))) = 60001 ]
}

@test "disconnect: a stopped consumer is put out with 10413 and told so" {
	ready mosaik-consume s >slow 2>slow.err
	slow=$pid
	mkfifo feed
	exec 8<>feed    # both ends: opening one alone would block
	ready mosaik-produce --on-slow disconnect --buffer 10 s <feed 2>produce.err
	echo begin >&8
	eventually test -s slow
	ready mosaik-consume s >fast
	eventually grep -q . slow
	kill -STOP "$slow"
	timeout "$(scaled 60)" bash -c 'yes "$(printf %1000s)" | head -n 60000 >&8' 8>&8
	eventually grep -q "was too slow and is disconnected: it missed records (10413)" produce.err
	kill -CONT "$slow"
	eventually grep -q "disconnected this consumer as too slow" slow.err
	grep -q "(10413)" slow.err
	exec 8>&-
}

@test "a command for every record, with what it needs to know" {
	ready_before mosaik-consume -e s -- sh -c 'read -r line; echo "$MOSAIK_STREAM $MOSAIK_SEQUENCE $line"' >out
	reader=$pid
	seq 5 7 | mosaik-produce s
	status_of "$reader"
	[ "$exit_status" = 0 ]
	[ "$(cat out)" = $'s 0 5\ns 1 6\ns 2 7' ]
}

@test "-P runs so many at a time, and the count is complete when all have ended" {
	# Each waits until three of them are there: with fewer at a time nobody would ever pass.
	ready_before mosaik-consume -c 3 -P 3 s -- sh -c 'echo >>here; until [ "$(wc -l <here)" = 3 ]; do :; done; echo passed' >out
	reader=$pid
	seq 3 | mosaik-produce s || true
	status_of "$reader"
	[ "$exit_status" = 0 ]
	[ "$(grep -c passed out)" = 3 ]
}

@test "a command that fails ends a plain consumer; one that is not there is 127" {
	ready_before mosaik-consume -e s -- false 2>err
	reader=$pid
	run -69 mosaik-produce s < <(seq 2)
	status_of "$reader"
	[ "$exit_status" = 65 ]
	[ "$(grep -c "'false' exited with status 1 " err)" = 1 ]
	ready_before mosaik-consume -e s -- /nonexistent/command
	reader=$pid
	mosaik-produce -m x s || true
	status_of "$reader"
	[ "$exit_status" = 127 ]
}

@test "a signal reaches the command, and nothing of it is left" {
	ready_before mosaik-consume s -- sh -c 'echo $$ >running; exec tail -f /dev/null'
	reader=$pid
	mosaik-produce --linger 100ms -m x s || true
	eventually test -s running
	kill -TERM "$reader"
	status_of "$reader"
	[ "$exit_status" = 143 ]
	! kill -0 "$(cat running)" 2>/dev/null
}
