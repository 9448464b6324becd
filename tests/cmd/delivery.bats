#!/usr/bin/env bats
# Delivery guarantees of streams: consumer groups, graceful stops, redelivery marks, exit statuses, dead letters and --rate.
load helper
load delivery

# A job that logs its start, blocks at the gate if its record starts with "slow", and logs its result with the mark.
JOB='job=$(cut -d " " -f 1); echo "$job" >>started; case $job in slow*) flock -s gate true ;; esac
	echo "$job${MOSAIK_AGAIN:+ again}" >>finished'

# worker OPTION...: a member of the group "g" that runs JOB. Sets $worker.
worker() {
	ready_before mosaik-consume --as g "$@" s -- sh -c "$JOB" 2>>worker.err
	worker=$pid
}

# ---- graceful stops ----

@test "group members that exit after -c leave the other records to the next member" {
	for storage in --data=d --keep=1M --on-slow=block; do
		serve "$storage"
		seq 60 >&8
		for count in 1 1 7 1 20; do
			mosaik-consume --as g -c "$count" -W "$(scaled 5)" s
		done >out
		end_input
		mosaik-consume --as g -e s >>out
		exits 0 "$producer"
		is out "$(seq 60)"
	done
}

@test "group members that run commands and exit after -c run each job once" {
	serve --data d
	seq 12 >&8
	for round in 1 2 3; do
		mosaik-consume --as g -c 3 -P 2 -W "$(scaled 5)" s -- sh -c "$JOB"
	done
	end_input
	worker -e -P 2
	exits 0 "$producer"
	is <(cut -d ' ' -f 1 finished | sort -n) "$(seq 12)"
}

# stopped_at_full_pipe OPTION...: a consumer is stopped while its output blocks. Its successor must get the rest.
stopped_at_full_pipe() {
	serve
	seq 3000 >&8
	mosaik-consume "$@" -c 3000 s >/dev/null
	mkfifo pipe
	background sh -c 'read -r line; echo "$line"; flock -s gate true; exec cat' < <(cat pipe 3>&- 8>&-) >first
	reader=$pid
	close_gate
	background mosaik-consume "$@" s >pipe 2>consumer.err
	consumer=$pid
	eventually counter_is consumers 1
	background wide 1 1500 >feed
	writer=$pid
	eventually test -s first
	stop "$consumer"
	open_gate
	exits 0 "$reader"
	background mosaik-consume "$@" -e s >second
	consumer=$pid
	exits 0 "$writer"
	eventually test -s second
	end_input
	exits 0 "$consumer"
	exits 0 "$producer"
	cmp <(awk 'length == 1000' first second | sort -u) <(wide 1 1500)
}

@test "SIGTERM to a group member with a blocked output returns the unwritten records" {
	stopped_at_full_pipe --as g
}

@test "a command that traps SIGTERM and fails uses no retry" {
	close_gate
	serve --data d --retry 1 --undelivered dead
	echo slow >&8
	for round in 1 2; do
		background mosaik-consume --as g s -- sh -c 'trap "exit 3" TERM; echo >>trapping; flock -s gate true & wait'
		eventually has_lines "$round" trapping
		stop "$pid"
	done
	open_gate
	end_input
	worker -e
	exits 0 "$producer"
	is dead ''
	is finished 'slow again'
}

@test "a group member whose command is missing or whose output is full uses no retry" {
	serve --data d --retry 1 --undelivered dead
	seq 3 >&8
	run -127 mosaik-consume --as g s -- ./missing
	run -74 sh -c 'exec mosaik-consume --as g s >/dev/full'
	end_input
	mosaik-consume --as g -e -j s >out
	exits 0 "$producer"
	is dead ''
	is <(jq -r .data out | sort) "$(seq 3)"
}

@test "jobs that finish while the producer is stopped do not run again after its restart" {
	close_gate
	worker -P 3
	serve --data d
	printf 'slow%s\n' 1 2 3 >&8
	eventually has_lines 3 started
	stop "$producer"
	open_gate
	eventually has_lines 3 finished
	run -0 mosaik-produce --data d "${patient[@]}" s <<<last
	is <(sort started) $'last\nslow1\nslow2\nslow3'
}

