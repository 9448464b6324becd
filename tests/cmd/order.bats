#!/usr/bin/env bats
# Ordered consumer groups, and the options that members share with the workers of a queue.
# tests/run: sanitized
# shellcheck disable=SC2154,SC2016  # helper.bash sets pid and exit_status, and bats sets stderr; workers expand their own scripts
load helper

prints() { [ "$("${@:2}" | xargs)" = "$1" ]; } # WORDS COMMAND...
consume() { mosaik-consume -W "$(scaled 90)" --as db events "$@"; }
stream() { mosaik-stream "$1" events -w "$(scaled 60)" -W "$(scaled 60)" "${@:2}"; }
events() { printf '{"k":"%s"}\n' "$@"; } # KEY...

serve() { # own|replicated
	if [ "$1" = own ]; then
		ready mosaik-produce --data d --keep 1G --follow events </dev/null 2>>server.err
	else
		background mosaik-stream serve events --keep all --expect 1 --keep-vote --lan --data d 2>>server.err
		eventually stream info
	fi
	server=$pid
}

has_imported() { [ -z "$(find d -path '*/inbox*/*' -type f)" ]; }

publish() { # own|replicated
	if [ "$1" = own ]; then
		mosaik-produce --data d --enqueue events
		[ -z "${server:-}" ] || eventually has_imported
	else
		mosaik-produce --replicated -w "$(scaled 60)" events
	fi
}

# Applies offsets to the file `applied`, except those that have a file bad.OFFSET.
apply() {
	consume --order-by k --attempts 1 --idle "$(scaled 2)" -- \
		sh -c '[ ! -e bad.$MOSAIK_SEQUENCE ] && echo $MOSAIK_SEQUENCE >>applied'
}

# The caller defines `remedy VERB [OPTION]`.
blocks_one_key() { # own|replicated
	serve "$1"
	events a b a c b c | publish "$1"
	mosaik-consume --peek --from begin -c 6 -W "$(scaled 60)" events # --enqueue returns before the import
	touch bad.0 bad.3
	run -65 apply
	[[ $output == *"error[blocked]: failed records block 2 keys"* ]]
	prints "1 4" cat applied
	kill "$server" && status_of "$server"
	serve "$1"
	run -65 apply
	prints "1 4" cat applied
	run -1 mosaik-status
	[[ $output == *block* ]]
	rm bad.0
	remedy retry
	run -65 apply
	prints "1 4 0 2" cat applied
	remedy dismiss --all
	apply
	prints "1 4 0 2 5" cat applied
	for other in "" --ordered --order-by=x; do
		# shellcheck disable=SC2086  # the first case has no option
		run -64 consume $other -- true
		[[ $output == *"another filter or order"* ]]
	done
}

@test "a failed record of a replicated stream blocks only its key, through a restart, until retry or dismiss" {
	remedy() { stream "$1" db "${@:2}"; }
	blocks_one_key replicated
	prints "0 key k 1" stream groups -o blocked,order,field,attempts
}

@test "the same holds for a producer's own stream" {
	remedy() { mosaik-node "$1" events "${@:2}"; }
	blocks_one_key own
}

@test "the stored samples keep their order and their blocked key" {
	use_sample_network ordered
	tar -xzf "$BATS_TEST_DIRNAME/../stores/ordered-1.tar.gz" --no-same-owner
	for kind in own replicated; do
		rm -rf d && mv $kind d
		serve $kind
		run -65 apply
		[[ $output == *"block 1 key "* ]]
		[ ! -e applied ]
		kill "$server" && status_of "$server"
	done
}

@test "a group that loses a blocking record pauses until the loss is dismissed" {
	serve replicated
	events a a | publish replicated
	touch bad.0
	run -65 apply
	stream trim 1
	run -65 apply
	[[ $output == *"is paused"* ]]
	[ ! -e applied ]
	stream dismiss db
	apply
	prints 1 cat applied
}

@test "the key of a frozen member moves only after its command is dead, and --idle waits for it" {
	serve replicated
	events a a | publish replicated
	background mosaik-consume --as db --ordered events -- sh -c 'trap "" TERM; echo $$ >first; exec tail -f /dev/null' 2>a.err
	eventually test -s first
	kill -STOP "$pid"
	consume --ordered --idle "$(scaled 2)" -- sh -c 'kill -0 "$(cat first)" 2>&- && echo overlap; echo $MOSAIK_SEQUENCE' >applied
	prints "0 1" cat applied
}

