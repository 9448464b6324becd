#!/usr/bin/env bats
# One reader of a stream does not take records from another: filters, --peek, and consumers that start first.
load helper
load delivery

@test "records that only filters have passed stay for a later group, also after a restart" {
	printf '%s\n' a1 b1 a2 | store
	drain --ack --prefix b
	[ "$produced $consumed $(cat out)" = '0 0 b1' ]
	drain --as alerts --prefix a
	is out $'a1\na2'
	drain
	is out ''
	drain --as archive
	is out $'a1\nb1\na2'
	drain --as late
	is out ''
}

@test "--peek shows the waiting jobs and leaves them to the workers" {
	seq 20 | store
	serve --data d
	is <(mosaik-consume --peek -c 3 s) "$(seq 3)"
	is <(mosaik-consume --peek --prefix 2 --to end s) $'2\n20'
	mosaik-consume --as g -j -c 1 s >out
	is <(marks out) 1
	eventually counter_is backlog 19
	is <(mosaik-consume --peek --to end s -- cat) "$(seq 2 20)"
	is <(mosaik-consume --peek --from 5 --to 7 s) $'6\n7'
	stop "$producer"
	grep -q ' 19 records are unprocessed' producer.err
	run -64 mosaik-consume --peek --as g s
}

@test "records stay for a later group after a removed filter, a size limit or a start at the end" {
	printf '%s\n' a1 b1 | store
	drain --as first --prefix typo
	drain --as first
	drain --as second
	is out $'a1\nb1'
	rm -r d
	echo 'too long' | store
	drain --max-record 4
	drain --as later
	is out 'too long'
	rm -r d
	echo old | store
	serve --data d
	ready mosaik-consume --as monitor --from end s 8>&-
	eventually counter_is consumers 1
	mosaik-catalog backlog s -o group,records | grep -x -- $'-\t1'
	[ "$(mosaik-consume --as later -c 1 s)" = old ]
}

@test "a producer suggests --rewind if every group started after its backlog" {
	echo old | store
	serve --data d
	ready mosaik-consume --as monitor --from end s 8>&-
	eventually counter_is consumers 1
	stop "$producer"
	grep 'started after offset 0.*--rewind' producer.err
}

@test "--peek omits the jobs that were finished after a running one" {
	seq 5 | store
	serve --data d
	close_gate
	ready_before mosaik-consume --as g -P 3 s -- sh -c 'grep -qv "[24]" || flock -s gate true' 7>&- 8>&-
	eventually counter_is backlog 2
	run -0 mosaik-consume --peek --to end s
	[ "$output" = $'2\n4' ]
}

@test "--peek follows a stream without storage, and is not the consumer that it waits for" {
	serve
	seq 5 >&8
	background mosaik-consume --peek -j -c 5 s >peeked
	eventually grep -q ' channel ' producer.err
	counter_is records 0
	is <(mosaik-consume -c 5 s) "$(seq 5)"
	exits 0 "$pid"
	is <(marks peeked) "$(seq 5)"
}

@test "a consumer that was waiting first and connects too late reports what it missed" {
	ready mosaik-consume -e --as late s >late 2>consumer.err
	local late=$pid
	kill -STOP "$late"
	serve
	seq 5 >&8
	background mosaik-consume -e s >out
	eventually has_lines 5 out
	kill -CONT "$late"
	eventually counter_is consumers 2
	end_input
	exits 65 "$late"
	grep -q '5 records' consumer.err
}

@test "a full spool names the backlog that a dead consumer left before another one started" {
	small_disk 3m
	serve --data d
	close_gate
	ready_before mosaik-consume s -- sh -c 'touch began; flock -s gate true' 8>&- 7>&-
	first=$pid
	seq 3 >&8
	eventually test -e began
	ready mosaik-consume --from end s >out 8>&-
	eventually counter_is consumers 2
	stop "$first"
	background wide 1 4000 >feed
	eventually grep -e 'gets 3 older records.*--from 0 --to 3' producer.err
	[ "$(mosaik-consume --ack --from 0 --to 3 s)" = "$(seq 3)" ]
	eventually has_lines 4000 out
}