@test "a producer restart repeats none of the many records that were finished after an unfinished one" {
	close_gate
	worker
	serve --data d
	echo slow >&8
	eventually test -s started
	background mosaik-consume --as g -c 150000 s >first
	seq 150000 >&8
	exits 0 "$pid"
	eventually counter_is consumers 1
	stop "$producer"
	stop "$worker"
	drain --as g
	[ "$produced $consumed" = '0 0' ]
	is out slow
}

# ---- durable groups ----

@test "a spool keeps the segment of an interrupted job while the group is absent" {
	close_gate
	worker -P 2
	serve --data d
	echo slow >&8
	for job in 1 2 3; do
		printf '%s %01100000d\n' "$job" 0 >&8    # each fills a segment
		eventually grep -qx "$job" finished
	done
	stop "$worker"
	stop "$producer"
	serve --data d --max-stall 0.5    # the group is absent after that time
	echo 4 >&8
	after_housekeeping
	echo 5 >&8
	eventually counter_is records 2
	stop "$producer"
	drain --as g
	[ "$produced $consumed" = '0 0' ]
	is <(cut -c 1-10 out | sort) $'4\n5\nslow'
}

@test "after a restart, a spool keeps the records of an absent group that another group has acknowledged" {
	ready mosaik-consume --as present s >present
	ready mosaik-consume -e --as absent s >/dev/null
	run -0 mosaik-produce --data d --min-consumers 2 s <<<first
	exits 0 "$pid"
	serve --data d
	for part in 0 1 2; do
		wide $((part * 1100 + 1)) $((part * 1100 + 1100)) >&8
		eventually has_lines $((part * 1100 + 1101)) present
	done
	after_housekeeping
	end_input
	exits 0 "$producer"
	mv producer.err restarted.err
	drain --as absent
	[ "$produced $consumed" = '0 0' ]
	cmp out <(wide 1 3300)
	grep -q 'warning: .*3300 records' restarted.err
}

@test "a new group that was running before the producer gets the whole backlog although a collector connected first" {
	ready mosaik-consume -e --as archive s >archive
	archive=$pid
	kill -STOP "$archive"
	ready mosaik-produce --data collector --keep all --collect s all
	serve --data d
	seq 50 >&8
	is <(mosaik-consume -c 50 --from begin all) "$(seq 50)"
	kill -CONT "$archive"
	eventually counter_is consumers 2
	end_input
	exits 0 "$producer"
	exits 0 "$archive"
	is archive "$(seq 50)"
}

@test "a new group that starts later than the producer begins at the end if the stream has another reader" {
	serve --data d
	background mosaik-consume --as first s >first
	seq 5 >&8
	eventually has_lines 5 first
	after_housekeeping
	background mosaik-consume -e --as second s >second
	eventually counter_is consumers 2
	echo 6 >&8
	end_input
	exits 0 "$pid"
	exits 0 "$producer"
	is second 6
}

# ---- redelivery marks ----

# marked_after_restart SIGNAL OPTION...: a consumer is killed in a job, and the producer is restarted after SIGNAL.
marked_after_restart() {
	close_gate
	serve --data d
	background mosaik-consume "${@:2}" s -- sh -c "$JOB"
	echo slow >&8
	eventually test -s started
	stop "$pid" KILL
	stop "$producer" "$1"
	drain -j "${@:2}"
	[ "$produced $consumed" = '0 0' ]
	is <(marks out) 'slow again'
}

@test "a plain consumer's redelivery is marked after the producer was stopped" {
	marked_after_restart TERM
}

@test "a group's redelivery is marked after the producer was killed" {
	marked_after_restart KILL --as g
}

@test "records that were never sent are not marked after a clean restart" {
	seq 3 | store
	drain -j --as g
	is <(marks out) "$(seq 3)"
}

@test "a running group member warns about a restored data directory and marks the records" {
	seq 2 | store
	cp -a d copy
	ready mosaik-consume -j --as g s >out 2>consumer.err
	run -0 mosaik-produce --data d "${patient[@]}" s <<<3
	is <(marks out) "$(seq 3)"
	warnings=$(wc -l <consumer.err)
	rm -r d
	mv copy d
	run mosaik-produce --data d "${patient[@]}" s <<<4
	eventually has_lines 6 out
	is <(marks out | sed -n 4,5p) $'1 again\n2 again'
	[ "$(jq -r .data out | tail -n 1)" = 4 ]
	has_lines $((warnings + 1)) consumer.err
}

# ---- exit statuses ----