@test "a slot keeps its guardian, until a command leaves a process or the guardian dies" {
	serve replicated
	events a b c d e f | publish replicated
	mkfifo left never
	background consume --order-by k -c 7 -- sh -c '
		echo "$MOSAIK_SEQUENCE $(cat)"
		echo $PPID >>guardians
		[ "$MOSAIK_SEQUENCE" = 2 ] || exit 0
		setsid sh -c "echo \$\$ >left; exec cat <>never" >/dev/null 2>&1 &
		cat left >escaped' >out
	member=$pid
	is_drained() { prints 0 stream groups db -o backlog; }
	eventually is_drained
	kill "$(<escaped)"
	prints "3 3" sh -c 'uniq -c guardians | cut -c 1-7'
	kill -KILL "$(tail -n 1 guardians)"
	events g | publish replicated
	status_of "$member"
	[ "$exit_status" = 0 ]
	[ "$(<out)" = "$(events a b c d e f g | nl -v 0 -w 1 -s ' ')" ]
	run ! kill -0 "$(tail -n 1 guardians)"
}

@test "a frozen producer costs the running record no attempt" {
	serve own
	events a | publish own
	background mosaik-consume --as db events --ordered --attempts 1 -c 2 \
		-- sh -c 'echo run >>runs; [ "$MOSAIK_AGAIN" ] || exec tail -f /dev/null' 2>a.err
	eventually test -s runs
	kill -STOP "$server"
	eventually grep "lease was not renewed" a.err
	run -69 mosaik-consume --peek -w 4 events
	kill -CONT "$server"
	status_of "$pid"
	prints "run run" cat runs
}

@test "--idle does not report success when the producer of an ordered group dies with a backlog" {
	serve own
	events a a | publish own
	run -69 consume --ordered --idle "$(scaled 3)" -- sh -c "kill -KILL $server"
}

@test "neither does --idle together with a later --for" {
	serve own
	events a a | publish own
	run -69 consume --ordered --idle "$(scaled 3)" --for 1h -- sh -c "kill -KILL $server"
}

@test "nor does --idle of a group without an order" {
	serve own
	events a a | publish own
	run -69 consume --idle "$(scaled 3)" -- sh -c "kill -KILL $server"
}

@test "a command that fails because stdout has no reader stops the member, and costs no attempt" {
	serve replicated
	seq 3 | publish replicated
	consume --attempts 1 -- yes | true
	[ "${PIPESTATUS[0]}" = 141 ]
	consume -c 3 -- cat >applied
	prints "1 2 3" sort applied
}

@test "the time that a member stands by does not count for --idle" {
	serve own
	events a | publish own
	mkfifo gate
	background mosaik-consume --as db --ordered -c 1 events -- sh -c 'touch started; read -r go <gate'
	eventually test -e started
	background mosaik-consume --as db --ordered -c 1 --idle "$(scaled 10)" events -- true 2>standby.err
	run -69 mosaik-consume --idle "$(scaled 11)" other
	echo go >gate
	run -69 mosaik-consume --idle 2 other # the member learns within a second that the group is drained
	events b | publish own
	status_of "$pid"
	[ "$exit_status" = 0 ]
}

@test "a group that is deleted and created again waits for the commands of the deleted one" {
	serve own
	events a | publish own
	background mosaik-consume --as db --ordered events -- sh -c 'echo $$ >first; exec tail -f /dev/null' 2>a.err
	eventually test -s first
	kill -STOP "$pid"
	run -0 mosaik-produce --data d --delete-group db events
	[[ $output == *"1 unfinished"* ]]
	consume --ordered --from 0 -c 1 -- sh -c 'kill -0 "$(cat first)" 2>&- && echo overlap; echo $MOSAIK_SEQUENCE' >applied
	prints 0 cat applied
}

@test "a persistent command is restarted after a crash, and its key keeps the order" {
	serve replicated
	events a a a | publish replicated
	consume --order-by k -P 2 --persistent --idle "$(scaled 2)" -- sh -c 'while read -r verb id again data; do
		[ $id != 1 ] || [ $again = 1 ] || exit 3
		echo "$verb $id $again $data" >>applied; echo "ok $id"; done'
	[ "$(cat applied)" = "$(printf 'job %s {"k":"a"}\n' '0 0' '1 1' '2 0')" ]
}

