#!/usr/bin/env bats
# A journal keeps a consumer group's records until they are acknowledged, or an operator removes them.
# shellcheck disable=SC2154  # helper.bash sets pid, and `serve` sets producer
load helper
load delivery

# Fails the records that start with "bad" until the file "repaired" exists.
JOB='read -r job; echo "$job" >>tries; case $job in bad*) [ -e repaired ] || exit 1 ;; esac; echo "$job" >>out'

member() { ready_before mosaik-consume --as g "$@" s -- sh -c "$JOB" 2>>member.err; }
reports() { mosaik-status | tee status.err | grep "$1"; }
has_row() { mosaik-status -j | jq -e "any(.backlogs[]; $1)"; }

# Leaves two failed records in "d".
fail_two() {
	member -e
	run -65 mosaik-produce --data d --retry 1 --min-consumers 1 --linger inf s <<<$'bad1\ngood\nbad2'
	[[ $output == *"record 0 failed 1 time, and is kept for consumer group 'g'"* ]]
	[[ $output == *"error[failed]: 2 records have failed, and are kept in 'd'"* && $output != *'were lost'* ]]
	status_of "$pid"
	is out good
}

@test "failed records survive restarts and a crash untried, until node retry delivers them" {
	fail_two
	run -65 mosaik-produce -q --data d s </dev/null
	[[ $output == *'2 records have failed'* ]]
	serve --data d
	member
	echo next >&8
	eventually grep -q next out
	after_housekeeping
	kill -KILL "$producer"
	serve --data d
	eventually has_row '.group == "g" and .failed == 2 and .lag == 0 and .blocked == 0 and .members == 1'
	reports "^failed: consumer group 'g' .* 2 failed records, which hold space .*'mosaik node retry s g'"
	[ "$(grep -c bad tries)" = 2 ]
	touch repaired
	[ "$(mosaik-node retry s g)" = 'retrying 2 records' ]
	eventually has_lines 4 out
	is out $'good\nnext\nbad1\nbad2'
	end_input
	exits 0 "$producer"
}

@test "a member that has received the end gets the retried records" {
	member
	ready mosaik-produce --data d --keep 1M --retry 1 --linger inf --stats=50ms s <<<$'bad\ngood' 2>producer.err
	eventually has_row '.group == "g" and .failed == 1 and .lag == 0 and .members == 0'
	touch repaired
	mosaik-node retry s
	eventually grep -q bad out
}

@test "--peek lists the failed records, and node dismiss deletes them only with --all" {
	fail_two
	serve --data d
	is <(mosaik-consume --peek --to end s) $'bad1\nbad2'
	run -1 mosaik-node dismiss s g
	[[ $output == *'keeps 2 failed records'*--all* ]]
	has_row '.group == "g" and .failed == 2'
	reports "^failed: .*'mosaik node dismiss s g --all'"
	mosaik-node dismiss s g --all
	end_input
	exits 0 "$producer"
	drain --as g
	[ "$produced" = 0 ]
	is out ''
}

@test "status advises a retry for the failed records of a stopped producer" {
	ready mosaik-bootstrap --data hub >/dev/null 2>hub.err
	fail_two
	eventually reports "^failed: the spool .* 2 failed records, which hold space .* with --follow and run 'mosaik node retry s'"
	run -1 mosaik-node retry s
}

@test "a run with --undelivered dead-letters the records that an earlier one has kept" {
	fail_two
	drain --as g -- --undelivered dead
	[ "$produced" = 0 ]
	is dead $'bad1\nbad2'
	is out ''
}

@test "a member with another filter is refused, and its group keeps the backlog" {
	for storage in --data=d --keep=1M --on-slow=block; do
		serve "$storage"
		printf '%s\n' a1 b1 a2 a3 >&8
		mosaik-consume --as g --prefix a -c 1 s >out
		run -64 mosaik-consume --as g --prefix x s
		[[ $output == *'another filter'* ]]
		run -64 mosaik-consume --as g s
		mosaik-consume --as g --prefix a -c 2 s >>out
		is out $'a1\na2\na3'
		stop "$producer"
		end_input
	done
}

@test "a deleted group can return with another filter" {
	printf '%s\n' a1 b1 | store
	serve --data d
	mosaik-consume --as g --prefix a -c 1 s >out
	mosaik-produce --data d --delete-group g s
	eventually eval '! has_row ".group == \"g\""'
	[ "$(mosaik-consume --as g --prefix b -c 1 s)" = b1 ]
}