# abandoned_queue OPTION...: the only worker finishes 2 of 10 jobs and is stopped in the third. Sets $producer.
abandoned_queue() {
	close_gate
	worker
	background mosaik-produce -q --min-consumers 1 "$@" s < <(printf '%s\n' 1 2 slow 4 5 6 7 8 9 10) 2>producer.err
	producer=$pid
	eventually grep -q slow started
	stop "$worker"
}

@test "a queue whose worker is stopped exits with status 69 and counts the unprocessed jobs" {
	abandoned_queue --data d --undelivered dead --linger 0.3
	exits 69 "$producer"
	grep -q 'error\[.*\]: 8 records are unprocessed' producer.err
	is dead ''
	drain --as g
	[ "$produced $consumed" = '0 0' ]
	is out "$(echo slow; seq 4 10)"
}

@test "without --data, the jobs that a stopped worker leaves are counted as lost" {
	abandoned_queue --linger 0.3
	status_of "$producer"
	[[ $exit_status == 6[59] ]]
	grep -q 'error\[.*\]: 8 records were lost' producer.err
}

@test "without --data, the jobs that a stopped worker leaves go to --undelivered" {
	abandoned_queue --linger 0.3 --undelivered dead
	exits 0 "$producer"
	is dead "$(echo slow; seq 4 10)"
}

@test "a group member's -c does not exempt the rest of a queue" {
	ready mosaik-consume --as g -c 4 s >out
	run -69 mosaik-produce --data d --min-consumers 1 --linger 0.3 s < <(seq 10)
	[[ $output == *': 6 records are unprocessed'* ]]
}

@test "a producer counts its unprocessed records at a signal and at its deadline" {
	serve -q --data d
	seq 7 >&8
	eventually counter_is records 7
	kill "$producer"
	exits 143 "$producer"
	grep -q 'error\[.*\]: 7 records are unprocessed' producer.err
	run -124 mosaik-produce -q --data d --linger inf -W 0.3 s </dev/null
	[[ $output == *': 7 records are unprocessed'* ]]
}

@test "--linger inf waits for the next worker and exits with status 0 when the queue is finished" {
	abandoned_queue --data d --linger inf
	open_gate
	worker
	exits 0 "$producer"
	is <(cut -d ' ' -f 1 finished | sort -un) "$(echo slow; seq 10 | grep -vx 3)"
}

@test "a plain consumer that fails after another one has acknowledged everything causes only a warning" {
	ready mosaik-consume -e s >out
	healthy=$pid
	ready mosaik-consume -e s >/dev/full 2>failing.err
	failing=$pid
	serve --min-consumers 2
	eventually counter_is consumers 2
	kill -STOP "$failing"
	seq 25 >&8
	end_input
	exits 0 "$healthy"
	kill -CONT "$failing"
	exits 74 "$failing"
	exits 0 "$producer"
	is out "$(seq 25)"
	run ! grep 'error\[' producer.err
}

@test "a record above a plain consumer's --max-record causes status 65, and only that record is skipped" {
	ready mosaik-consume -e --max-record 500 s >out 2>consumer.err
	run -65 mosaik-produce -q s < <(echo before; wide 1 1; echo after)
	[[ $output == *'error[missed]: 1 consumer'* ]]
	exits 65 "$pid"
	is out $'before\nafter'
}

@test "an only record above a plain consumer's --max-record causes status 65" {
	for round in 1 2 3 4 5; do
		ready mosaik-consume -e --max-record 500 "s$round" >out 2>consumer.err
		run -65 mosaik-produce -m "$(wide 1 1)" "s$round"
		exits 65 "$pid"
		is out ''
	done
}

# ---- dead letters ----

@test "a record above a group member's --max-record is dead-lettered without the rest of its batch" {
	ready mosaik-consume -e --as g --max-record 500 s >out 2>consumer.err
	run -0 mosaik-produce --retry 1 --undelivered dead s < <(echo before; wide 1 1; echo after)
	is out $'before\nafter'
	is dead "$(wide 1 1)"
}

@test "a failed job stays in the spool until --undelivered has stored it" {
	ready_before mosaik-consume --as g s -- grep -v bad >out 2>consumer.err
	run -74 mosaik-produce --data d --retry 1 --undelivered /dev/full "${patient[@]}" s <<<$'good\nbad'
	mosaik-produce --data d --retry 1 --undelivered dead "${patient[@]}" s </dev/null
	is dead bad
	[[ $output == *'error['*' unprocessed'* ]]
	is out good
}

