#!/usr/bin/env bats
# Damage to the files that remember losses is itself reported, until it is dismissed.
# tests/run: sanitized
# shellcheck disable=SC2154  # helper.bash sets pid
load helper

daemon() { ready mosaik-bootstrap --name hub --data daemon "$@" >/dev/null 2>>daemon.err && daemon=$pid; }
follower() { touch app.log && ready mosaik-produce --data spool --file app.log "$@" lines 2>producer.err; }
stop() { kill "$1" && status_of "$1"; }
reports() { mosaik-status | tee status.err | grep "$1"; }

@test "each emptied counter file of a spool is reported, also after a crash" {
	local count=0 file
	follower
	for file in lost-records spool-epoch gaps gaps-epoch group-losses created follower enqueued first-run framing; do
		kill -KILL "$pid"
		: >"$(echo spool/*/)$file"
		follower
		grep "/$file' is empty, damaged or unreadable" producer.err
		eventually reports "^lost: the spool .* may have forgotten losses: it found $((++count)) damaged file"
	done
	run -1 reports '^lost: the follower'
	run -1 reports 'has lost'
	mosaik-node dismiss lines
	kill -KILL "$pid"
	follower
	run -1 grep damaged producer.err
	eventually mosaik-status
}

@test "a publisher's count that was changed to zero is still a loss" {
	daemon --serve 'stream lines --keep all --lan'
	printf '%2000s\n' long >input
	ready mosaik-produce --replicated --data spool --max-record 1K --on-long skip --follow lines <input 2>producer.err
	eventually reports '^lost: the spool .* has lost 1 record'
	stop "$pid"
	dd if=/dev/zero of="$(echo spool/*/lost-records)" bs=8 count=1 conv=notrunc status=none
	follower --replicated
	eventually reports '^lost: the spool .* may have forgotten losses'
	mosaik-node dismiss lines
	eventually mosaik-status
}

@test "--enqueue counts a damaged id of its inbox once" {
	mosaik-produce --data spool --enqueue -m 1 lines
	: >"$(echo spool/*/enqueued)"
	run -0 mosaik-produce --data spool --enqueue -m 2 lines
	[[ $output == *"/enqueued' is empty"* ]]
	run -0 mosaik-produce --data spool --enqueue -m 3 lines
	[ -z "$output" ]
	follower
	eventually reports '^lost: the spool .* it found 1 damaged file;'
}

@test "damage that was dismissed while the producer was stopped does not return with the next damage" {
	daemon
	follower
	stop "$pid"
	: >"$(echo spool/*/)framing"
	follower
	eventually reports 'it found 1 damaged file;'
	stop "$pid"
	mosaik-node dismiss lines
	truncate -s 0 "$(echo spool/*/)"{first-run,group-losses}
	follower
	eventually reports 'it found 2 damaged files;'
}

@test "a daemon reports its emptied tables, also after a restart" {
	daemon
	eventually test -s daemon/known-stores.2
	stop "$daemon"
	truncate -s 0 daemon/known-stores{.2,.spools}
	daemon
	eventually test -s daemon/known-stores.2
	stop "$daemon"
	daemon
	reports "^lost: the node hub:.*daemon may have forgotten losses: it found 2 damaged files.* dismiss known-stores "
	mosaik-node dismiss known-stores
	eventually mosaik-status
}

@test "the stored sample of counters with checksums" {
	use_sample_network stored
	tar -xzf "$BATS_TEST_DIRNAME/../stores/counters-1.tar.gz" --no-same-owner
	daemon
	reports '^lost: the spool web1:.* has lost 2 records'
	run -1 reports 'the node'
	ready mosaik-produce --name moved --data spool --follow lines </dev/null 2>producer.err
	eventually reports '^lost: the spool moved:.* has lost 2 records'
	reports '^lost: the spool moved:.* it found 1 damaged file;'
	run -1 grep damaged producer.err
}
