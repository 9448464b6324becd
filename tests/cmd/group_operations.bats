#!/usr/bin/env bats
# pause, resume, edit --as, retry, dismiss and rewind on a running consumer group of a replicated stream.
# tests/run: sanitized
# shellcheck disable=SC2154,SC2016  # helper.bash sets pid, and bats sets stderr; members expand their own scripts
load helper

replica() { # N [OPTION...]
	[ -e "key$1" ] || mosaik-key gen "key$1" >/dev/null
	background mosaik-stream serve orders --keep all --lan -i "key$1" --data "d$1" "${@:2}" 2>>"replica$1.err"
	replicas[$1]=$pid
}

prints() { [ "$("${@:2}" | xargs)" = "$1" ]; } # WORDS COMMAND...
publish() { printf '%s\n' "$@" | mosaik-produce --replicated -w "$(scaled 60)" orders; }
stream() { mosaik-stream "$1" orders -w "$(scaled 60)" -W "$(scaled 60)" "${@:2}"; }
group_has() { prints "$2" stream groups g -o "$1"; } # COLUMNS VALUES
notes() { mosaik-status -j >status.json && jq -r '.notes[].note' status.json; }

# Each command appends its record to `ran`, waits for the lock on `gate`, and fails if the file bad-RECORD exists.
member() { # OPTION...
	background mosaik-consume --as g orders -v --arg "$@" -- \
		sh -c 'echo "$1" >>ran && flock gate true && [ ! -e "bad-$1" ]' sh 2>>member.err 8>&-
}

fail_records() { # COUNT OPTION...
	replica 1 --expect 1
	touch bad-a bad-b bad-c
	member --attempts 1 "${@:2}"
	publish a b c
	eventually group_has failed "$1"
}

@test "retry, dismiss and edit neither disconnect a member nor repeat a record" {
	fail_records 3 -P 2
	exec 8>gate && flock 8
	publish d
	eventually grep -qx d ran
	cp member.err before.err
	rm bad-a
	stream retry g 0
	eventually prints 2 grep -cx a ran
	[ "$(stream dismiss g 1)" = 'dismissed 0 lost and 1 failed records' ]
	stream edit --as g --attempts 7 --backoff 2s..1h
	group_has failed,attempts,backoff,members '1 7 2s..1h 1'
	run -1 stream retry g 1
	flock -u 8
	eventually group_has backlog 0
	prints 'a a b c d' sort ran
	diff before.err member.err
	prints 2 stream failed g -o offset
}

@test "a member sets the attempts at its start, but not when it reconnects" {
	fail_records 3
	stream edit --as g --attempts 7
	kill -KILL "${replicas[1]}"
	replica 1
	publish d
	eventually grep -qx d ran
	group_has attempts 7
	member --attempts 9
	eventually group_has attempts 9
}

@test "a retried record keeps its place in an ordered group, and rewind keeps earlier failures" {
	fail_records 1 --ordered
	rm bad-a
	stream retry g
	eventually prints 1 stream failed g -o offset
	stream rewind g end 2>rewind.err
	grep -q 'skips 1 unfinished' rewind.err
	prints 1 stream failed g -o offset
	publish d
	stream dismiss g --all
	eventually prints 'a a b d' cat ran
	rm bad-*
	stream rewind g 2
	eventually prints 'a a b d c d' cat ran
}

@test "dismiss alone clears the count of lost records, and keeps the failed ones" {
	fail_records 3
	stream trim 1
	eventually group_has lost,failed '1 2'
	run -0 stream dismiss g
	[[ $output == *'keeps 2 failed records'*'dismissed 1 lost and 0 failed records' ]]
	run -1 stream dismiss g
	group_has lost,failed '0 2'
	stream trim 2
	[ "$(stream dismiss g --all)" = 'dismissed 1 lost and 1 failed records' ]
}

@test "retry --now ends an hour's wait, and keeps the count of attempts" {
	replica 1 --expect 1 --attempts 2 --backoff 1h
	touch bad-a bad-b
	member
	publish a b
	eventually group_has delayed,failed '2 0'
	stream failed g --delayed -j | jq -es 'map(.offset) == [0, 1] and all(.attempts == 1 and .ready_at / 1000 > now + 1800)'
	run -1 stream retry g
	stream retry g --now 1
	eventually prints '1 2' stream failed g -o offset,attempts
	rm bad-a
	stream retry g --now
	eventually group_has delayed,backlog '0 0'
	run -1 stream retry g --now
	stream retry g --now --all
	stream dismiss g --all
	run -64 stream retry g --all 1
	prints 'a b b a' cat ran
}

@test "pause -w returns when nothing runs, and status and the metrics show the hold" {
	replica 1 --expect 1
	exec 8>gate && flock 8
	member
	publish a b
	eventually grep -qx a ran
	run -124 --separate-stderr mosaik-stream pause orders g -w 1 -W "$(scaled 60)"
	[[ $stderr == *'is on hold, but 1 of its records still run'* ]]
	background stream pause g 8>&-
	flock -u 8
	status_of "$pid"
	[ "$exit_status" -eq 0 ]
	group_has on_hold,backlog,members 'yes 1 1'
	notes | grep -x on-hold
	mosaik-catalog metrics "$(mosaik-key pub key1)" >exported
	grep -x 'mosaik_backlog_on_hold{.*group="g"} 1' exported
	grep -x 'mosaik_backlog_finished_records_total{.*group="g"} 1' exported
	prints a cat ran
	stream resume g
	stream resume g
	eventually prints 'a b' cat ran
}

