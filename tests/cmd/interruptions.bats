#!/usr/bin/env bats
# Timers and crashes spare the work in progress, and a command that cannot do what was asked reports that.
# tests/run: sanitized
load helper
load delivery

enqueue() { mosaik-produce --data d --enqueue "$@" s; }

# ---- timers ----

@test "without --linger, a plain consumer's command may run for longer than 5 seconds" {
	close_gate
	ready_before mosaik-consume -e s -- sh -c 'touch started; flock -s gate true'
	background mosaik-produce --stats=100ms --max-stall 1h -m job s 2>producer.err
	eventually test -e started
	eventually uptime_exceeds $(($(uptime_ms) + 6500))
	open_gate
	exits 0 "$pid"
}

@test "a slow reader's progress inside a batch is acknowledged" {
	mkfifo pipe
	exec 5<>pipe
	ready mosaik-consume s >pipe
	serve
	seq 10 >&8
	read -r _ <&5
	eventually counter_is backlog 9
}

# split_writer: writes JSON lines to the FIFO "feed" until the file "enough" exists. Every write ends inside a line.
split_writer() {
	local n
	exec >feed
	printf '{"stream":"s",'
	for ((n = 1; n < 10000; n++)); do
		[ ! -e enough ] || break
		env printf '"data":"%d"}\n{"stream":"s",' "$n"
		poll_interval
	done
	echo '"data":"last"}'
}

start_writer() {
	mkfifo feed
	exec 8<>feed
	background split_writer
}

# The next line of the FIFO is whole, and follows the last stored record.
stopped_between_records() {
	read -r line <&8
	touch enough
	drain
	is out "$(seq $(($(jq -r .data <<<"$line") - 1)))"
}

@test "-W stops between two records, with one stream and with several" {
	start_writer
	run -124 mosaik-produce -W 0.3 -j --data d s <feed
	run -124 mosaik-produce -W 0.3 -j --data d s other <feed
	stopped_between_records
}

@test "a signal stops a producer of several streams between two records" {
	start_writer
	ready mosaik-produce --stats=50ms -j --data d s other <feed 2>producer.err
	eventually grep -q '"records":[1-9]' producer.err
	stop "$pid"
	[ "$exit_status" = 143 ]
	stopped_between_records
}

@test "a stream that fails at -w stops the input of all streams between two records" {
	start_writer
	run -69 mosaik-produce -w 0.3 --min-consumers 1 -j --data d s other <feed
	stopped_between_records
}

@test "a stop inside a line that --on-long skips is reported" {
	serve --data d --max-record 4 --on-long skip
	printf 'much too long' >&8
	eventually counter_is skipped 1
	stop "$producer"
	grep -q 'inside a record' producer.err
}

# ---- crashes ----

@test "a job that crashes its worker fails alone, although the other job has another producer" {
	close_gate
	job='read -r job; touch "$job"; flock -s gate true; [ "$job" = good ] || kill -KILL $PPID'
	background mosaik-consume --as g -P 4 s -- sh -c "$job"
	worker=$pid
	background mosaik-produce --linger inf --retry 1 -m good s 2>good.err
	good=$pid
	background mosaik-produce --linger inf --retry 1 --undelivered failed -m poison s 2>poison.err
	eventually test -e good -a -e poison
	kill -STOP "$pid" "$worker"
	open_gate
	exits 137 "$worker"
	poison=$pid
	background mosaik-consume --as g -P 4 s -- sh -c "$job"
	exits 0 "$good"
	kill -CONT "$poison"
	eventually grep -qx poison failed
	[ "$(stat -c %a failed)" = 600 ]
}

@test "a stored spool keeps its label, and retries the jobs of a crashed worker alone" {
	tar -xf "$BATS_TEST_DIRNAME/../stores/suspects-1.tar.gz" --no-same-owner
	run -78 enqueue -m lost
	use_sample_network stored
	close_gate
	background mosaik-consume -e --as g -P 4 s -- sh -c 'cat >>out; flock -s gate true'
	serve --data d
	eventually grep -q 'channel.* records=[1-9]' producer.err
	run ! grep 'channel.* records=[2-9]' producer.err
	open_gate
	end_input
	exits 0 "$producer"
	is out "$(seq 3)"
}

# ---- --rewind ----

@test "--rewind refuses an offset past the end, and counts the records that it skips" {
	serve --data d --keep all
	seq 0 9 >&8
	mosaik-consume --as g -c 4 s >/dev/null
	run -65 mosaik-produce --data d --rewind g=11 s
	[[ $output == *'error[offset]'*'which is 10;'* ]]
	stop "$producer"
	for move in 2: -1h: 4: 7:3 10:6 end:6 -1ms:6; do
		run -0 mosaik-produce --data d --rewind "g=${move%:*}" s
		[ "$(sed 's/.*skips \([0-9]*\) unfinished.*/\1/' <<<"$output")" = "${move#*:}" ]
		rm d/*/inbox/*.command
	done
	mosaik-produce --data d --rewind g=begin s
	run -0 mosaik-produce --data d --rewind g=4 s
	[[ $output == *'skips 4 unfinished'* ]]
	mosaik-produce --data d --delete-group g s
	run -65 mosaik-produce --data d --rewind g=4 s
	rm d/*/inbox/*.command
	mosaik-produce -q --data d --rewind g=7 s
	drain --as g
	is out "$(seq 7 9)"
	grep -q "skipped 3 unfinished records of consumer group 'g'" producer.err
}

@test "--rewind is refused if the requested records are deleted" {
	wide 1 1100 | store
	echo last | store
	drain --as g
	first=$(segments | head -n 1)
	for where in 2 -1h; do
		run -65 mosaik-produce --data d --rewind "g=$where" s
		[[ $output == *"before offset $((10#${first##*/})) were deleted"* ]]
	done
	mosaik-produce --data d --rewind g=end-9999 s
	mosaik-produce --data d --rewind g=begin s
}