@test "--arg passes a record unchanged, and fails one with a NUL byte" {
	serve replicated
	printf "it's a.png\nx\0y\n" | publish replicated
	run --separate-stderr -65 consume --arg --attempts 1 --strict -- printf '<%s>'
	[ "$output" = "<it's a.png>" ]
	eventually prints "1 1 65" stream failed -o offset,attempts,status
	run -0 stream delete-group db
	[[ $output == *"had 0 lost, 1 failed"* ]]
}

@test "a command that does not exist costs no attempt, however it is run" {
	serve replicated
	events a | publish replicated
	run -127 consume --ordered --attempts 1 -- ./missing
	run -127 consume --ordered --persistent -- ./missing
	[ "$(consume --ordered -c 1 -- cat)" = '{"k":"a"}' ]
}

@test "without an order, a sole member resumes at the record on which it stopped or crashed" {
	serve replicated
	seq 3 | publish replicated
	run -65 consume --strict -- false
	run -137 consume -- sh -c 'read -r n; [ $n != 2 ] || exec kill -KILL $PPID; echo $n >>applied'
	consume -c 2 -- sh -c 'cat >>applied'
	prints "1 2 3" cat applied
}

@test "a broken member warns, and leaves its failed records to a healthy one" {
	serve replicated
	seq 6 | publish replicated
	mkfifo gate
	background mosaik-consume --as db --attempts 3 events -- sh -c 'cat >>applied; [ $MOSAIK_SEQUENCE != 0 ] || read -r go <gate'
	eventually test -s applied
	background mosaik-consume --as db -P 3 events -- sh -c 'cat >>tried; false' 2>broken.err
	eventually grep -x 6 tried
	grep "slows down" broken.err
	echo go >gate
	eventually prints "1 2 3 4 5 6" sort applied
	prints "2 3 4 5 6" sort tried
}

@test "--for and --idle do not report an empty stream while a source is frozen" {
	serve own
	mkfifo input
	ready mosaik-produce events <>input 2>second.err
	background mosaik-consume -v --for "$(scaled 6)" events 2>consumer.err
	eventually prints 2 grep -c source-started consumer.err
	kill -STOP "$server"
	run -69 mosaik-consume --idle 2 events
	status_of "$pid"
	[ "$exit_status" = 69 ]
}

@test "--idle exits with 75 if the producer withholds records" {
	events a | publish own
	ready mosaik-produce --data d --follow --min-consumers 2 events </dev/null 2>server.err
	run -75 consume --idle "$(scaled 3)"
	[[ $output == *"error[busy]"* ]]
}

@test "--idle exits with 75 while a record is in a backoff, or its group is paused" {
	serve replicated
	events a | publish replicated
	run -75 consume --ordered --backoff 1h --idle 200ms -- false
	[[ $output == *"error[busy]"*"retry"* ]]
	stream pause db
	run -75 consume --ordered --idle 200ms -- true
	[[ $output == *"error[busy]"*"resume"* ]]
}

@test "a member warns of a record without the key" {
	serve replicated
	events a | publish replicated
	run -0 consume --order-by key -c 1 -- true
	[[ $output == *"no value for 'key'"* ]]
}

@test "options that cannot work together are refused with the reason" {
	while IFS='|' read -r options reason; do
		# shellcheck disable=SC2086  # several words
		run -64 mosaik-consume events $options
		[[ $output == *"$reason"* ]]
	done <<-END
		--ordered -- cat|without --as
		--attempts 2 -- cat|without --as
		--as g --order-by k|without a command
		--as g --ordered -P 2 -- cat|-P must be 1 with --ordered
		--as g --ordered --reply -- cat|would block
		--persistent --arg -- cat|--arg does not apply with --persistent
		--persistent --reply -- cat|a reply of its own
		--arg -F raw -- cat|only framing
	END
}

@test "the check of the leader does not start --idle again" {
	serve replicated
	run -1 mosaik-consume --as db --ordered --idle "$(scaled 10)" -W "$(scaled 20)" events -- true
}
