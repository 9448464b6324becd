#!/usr/bin/env bats
# A file counts as written only while it has its name.
# tests/run: main
# tests/run: sanitized
load helper
load delivery

@test "a consumer does not acknowledge records that it writes to a deleted file" {
	serve --data d
	ready mosaik-consume --as g s >>log 2>archive.err 8>&-
	archive=$pid
	echo first >&8
	eventually grep -qx first log
	rm log
	echo second >&8
	exits 74 "$archive"
	grep -q 'the file was deleted' archive.err
	stop "$producer"
	drain --as g
	is out second
}

@test "a consumer may write to a temporary file that has no name" {
	echo one | store
	exec 5>anonymous
	exec 6<anonymous
	rm anonymous
	serve --data d
	mosaik-consume -c 1 s >&5
	[ "$(cat <&6)" = one ]
}

@test "a restarted consumer does not append to a deleted log" {
	echo one | store
	exec 5>>log
	rm log
	serve --data d
	run -74 sh -c 'mosaik-consume -c 1 s >&5'
	[ "$(mosaik-consume -c 1 s)" = one ]
}

@test "a consumer reopens its output after a rotation, and warns of another rename" {
	serve --data d
	ready mosaik-consume --as g s >>log 2>archive.err 8>&-
	archive=$pid
	arrives() { echo "$1" >&8 && eventually grep -qx "$1" "$2"; }
	arrives 1 log
	mv log log.1
	arrives 2 log
	mv log other
	arrives 3 other
	grep 'was renamed' archive.err
	: >log
	arrives 4 log
	is log.1 1
	mv log log.2
	mkdir log
	echo 5 >&8
	exits 74 "$archive"
	grep "cannot reopen '.*/log'" archive.err
	ready_before mosaik-consume --as g s -- cat >commands.txt 8>&-
	eventually grep -qx 5 commands.txt
	mv commands.txt commands.1.txt
	arrives 6 commands.txt
}

# fail_first: a running producer has dead-lettered the record "first" to letters/failed.
fail_first() {
	mkdir letters
	ready_before mosaik-consume --as g s -- false 2>worker.err
	worker=$pid
	serve --data d --retry 1 --undelivered letters/failed
	echo first >&8
	eventually grep -qx first letters/failed
}

@test "dead letters follow a rotation and a deletion of their file" {
	fail_first
	mv letters/failed rotated
	: >letters/failed
	echo second >&8
	eventually grep -qx second letters/failed
	rm letters/failed
	echo third >&8
	eventually grep -qx third letters/failed
	is rotated first
}

@test "a dead letter stays in the spool if its file cannot be reopened" {
	fail_first
	rm -r letters
	echo second >&8
	exits 74 "$producer"
	grep -q 'cannot reopen letters/failed' producer.err
	kill "$worker" || true
	status_of "$worker"
	drain --as g
	grep -qx second out
}

@test "a producer fails if its segment was replaced, and leaves the old file as it was" {
	ready mosaik-consume --as g s >got 2>archive.err
	serve --data d
	echo first >&8
	eventually grep -qx first got
	segment=$(segments)
	mv "$segment" rotated
	cp rotated "$segment"
	echo second >&8
	exits 74 "$producer"
	grep -q 'error\[storage\]' producer.err
	grep -q '1 record.* lost' producer.err
	cmp rotated "$segment"
}

@test "a producer fails if the file of --tee was deleted" {
	ready mosaik-consume s >got 2>archive.err
	serve --tee >copy
	echo first >&8
	eventually grep -qx first copy
	rm copy
	echo second >&8
	exits 74 "$producer"
	grep -q 'error\[output\]' producer.err
}

@test "a producer fails at its exit if a segment was deleted after the last write" {
	serve --data d --linger 0
	echo first >&8
	eventually counter_is backlog 1
	rm "$(segments)"
	end_input
	exits 74 "$producer"
	grep -q 'missing files .* are lost' producer.err
	grep -q 'error\[storage\]' producer.err
}