@test "pause -w waits for a command from before a rewind" {
	replica 1 --expect 1
	exec 8>gate && flock 8
	member
	publish a
	eventually grep -qx a ran
	mosaik-stream pause orders g -W "$(scaled 60)"
	stream rewind g end
	run -124 mosaik-stream pause orders g -w 2 -W "$(scaled 60)"
	flock -u 8
	stream pause g
}

@test "pause -w does not succeed while a lost member may run a command" {
	replica 1 --expect 1
	exec 8>gate && flock 8
	member --name web7
	frozen=$pid
	publish a
	eventually grep -qx a ran
	kill -STOP "$frozen"
	kill -KILL "${replicas[1]}"
	replica 1 8>&-
	stream edit --as g --attempts 8 # only a running leader answers this
	run -124 --separate-stderr mosaik-stream pause orders g -w 1 -W "$(scaled 60)"
	[[ $stderr == *'lost the link to 1 member '*web7*--assume-dead* ]]
	kill -KILL "$frozen"
	flock -u 8
	stream pause g --assume-dead
}

@test "pause -w names the host of a running member, and does not wait for it once its process has ended" {
	replica 1 --expect 1
	exec 8>gate && flock 8
	member --name web7
	publish a
	eventually grep -qx a ran
	run -124 mosaik-stream pause orders g -w 1 -W "$(scaled 60)"
	[[ $output == *web7* ]]
	notes | grep -x on-hold
	grep -q 'commands may run on web7' status.json
	kill -KILL "$pid"
	flock -u 8
	stream pause g
}

@test "pause -w waits for a frozen member, but not for one that exited during a change of leader" {
	for n in 1 2 3; do replica $n --expect 3 --name "r$n"; done
	exec 8>gate && flock 8
	member --name web7
	frozen=$pid
	publish a
	eventually grep -qx a ran
	member --name web8
	publish b
	eventually grep -qx b ran
	leader=$(stream members -j | jq -r 'select(.role == "leader").host[1:]')
	kill -STOP "$frozen" "${replicas[leader]}"
	kill -TERM "$pid"
	wait "$pid" || [ $? = 143 ]
	kill -KILL "${replicas[leader]}"
	one_is_lost() { mosaik-stream pause orders g -w 1 -W "$(scaled 60)" 2>&1 | grep 'link to 1 member .*check web7;'; }
	eventually one_is_lost
	flock -u 8
	kill -CONT "$frozen"
	stream pause g
}

@test "a pause returns prefetched records and an incomplete batch" {
	replica 1 --expect 1
	exec 8>gate && flock 8
	publish a b c
	member --prefetch 4
	background mosaik-consume --as loader orders --batch 4 --batch-wait 1h -- sh -c 'cat >>loaded' 8>&-
	eventually grep -qx a ran
	eventually prints 1 stream groups loader -o members
	stream pause loader
	one_runs() { mosaik-stream pause orders g -w 0.5 -W "$(scaled 60)" 2>&1 | grep 'but 1 of its records'; }
	eventually one_runs
	flock -u 8
	stream pause g
	prints a cat ran
	[ ! -e loaded ]
	publish d
	for group in g loader; do stream resume $group; done
	eventually prints 'a b c d' sort ran
	eventually prints 'a b c d' sort loaded
}

@test "none returns a group to the stream's policy, and no edit makes a member warn" {
	replica 1 --expect 1 --attempts 1
	member --attempts 2 --backoff 1s
	eventually group_has attempts,backoff '2 1s'
	stream edit --as g --attempts none
	stream groups g -j | jq -e '.attempts == null and .backoff == "1s"'
	stream edit --as g --backoff none
	stream rewind g begin # the member connects again
	touch bad-a
	publish a
	eventually group_has failed 1
	prints a cat ran
	stream groups g -j | jq -e '.attempts == null and .backoff == null'
	run -1 grep ignored member.err
}

@test "a hold and a policy survive the loss of the leader and a restart of all replicas" {
	for n in 1 2 3; do replica $n --expect 3; done
	eventually prints '3 3' stream status -o voters,voters_up
	member
	publish a
	eventually group_has offset 1
	stream pause g
	stream edit --as g --attempts 9
	publish b
	for n in 1 2 3; do [ "$(mosaik-key pub "key$n")" != "$(stream status -o leader)" ] || break; done
	kill -KILL "${replicas[n]}"
	stream edit --as g --backoff 5s
	unset 'replicas[n]'
	for n in "${replicas[@]}"; do kill -KILL "$n"; done
	for n in 1 2 3; do replica $n; done
	stream edit --as g --attempts 8 # only a running leader answers this
	eventually group_has on_hold,attempts,backoff,members 'yes 8 5s 1'
	stream pause g
	prints a cat ran
	stream resume g
	eventually prints 'a b' cat ran
}

@test "many operations at once each take effect once" {
	replica 1 --expect 1
	background mosaik-consume --as g orders --attempts 1 --persistent -P 4 -q -- \
		sh -c 'while read -r _ id _; do echo fail "$id"; done'
	publish 0 1 2 3
	eventually group_has failed 4
	for n in {0..3}{,,,,}; do stream dismiss g "$n" >>dismissed 3>&- & clients+=($!); done
	for n in "${clients[@]}"; do wait "$n" || [ $? -eq 1 ]; done
	prints 4 grep -c 'and 1 failed' dismissed
}

@test "operations refuse an unknown group, and settings that a group lacks" {
	replica 1 --expect 1
	for verb in pause resume 'retry --now'; do
		# shellcheck disable=SC2086
		run -65 --separate-stderr mosaik-stream $verb orders nobody -w "$(scaled 60)"
		[[ $stderr == *'error[no-group]'* ]]
	done
	run -64 stream edit --as g
	run -64 stream edit --as g --attempts 3 --keep 1d
	run -64 stream edit --as g --backoff 1h..1s
}