@test "a failed job without --data and --undelivered is counted as lost" {
	ready_before mosaik-consume --as g s -- grep -v bad >out 2>consumer.err
	run -65 mosaik-produce -q --retry 1 "${patient[@]}" s <<<$'bad\ngood\nbad'
	[[ $output == *': 2 records were lost'* ]]
}

@test "a group's retry counts survive a restart of the producer" {
	job='read -r job; echo "$job" >>tries; [ "$job" = good ]'
	serve --data d --retry 2 --undelivered dead
	printf '%s\n' bad good >&8
	mosaik-consume --as g -c 2 s -- sh -c "$job"
	eventually counter_is consumers 0
	stop "$producer"
	ready_before mosaik-consume --as g s -- sh -c "$job" 2>consumer.err
	run -0 mosaik-produce --data d --retry 2 --undelivered dead "${patient[@]}" s </dev/null
	is dead bad
	[ "$(grep -c bad tries)" = 2 ]
}

@test "records that no group's filter matches go to --undelivered" {
	ready mosaik-consume -e --as g --prefix a s >out
	run -0 mosaik-produce --undelivered dead s < <(printf '%s\n' a1 b1 a2 b2)
	is out $'a1\na2'
	is dead $'b1\nb2'
}

# ---- --rate ----

# is_paced FILE: it holds records 1 to 30. The last arrived at least 1 s after $began; at 20 a second they need 1.45 s.
is_paced() {
	is <(jq -r .data "$1") "$(seq 30)"
	[ "$(jq -s '.[-1].ts' "$1")" -ge $((began + 1000)) ]
}

@test "--rate limits a plain consumer's backlog, and a short --linger does not cut it off" {
	seq 30 | store
	began=$(now_ms)
	drain -j -- --rate 20/s --linger 0.5
	[ "$produced $consumed" = '0 0' ]
	is_paced out
}

@test "--idle of a plain consumer exits with 75 while --rate withholds its backlog" {
	seq 5 | store
	serve --data=d --rate 1/h
	run -75 --separate-stderr mosaik-consume --idle 200ms -w "$(scaled 20)" s
	[ "$output" = 1 ]
}

@test "--rate limits a group's backlog across its members, and a short --linger does not cut it off" {
	seq 30 | store
	ready mosaik-consume -e -j --as g s >other
	other=$pid
	began=$(now_ms)
	drain -j --as g -- --rate 20/s --linger 0.5 --min-consumers 2
	[ "$produced $consumed" = '0 0' ]
	exits 0 "$other"
	jq -cs 'sort_by(.seq)[]' out other >both
	is_paced both
}

@test "--min-consumers gives each group the backlog that is already stored" {
	seq 100 | store
	serve --data d --min-consumers 2
	background mosaik-consume -e --as first s >first
	eventually has_lines 100 first
	end_input
	mosaik-consume -e --as second s >second
	exits 0 "$producer"
	cmp second <(seq 100)
}

@test "a stop prints the replies that wait for an earlier one" {
	close_gate
	ready_before mosaik-consume --reply -P 2 s -- sh -c 'read -r n; [ "$n" != 2 ] || flock -s gate true; echo "r$n"'
	seq 4 >in
	serve --replies --undelivered left >out
	cat in >&8
	eventually has_lines 1 out
	eventually counter_is backlog 1
	stop "$producer"
	is out $'r1\n\nr3\nr4'
	is left 2
}

@test "a failed job that the dead-letter framing cannot hold stays in the data directory" {
	ready_before mosaik-consume --as crew s -- false 2>worker.err
	printf 'a\0b\n' | mosaik-produce --data d --enqueue s
	run -74 mosaik-produce -0 --data d --retry 1 --undelivered left "${patient[@]}" s </dev/null
	[[ $output == *"1 records are unprocessed"* ]]
	run -0 mosaik-produce --data d --retry 1 --undelivered left "${patient[@]}" s </dev/null
	cmp left <(printf 'a\0b\n')
}

@test "a record that a plain consumer skipped still counts as unprocessed for an absent group" {
	ready mosaik-consume -e --as absent s >/dev/null
	run -0 mosaik-produce --data d --min-consumers 1 s <<<first
	wide 1 1 | store
	drain --max-record 100 -- --linger 0.5
	[ "$produced" = 65 ]
	run -69 mosaik-produce --data d --linger 0 s </dev/null
	[[ $output == *"1 records are unprocessed"* ]]
}