# ---- the inbox ----

@test "--enqueue refuses another network until a producer has used it, and then warns while the other one runs" {
	echo first | store
	run -78 enqueue -n other -m lost
	[[ $output == *'error[other-network]'* ]]
	[ -z "$(find d -name '*.records')" ]
	run -0 mosaik-produce -n other --data d --enqueue -m fine unrelated
	[ -z "$output" ]
	echo first | store -n other
	grep 'for another network' store.err
	serve --data d
	run -0 enqueue -n other -m doubtful
	[[ $output == *'warning'*'for another network'* ]]
	run -0 enqueue -m fine
	[ -z "$output" ]
	rm d/*/stream.*
	run -0 enqueue -n third -m unverified
	[[ $output == *'check the network secret'* ]]
}

@test "a producer succeeds if its last job kills the last worker and is dead-lettered" {
	enqueue -m poison
	ready mosaik-produce --data d --linger inf --retry 1 --undelivered failed s </dev/null
	producer=$pid
	crash() {
		mosaik-consume --as g -W "$(scaled 5)" s -- sh -c 'kill -KILL $PPID' &
		wait $! || true
		[ -s failed ]
	}
	eventually crash
	exits 0 "$producer"
	is failed poison
}

@test "--enqueue refuses to leave a file that the owner of the inbox cannot read" {
	[ "$(id -u)" = 0 ] || skip "needs root"
	enqueue </dev/null
	chown 65534 d/*/inbox
	run -74 enqueue -m unreadable
	[[ $output == *'the user who owns'* ]]
	[ -z "$(ls d/*/inbox)" ]
}

@test "an unreadable inbox file is quarantined and named, and the producer continues" {
	enqueue -m first
	file=$(echo d/*/inbox/*.records)
	mv "$file" saved
	ln -s "${file##*/}" "$file"    # a loop, which root cannot open either
	enqueue -m second
	drain
	[ "$produced $consumed" = '65 65' ]
	is out second
	grep -q "cannot read '${file%.records}.damaged'" producer.err
	mv saved "$file"
	drain
	[ "$produced $consumed" = '0 0' ]
	is out first
}

# ---- -e and --to ----

@test "--to end reports damage at the start of a spool, also after a restart, and only once" {
	echo broken | store
	echo intact | store
	sed -i s/broken/BROKEN/ "$(segments | head -n 1)"
	run -65 mosaik-produce --data d --linger 0 s </dev/null
	[[ $output == *'1 records are unprocessed'* ]]
	serve --data d
	run -65 --separate-stderr mosaik-consume --ack --to end s
	[ "$output" = intact ]
	mosaik-consume --ack --to end s
}

@test "--to end reports a damaged inbox file of an earlier run, and only once" {
	enqueue -m broken
	sed -i s/broken/BROKEN/ d/*/inbox/*.records
	run -65 mosaik-produce --data d --linger 0 s </dev/null
	serve --data d
	run -65 mosaik-consume --ack --to end s
	mosaik-consume --ack --to end s
}

@test "--peek --to end shows enqueued jobs while the producer waits for its workers" {
	enqueue -m job
	serve --data d --min-consumers 2
	[ "$(mosaik-consume --peek --to end -W "$(scaled 30)" s)" = job ]
	[ "$(mosaik-consume --as a -c 1 -W "$(scaled 30)" s)" = job ]
	[ "$(mosaik-consume --as b -c 1 -W "$(scaled 30)" s)" = job ]
}

@test "--to end names a stream without a producer, and fails after -w" {
	serve --keep 1M
	run -69 mosaik-consume -w 1 --to end typo s
	[[ $output == *"error[no-producer]"*"'typo'"* ]]
}

@test "-e with -w waits for the producer of a second stream" {
	ready mosaik-consume -e -w 1h s late >out
	mosaik-produce -m first s
	mosaik-produce -m second late
	exits 0 "$pid"
	is out $'first\nsecond'
}

@test "--idle does not expire while records wait for a paused consumer" {
	mkfifo in
	exec 8<>in
	ready mosaik-produce s <in
	background mosaik-consume --idle "$(scaled 6)" -w "$(scaled 30)" -c 2 s >out
	echo one >&8
	eventually test -s out
	eventually is_asleep "$pid"
	kill -STOP "$pid"
	echo two >&8
	eventually has_passed $(($(now_ms) + $(scaled 6500)))
	kill -CONT "$pid"
	status_of "$pid"
	[ "$exit_status $(xargs <out)" = '0 one two' ]
}
