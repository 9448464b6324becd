#!/usr/bin/env bats
# A consumer group that prints to a file. tests/soak/power-cuts checks the same with real file systems.
# tests/run: sanitized
load helper
load sync_gate

produce() { # OPTION...
	seq 3 >app.log
	ready mosaik-produce -q --data data --file app.log "$@" logs
}

member() { # OPTION...
	touch out
	hold_syncs
	with_sync_gate out ready mosaik-consume --as archive "$@" logs >>out 2>member.err
	member=$pid
	eventually cmp app.log out
}

# A further record shows that the member's loop runs during the sync, and has had the chance to acknowledge.
loses_nothing() {
	member
	eventually is_sync_held
	echo 4 >>app.log
	eventually cmp app.log out
	touch syncs.fail
	release_syncs
	status_of "$member"
	[ "$exit_status" = 74 ]
	mosaik-consume --as archive -c 4 -W "$(scaled 20)" logs | cmp - app.log
}

has_no_backlog() { [ -z "$(mosaik-consume --peek --to end logs)" ]; }

@test "a spool keeps the records whose sync has not succeeded" {
	produce
	loses_nothing
}

@test "a retained stream redelivers them too" {
	produce --keep 1M
	loses_nothing
}

@test "a replicated stream redelivers them too" {
	ready mosaik-stream serve logs -q --keep 1d --expect 1 --data replica
	produce --replicated
	loses_nothing
}

@test "--no-sync acknowledges without a sync" {
	produce
	member --no-sync
	eventually has_no_backlog
	release_syncs
}

@test "a rotation waits for the sync of the old file, while the loop runs" {
	produce
	member
	mv out out.1
	touch out
	echo 4 >>app.log
	has_received() { request_stats "$member" && grep -q 'stats.* records=4' member.err; }
	eventually has_received
	[ ! -s out ]
	release_syncs
	eventually grep -x 4 out
	eventually has_no_backlog
	cat out.1 out | cmp - app.log
}

@test "a record is not joined to the torn end of the file" {
	produce
	seq 4 5 >>app.log
	appends() { # BEFORE AFTER OPTION...
		printf %b "$1" >out
		mosaik-consume --as archive -c 1 "${@:3}" logs >>out
		printf %b "$2" | cmp - out
	}
	appends 'hal' 'hal\n1\n'
	appends 'a\n\0\0' 'a\n\0\0\n2\n'
	appends 'whole\n' 'whole\n3\n'
	appends 'hal' 'hal\x004\0' -0
	appends 'raw' 'raw5' -F raw
}