@test "a dead letter with a line feed causes a warning when it is written as lines" {
	mosaik-produce --data d --enqueue -m $'two\nlines' s
	background mosaik-consume -e --as g s -- false 2>consumer.err
	run -0 mosaik-produce --data d --min-consumers 1 --retry 1 --undelivered dead s </dev/null
	[[ $output == *"several lines in 'dead'"* ]]
}

@test "--idle does not count the time that a member spends on a command" {
	seq 3 | store
	ready mosaik-produce --data d "${patient[@]}" s </dev/null
	run -0 mosaik-consume --as g --idle "$(scaled 1)" s -- sh -c "cat; timeout $((TEST_TIME_FACTOR + 1)) tail -f /dev/null; true"
	[ "$output" = "$(seq 3)" ]
	exits 0 "$pid"
}

# nul_is_dead_lettered WORD...: the words follow the stream of a member with -0.
nul_is_dead_lettered() {
	printf 'a\nb\0c\nd\n' | store
	ready mosaik-produce --data d --retry 1 --undelivered dead "${patient[@]}" s </dev/null
	status=0
	mosaik-consume -0 --as g s "$@" >out || status=$?
	[ "$status" = 65 ]
	mosaik-consume -0 -e --as g s "$@" >>out
	exits 0 "$pid"
	cmp out <(printf 'a\0d\0')
	cmp dead <(printf 'b\0c\n')
}

@test "a record that a member cannot write with -0 is a failed attempt" {
	nul_is_dead_lettered
}

@test "a record that a member cannot give to its command with -0 is a failed attempt" {
	nul_is_dead_lettered -- cat
}

@test "a producer that is stopped with unsent input leaves no partial record behind" {
	seq -f 'record-%06.0f' 50000 >input
	exec 9<input
	ready mosaik-consume --as g s >out
	run -124 mosaik-produce --undelivered dead --rate 100/s -W "$(scaled 1)" s <&9
	cat <&9 >rest
	stop "$pid"
	cmp <(sort -u out dead rest) input
}

@test "a plain consumer that resumes from --data after --max-stall has missed nothing" {
	wide 1 30000 >input
	mkfifo pipe
	close_gate
	background sh -c 'exec <pipe; flock -s gate true; exec cat >out'
	reader=$pid
	background mosaik-consume -e s >pipe 2>consumer.err
	background mosaik-produce --data d --min-consumers 1 --max-stall 0.3 "${patient[@]}" s <input 2>producer.err
	eventually grep -q 'too slow' producer.err
	open_gate
	exits 0 "$pid"
	exits 0 "$reader"
	cmp out input
}

@test "the warning about a command that outlasts --linger names the option" {
	close_gate
	background mosaik-consume s -- flock -s gate true
	run -65 mosaik-produce --linger 0.2 -m job s
	[[ $output == *'raise --linger'* ]]
}

@test "a --strict member that fails on the last job does not fail a finished queue" {
	echo job | store
	background mosaik-consume --strict --as g s -- false 2>consumer.err
	run -0 mosaik-produce --data d --min-consumers 1 --retry 1 --undelivered dead --linger inf s </dev/null
	is dead job
}

@test "--replies with -0 removes a final NUL, and fails for a reply that has another one" {
	background mosaik-consume -0 --reply s -- tr X '\0'
	status=0
	printf 'a\0bXc\0d\0' | mosaik-produce -0 --replies s >out 2>producer.err || status=$?
	[ "$status" = 65 ]
	cmp out <(printf 'a\0\0d\0')
}

@test "records that a consumer got from --data under another identity are marked" {
	mosaik-key gen other.key >/dev/null
	ready mosaik-consume -j s >out 2>consumer.err
	mosaik-produce --data d --keep all --min-consumers 1 -m 1 s
	mosaik-produce --data d --min-consumers 1 -i other.key -m 2 s
	mosaik-produce --data d --min-consumers 1 -m 3 s
	is <(marks out) $'1\n2\n2 again\n3'
}

@test "--linger does not limit a consumer with --to while the input goes on" {
	echo job | store
	close_gate
	patient=(--linger 0.1)
	serve --data d
	background mosaik-consume --ack --to end s -- sh -c 'cat >out; flock -s gate true'
	eventually test -s out
	after_housekeeping
	open_gate
	exits 0 "$pid"
	end_input
	exits 0 "$producer"
}
