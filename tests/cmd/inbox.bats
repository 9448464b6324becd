#!/usr/bin/env bats
# Operating a stream: --enqueue and --follow, rewinding and deleting groups, --to, a record's origin, and the backlog.
load helper
load delivery

enqueue() { mosaik-produce --data d --enqueue "$@" s; }

# ---- --enqueue ----

@test "root enqueues as the owner of the stream's directory, or of --data for a new stream" {
	[ "$(id -u)" = 0 ] || skip "needs root"
	[ -z "$SANITIZED" ] || skip "LeakSanitizer cannot trace a process that has changed its user"
	enqueue -m first
	chmod a+x .
	chown -R 65534:65534 d
	enqueue -m second
	[ "$(find d -name '*.records' | wc -l)" = 2 ]
	[ -z "$(find d ! -uid 65534)" ]
	rm -r d/*
	enqueue -m one
	chmod go-x .
	enqueue -m two
	[ -z "$(find d ! -uid 65534)" ]
	drain --as g # root can still run the producer
	is out $'one\ntwo'
}

@test "--enqueue needs no running producer, and the next one imports the files once and in order" {
	for part in $(seq 0 11); do
		seq $((part * 5 + 1)) $((part * 5 + 5)) | enqueue
	done
	enqueue -m 61
	enqueue </dev/null
	[ -z "$(find run -type f 2>/dev/null)" ]    # no node has joined the network
	drain --as g -j
	[ "$produced $consumed" = '0 0' ]
	is <(marks out) "$(seq 61)"
	drain --as g
	is out ''
}

@test "--enqueue adds to a running producer, while a second producer exits with status 78" {
	serve --data d
	background mosaik-consume -e s >out
	consumer=$pid
	echo piped >&8
	eventually has_lines 1 out
	run -78 mosaik-produce --data d -m second s
	for writer in 1 2 3 4; do
		background enqueue < <(seq -f "$writer-%g" 200)
		writers[writer]=$pid
	done
	for writer in 1 2 3 4; do
		exits 0 "${writers[writer]}"
	done
	eventually has_lines 801 out
	end_input
	exits 0 "$producer"
	exits 0 "$consumer"
	[ "$(wc -l <out)" = 801 ]
	for writer in 1 2 3 4; do
		is <(grep "^$writer-" out) "$(seq -f "$writer-%g" 200)"
	done
}

@test "--enqueue keeps the records of any framing" {
	printf 'two\nlines\0\0last\0' | enqueue -0
	drain -0
	cmp out <(printf 'two\nlines\0\0last\0')
}

@test "--enqueue with bad input exits with status 65 and enqueues nothing" {
	run -65 enqueue --max-record 100 < <(echo short; wide 1 1)
	run -65 enqueue -j <<<$'{"data":"fine"}\n{"data":'
	run -65 enqueue -F u32 < <(printf '\0\0\0\1a\0\0\0\7cut')
	run -64 mosaik-produce --enqueue s </dev/null
	enqueue -m good
	drain
	[ "$produced $consumed" = '0 0' ]
	is out good
}

@test "an --enqueue that is stopped or killed before the end of its input enqueues nothing" {
	mkfifo feed
	exec 8<>feed
	for signal in TERM KILL; do
		background mosaik-produce --data d --enqueue s <feed
		wide 1 500 >&8    # more than the pipe holds, so most of it has been read
		stop "$pid" "$signal"
		[ "$exit_status" -gt 128 ]
	done
	enqueue -m good
	drain
	[ "$produced $consumed" = '0 0' ]
	is out good
}

@test "--enqueue on a full disk exits with status 74 and enqueues nothing" {
	small_disk 1m
	enqueue -m good
	run -74 enqueue < <(wide 1 2000)
	drain
	[ "$produced $consumed" = '0 0' ]
	is out good
}

@test "kill -9 at each step of an import neither loses nor repeats a record" {
	needs_strace
	wide 1 1500 | enqueue
	wide 1501 3000 | enqueue
	mv d intact
	kills=0
	for step in renameat,renameat2:when={1,2,3} pwritev:when={1,2} fdatasync:when={1,2} unlinkat:when={1,2}; do
		cp -a intact d
		run strace -f -o trace -e "trace=${step%:*}" -e "inject=${step%:*}:signal=KILL:${step#*:}" \
			mosaik-produce --data d --linger 0 s </dev/null
		[[ $status == 137 || $status == 69 ]]
		kills=$((kills + (status == 137)))
		drain
		[ "$produced $consumed" = '0 0' ]
		cmp out <(wide 1 3000)
		rm -r d
	done
	[ "$kills" -ge 4 ]
}

@test "--follow imports the inbox after the end of the input" {
	background mosaik-consume --as g s >out
	ready mosaik-produce --data d --follow --linger 0.1 s <<<piped 2>producer.err
	producer=$pid
	eventually has_lines 1 out
	enqueue -m first
	eventually has_lines 2 out
	enqueue -m second
	eventually has_lines 3 out
	kill "$producer"
	exits 143 "$producer"
	is out $'piped\nfirst\nsecond'
	run -64 mosaik-produce --follow s </dev/null
}

@test "records that are enqueued after the end of the input are counted as unprocessed" {
	close_gate
	ready_before mosaik-consume -e --as g s -- sh -c 'cat >started; flock -s gate true'
	background mosaik-produce -q --data d --min-consumers 1 --linger 1 -m job s 2>producer.err
	producer=$pid
	eventually test -s started
	seq 3 | enqueue
	open_gate
	exits 69 "$producer"
	grep -q 'error\[unfinished\]: 3 records are unprocessed' producer.err
	drain --as g
	[ "$produced $consumed" = '0 0' ]
	is out "$(seq 3)"
}

# ---- rewinding groups ----

# consumed_by_group: a retained stream of records 0 to 5, which the group "g" has acknowledged.
consumed_by_group() {
	seq 0 5 | store --keep all
	drain --as g
	is out "$(seq 0 5)"
}

@test "--rewind moves a group to the beginning, an offset or a time, and the records are marked" {
	consumed_by_group
	for move in begin:0 4:4 -10m:0 "$(date -u +%FT%H:%M -d '-1 hour')Z:0"; do
		mosaik-produce --data d --rewind "g=${move%:*}" s
		drain -j --as g
		[ "$produced $consumed" = '0 0' ]
		is <(marks out) "$(seq -f '%g again' "${move##*:}" 5)"
	done
	drain --as g --from begin
	is out ''
}

@test "--rewind NAME=end skips the backlog of a group" {
	consumed_by_group
	seq 6 9 | store
	mosaik-produce --data d --rewind g=end s
	drain --as g
	[ "$produced $consumed" = '0 0' ]
	is out ''
}

@test "--rewind applies to a connected group and leaves other groups alone" {
	ready mosaik-consume -j --as g s >rewound
	ready mosaik-consume -j --as other s >other
	serve --data d --keep all --min-consumers 2
	seq 0 3 >&8
	eventually has_lines 4 rewound
	eventually mosaik-produce --data d --rewind g=2 s    # fails until the group is stored
	eventually has_lines 6 rewound
	echo 4 >&8
	end_input
	exits 0 "$producer"
	is <(marks rewound) $'0\n1\n2\n3\n2 again\n3 again\n4'
	is <(marks other) "$(seq 0 4)"
}

@test "--rewind reaches a member that has received the end of the stream" {
	ready mosaik-consume -j --as g --stats=50ms s >out 2>consumer.err
	seq 0 2 >input
	ready mosaik-produce --data d --keep all --linger inf s <input 2>producer.err
	eventually grep -q ended consumer.err
	eventually mosaik-produce --data d --rewind g=1 s
	eventually has_lines 5 out
	is <(marks out) $'0\n1\n2\n1 again\n2 again'
	is producer.err ''
}

@test "a backup from before the first start is recognised when it is restored" {
	echo first | enqueue
	cp -a d backup
	ready mosaik-consume -j s >out 2>consumer.err
	mosaik-produce --data d --min-consumers 1 s </dev/null
	rm -r d
	mv backup d
	mosaik-produce --data d --min-consumers 1 s </dev/null
	is <(marks out) $'first\nfirst again'
}

# ---- successors ----

# hole_then_acknowledged OPTION...: records 1 to 3 are unfinished, and a plain consumer with the options has acknowledged 4 to 6.
hole_then_acknowledged() {
	close_gate
	background mosaik-consume --as g s -- sh -c 'touch busy; flock -s gate true'
	local member=$pid
	serve --data d --min-consumers 1
	seq 3 >&8
	eventually test -e busy
	eventually counter_is records 3
	ready mosaik-consume -c 3 "$@" s >first
	eventually counter_is consumers 2
	seq 4 6 >&8
	exits 0 "$pid"
	stop "$member"
	open_gate
	stop "$producer"
	end_input
	mosaik-produce --data d --delete-group g s
	is first "$(seq 4 6)"
}

@test "a sole plain consumer skips the records that its predecessor acknowledged after a gap" {
	hole_then_acknowledged
	seq 7 8 | store
	drain
	[ "$produced $consumed" = '0 0' ]
	is out $'1\n2\n3\n7\n8'
	is consumer.err ''
}

@test "a sole plain consumer acknowledges skipped records at the end of the stream" {
	hole_then_acknowledged
	drain
	[ "$produced $consumed" = '0 0' ]
	is out "$(seq 3)"
}

@test "a consumer with --from leaves no gap in the output of the next one" {
	hole_then_acknowledged --from end
	drain
	is out "$(seq 6)"
}

@test "a plain consumer that started first gets the records that another one finished before it connected" {
	seq 5 | store
	ready mosaik-consume -e s >late
	late=$pid
	kill -STOP "$late"
	ready mosaik-produce --data d --follow s </dev/null
	mosaik-consume -c 5 s >out
	kill -CONT "$late"
	eventually has_lines 5 late
}

@test "a producer that waits for a consumer after the end of its input warns" {
	seq 5 | store
	background mosaik-produce --data d --linger inf s </dev/null 2>producer.err
	eventually grep -q '5 records wait for a consumer' producer.err
}

@test "--to end reads every producer that the catalog of its first peer lists" {
	first=$(free_address)
	ready mosaik-produce --no-local -b "$first" --data a --keep all --follow -m first s
	ready mosaik-produce --no-local -p "$first" --data b --keep all --follow -m second s
	mosaik-consume --no-local -p "$first" --from begin --to end --min-producers 2 s >out
	for _ in $(seq 10); do
		mosaik-consume --no-local -p "$first" --from begin --to end s >out
		is <(sort out) $'first\nsecond'
	done
}

# ---- deleting groups ----

@test "--delete-group forgets the offset and the backlog of a group" {
	consumed_by_group
	seq 6 7 | store
	mosaik-produce --data d --delete-group g s
	drain --as other --from begin
	[ "$produced $consumed" = '0 0' ]
	run ! grep records producer.err
	run -65 mosaik-produce --data d --rewind g=begin s
	drain --as g --from 3
	is out "$(seq 3 7)"
}

@test "--rewind and --delete-group refuse an unknown group and wrong usage" {
	consumed_by_group
	for request in --rewind=typo=begin --delete-group=typo; do
		run -65 mosaik-produce --data d "$request" s
		[[ $output == *'error[no-group]'*typo* ]]
		run -64 mosaik-produce "$request" s
	done
	run -64 mosaik-produce --data d --rewind g s
	run -64 mosaik-produce --data d --rewind g=yesterday s
	drain --as g
	is out ''
}

# ---- --to ----

@test "--to reads up to the current end or an offset and exits, while the stream goes on" {
	serve --data d --keep all
	run -0 mosaik-consume --from begin --to end s
	[ -z "$output" ]
	seq 0 9 >&8
	mosaik-consume --from begin --to 10 s >out
	is out "$(seq 0 9)"
	mosaik-consume --from begin --to end s >out
	is out "$(seq 0 9)"
	mosaik-consume --from 3 --to 6 s >out
	is out "$(seq 3 5)"
	mosaik-consume --from begin --to end --prefix 4 s >out
	is out 4
	background mosaik-consume --from 8 --to 12 s >out
	eventually has_lines 2 out
	seq 10 15 >&8
	exits 0 "$pid"
	is out "$(seq 8 11)"
	run -64 mosaik-consume --as g --to end s
	run -64 mosaik-consume --to begin s
}

@test "--to end includes the records that are still in the inbox" {
	seq 5 | enqueue
	serve --data d --keep 1h --min-consumers 1    # imports nothing before a consumer connects
	mosaik-consume --from begin --to end s >out
	is out "$(seq 5)"
	seq 6 9 | enqueue
	mosaik-consume --from -1h --to end s >out
	is out "$(seq 9)"
}

@test "--to end reports damaged records of the inbox once, and does not wait for them" {
	seq 5 | enqueue
	wide 6 9 | enqueue
	truncate -s -100 "$(find d -path '*/inbox/*' -size +2)"
	serve --data d --keep 1h --min-consumers 1
	run -65 --separate-stderr mosaik-consume --from begin --to end s
	[[ $output == "$(seq 5)" && $stderr == *'4 records were damaged in the inbox'* ]]
	mosaik-consume --from begin --to end s >/dev/null
	grep -q 'error\[damaged\].* 4 records cannot be imported' producer.err
}

@test "--to acknowledges the records that it reads and leaves the others in the spool" {
	seq 0 9 | store
	drain --ack --to 4
	[ "$produced $consumed" = '0 0' ]
	is out "$(seq 0 3)"
	drain
	is out "$(seq 4 9)"
}

# ---- origin ----

@test "without a collector, the origin of a record is its producer" {
	before=$(now_ms)
	echo record | store --name web1
	after=$(now_ms)
	drain -j -- --name web1
	jq -e --argjson before "$before" --argjson after "$after" \
		'.origin == .from and .origin_host == "web1" and .produced >= $before and .produced <= $after' out
}

@test "origin, host and time of a record pass through two collectors and their restart" {
	ready mosaik-consume -j edge >direct
	ready mosaik-produce --data middle --name middle --collect edge regional
	ready mosaik-produce --data d --name center --keep all --collect regional s
	center=$pid
	for host in web1 web2; do
		mosaik-produce --name "$host" --min-consumers 2 -m "from $host" edge
	done
	mosaik-consume --from begin -c 2 s >/dev/null
	stop "$center"
	ready mosaik-produce --data d --name center --keep all --collect regional s
	mosaik-consume -j --from begin -c 2 s >out
	expected=$(jq -r '"\(.from) \(.host) \(.produced)"' direct)
	is <(jq -r '"\(.origin) \(.origin_host) \(.produced)"' out) "$expected"
	is <(jq -r '"\(.host) \(.seq) \(.from == .origin)"' out) $'center 0 false\ncenter 1 false'
	mosaik-consume --as g --from begin -c 2 s -- sh -c 'echo "$MOSAIK_ORIGIN $MOSAIK_ORIGIN_HOST $MOSAIK_PRODUCED"' >out
	is out "$expected"
}

@test "a redelivery to a collector is marked for the collector's consumers" {
	ready mosaik-produce --data collector --keep all --collect s all
	collector=$pid
	serve --data d
	eventually counter_is consumers 1
	kill -STOP "$collector"
	echo repeated >&8
	eventually grep -q 'state=.* records=1 ' producer.err
	stop "$collector" KILL
	ready mosaik-produce --data collector --keep all --collect s all
	background mosaik-consume -j --from begin -c 2 all >out
	eventually has_lines 1 out
	echo fresh >&8
	exits 0 "$pid"
	is <(marks out) $'repeated again\nfresh'
}

# ---- the backlog ----

@test "--stats shows the backlog in records and bytes" {
	serve --data d
	wide 1 10 >&8
	eventually counter_is backlog 10
	[ "$(counter backlog_bytes)" -ge 10000 ]
	[ "$(counter backlog_bytes)" -le 11000 ]
	mosaik-consume --as g -c 4 s >/dev/null
	eventually counter_is backlog 6
	stop "$producer"
	run -69 --separate-stderr mosaik-produce -j --stats=1h --data d --linger 0 s </dev/null
	grep '"backlog"' <<<"$stderr" | jq -e '.backlog == 6 and .backlog_bytes >= 6000'
	drain --as g -- --stats=1h
	counter_is backlog 0
	counter_is backlog_bytes 0
}

@test "a backlog of 10 million records needs less than 50 MiB in the producer" {
	# shellcheck disable=SC2034  # the helper has exported it
	MOSAIK_TIMEOUT=$(scaled 100)
	is_small() { [ -n "${SANITIZED:-}" ] || [ "$(resident_kib "$producer")" -lt $((50 * 1024)) ]; }
	serve --data d
	seq 10000000 >&8
	eventually counter_is backlog 10000000
	is_small
	stop "$producer"
	background sh -c 'mosaik-consume --from begin -c 10000000 s | cksum' >plain
	plain=$pid
	background sh -c 'mosaik-consume --from begin -c 10000000 --as g s | cksum' >group
	group=$pid
	serve --data d --min-consumers 2
	exits 0 "$plain" 100
	exits 0 "$group" 100
	is_small
	is plain "$(seq 10000000 | cksum)"
	cmp plain group
}

# ---- signals ----

signal_is_delivered() { ! grep -Eq '^(Shd|Sig)Pnd:.*[1-9a-f]' "/proc/$1/status"; }

@test "SIGTERM in the middle of a record on a FIFO reads that record to its end and leaves the rest in the FIFO" {
	serve --data d
	printf 'first\nsec' >&8
	eventually counter_is records 1
	kill "$producer"
	eventually signal_is_delivered "$producer"
	printf 'ond\nthird\n' >&8
	exits 143 "$producer"
	serve --data d
	end_input
	mosaik-consume -e s >out
	exits 0 "$producer"
	is out $'first\nsecond\nthird'
}

@test "SIGTERM in the middle of a record that is never completed warns and sends no part of it" {
	serve --data d
	printf 'first\nsec' >&8
	eventually counter_is records 1
	kill "$producer"
	exits 143 "$producer"
	grep -q 'inside a record' producer.err
	drain
	is out first
}
