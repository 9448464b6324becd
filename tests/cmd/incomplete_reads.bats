#!/usr/bin/env bats
# mosaik-consume: status 0 and 1 mean that nothing was left out, and a record is deleted only after it was processed.
# shellcheck disable=SC2016,SC2154 # commands are quoted for sh -c; the helpers set pid, stderr and exit_status
# tests/run: main
load helper
load delivery

# spool COUNT [OPTION...]: a running producer that has stored the records 1 to COUNT.
spool() {
	seq "$1" | mosaik-produce --data d --enqueue s
	ready mosaik-produce --data d --follow "${@:2}" s </dev/null 2>producer.err
	eventually sh -c "mosaik-consume --last 1 s | grep -x $1"
}
# archive DIRECTORY RECORD [OPTION...]: a running producer that retains one record.
archive() {
	mosaik-produce --data "$1" --enqueue -m "$2" s
	ready mosaik-produce --data "$1" --keep all --follow "${@:3}" s </dev/null 2>"$1.err"
}
waiting() { [ "$(mosaik-consume --ack --to end s | xargs)" = "$1" ]; }
both_are_read() { [ "$(mosaik-consume --from begin --to end --min-producers 2 s | sort | xargs)" = 'a b' ]; }

@test "a failed command stops a plain consumer, and its record stays for the next one" {
	spool 4
	run -65 mosaik-consume s -- sh -c 'read -r n; echo "$n" >>started; [ "$n" != 2 ]'
	[[ $output == *'error[command]'*'--as GROUP'*'|| true'* ]]
	is started $'1\n2'
	mosaik-consume -j -c 3 s >out
	[ "$(marks out | xargs)" = '2 again 3 4' ]
}

@test "a failed command keeps its record although later parallel commands succeed" {
	spool 4
	run -65 mosaik-consume -P 4 -c 4 --arg s -- test 2 -ne
	waiting '2 3 4'
}

@test "a failure of the last command keeps the end of the stream unacknowledged" {
	seq 2 | store
	background mosaik-produce --data d --linger inf s </dev/null 2>producer.err
	run -65 mosaik-consume -e --arg s -- test 2 -ne
	[ "$(mosaik-consume -e s)" = 2 ]
	exits 0 "$pid"
}

@test "a timeout, a persistent command's error and an impossible argument keep the record too" {
	printf 'a\0b\n1\n' | mosaik-produce -F lines --data d --enqueue s
	spool 1
	run -65 mosaik-consume --job-timeout 50ms s -- tail -f /dev/null
	run -65 mosaik-consume --persistent s -- sh -c 'while read -r _ id _; do echo "err $id"; done'
	run -65 mosaik-consume --arg s -- true
	[ "$(mosaik-consume -j -c 1 s | jq .seq)" = 0 ]
}

@test "a record above the default size limit stays, unless --max-record skips it" {
	{ echo first && head -c 17M /dev/zero | tr '\0' x && printf '\nlast\n'; } >input
	mosaik-produce --data d --enqueue --max-record 20M s <input
	ready mosaik-produce --data d --follow --max-record 20M s </dev/null 2>producer.err
	run -65 --separate-stderr mosaik-consume s
	[[ $output == first && $stderr == *'--max-record 1G'* ]]
	run -65 --separate-stderr mosaik-consume --peek --max-record 16M --from 1 -c 1 s
	[ "$output" = last ]
	mosaik-consume --max-record 1G -c 2 s | cmp - <(tail -n 2 input)
}

@test "missed records give status 65 with -c, --idle and --for" {
	ready mosaik-stream serve s --keep all --expect 1 --lan --data replica 2>replica.err
	seq 4 | mosaik-produce --replicated -w "$(scaled 60)" s
	mosaik-stream trim s 2
	for limit in '-c 2' '--idle 1' "--for $(scaled 3)"; do
		# shellcheck disable=SC2086 # an option and its value
		run -65 --separate-stderr mosaik-consume --from 0 $limit s
		[[ $output == 3?4 && $stderr == *'error[missed]'*'2 records'* ]]
	done
	run -65 --separate-stderr mosaik-consume --from 0 --strict s
	[ -z "$output" ]
	mosaik-stream trim s end
	run -65 mosaik-consume --from 0 --idle 1 s
	run -1 mosaik-consume --from 4 --idle 1 s
}

@test "a start past the end, or after the limit, is no empty success" {
	archive d a
	run -0 mosaik-consume --from begin --to end s
	run -0 mosaik-consume --from 1 --to end s
	run -65 mosaik-consume --from 2 --to end s
	run -64 mosaik-consume --from -1h --to -2h s
}

@test "a missing stream among several gives status 69" {
	archive d a
	for limit in '--to end -w 2' '--idle 1' "--for $(scaled 3)"; do
		# shellcheck disable=SC2086 # options and their values
		run -69 --separate-stderr mosaik-consume --from begin $limit s typo
		[[ $output == a && $stderr == *'error[no-producer]'*"'typo'"* ]]
	done
	background mosaik-produce --linger inf -m b ends
	run -69 --separate-stderr mosaik-consume -e ends typo
	[[ $output == b && $stderr == *'error[no-producer]'*"'typo'"* ]]
}

@test "--last and --to end by themselves without a producer, unless -w is inf" {
	background mosaik-consume -w inf --from begin --to end s >out 2>patient.err
	local patient_reader=$pid
	background mosaik-consume --to end s 2>range.err
	run -69 mosaik-consume --last 1 s
	exits 69 "$pid"
	archive d a
	exits 0 "$patient_reader"
	is out a
}

@test "--to fails if a listed producer does not answer, and reads it if it returns in time" {
	archive first a -t first
	archive second b
	local frozen=$pid
	eventually both_are_read
	kill -STOP "$frozen"
	run -69 --separate-stderr mosaik-consume -w "$(scaled 3)" --from begin --to end s
	[[ $output == a && $stderr == *'output is incomplete'*--producer* ]]
	[ "$(mosaik-consume --producer-tag first --from begin --to end s)" = a ]
	background mosaik-consume -w 1h --from begin --to end s >out
	eventually grep -qx a out
	kill -CONT "$frozen"
	exits 0 "$pid"
	is out $'a\nb'
}

@test "--to fails if a listed producer refuses the consumer, or --min-producers are not found" {
	archive first a
	run -69 mosaik-consume -w "$(scaled 2)" --from begin --to end --min-producers 2 s
	[[ $output == *'1 of 2 producers'* ]]
	archive second b --accept-tag trusted
	eventually mosaik-consume -t trusted --from begin --to end --min-producers 2 s
	run -69 mosaik-consume -w "$(scaled 2)" --from begin --to end s
}

@test "--idle fails if the producer has died after some records" {
	spool 1
	run -69 mosaik-consume --idle "$(scaled 2)" s -- sh -c "cat >/dev/null; kill -KILL $pid"
	[[ $output == *'unread records'* ]]
}

@test "a range or a filter is refused on a spool, and has no effect on it" {
	spool 3
	for selection in '--to end' '--from -1h --to -0s' '--from 1 --to 2' '--prefix 9' '--where n=1'; do
		# shellcheck disable=SC2086 # options and their values
		run -64 --separate-stderr mosaik-consume $selection s
		[[ -z $output && $stderr == *--peek*--ack* ]]
	done
	run -64 mosaik-consume --to end s -- touch ran
	[ ! -e ran ]
	[ "$(mosaik-consume --peek --to end s | xargs)" = '1 2 3' ]
	waiting '1 2 3'
	waiting ''
}

@test "records that the reader of a pipe never reads stay in the spool" {
	spool 3
	mkfifo pipe
	for options in '-c 3' '--ack --to end'; do
		exec 8<>pipe
		# shellcheck disable=SC2086 # several words
		background mosaik-consume $options s >pipe 8>&-
		eventually read -r -t 0 -u 8
		exec 8>&-
		status_of "$pid"
		[ "$exit_status" = 141 ]
	done
	waiting '1 2 3'
}

@test "records that the reader of a socket never reads stay in the spool" {
	spool 3
	# Prints the status of a consumer on a socket pair, whose reader exits, or sends SIGTERM, when the first byte has arrived.
	behind_socket() {
		python3 - "$@" <<-'END'
			import socket, subprocess, sys
			ours, theirs = socket.socketpair()
			child = subprocess.Popen(['mosaik-consume', *sys.argv[2:], 's'], stdout=theirs)
			theirs.close()
			ours.recv(1, socket.MSG_PEEK)
			ours.close() if sys.argv[1] == 'exits' else child.terminate()
			print(child.wait())
		END
	}
	[ "$(behind_socket exits -c 3)" = -13 ]
	[ "$(behind_socket exits --ack --to end)" = -13 ]
	[ "$(behind_socket signals --ack)" = -15 ]
	waiting '1 2 3'
}

@test "a producer that is stopped before the end of its input does not end the stream" {
	mkfifo input
	exec 8<>input
	background mosaik-produce s <input 8>&- 2>producer.err
	producer=$pid
	background mosaik-consume -e s >out 2>consumer.err 8>&-
	seq 3 >&8
	eventually grep -x 3 out
	kill "$producer"
	status_of "$pid"
	[ "$exit_status" = 74 ]
}

@test "neither does one whose pipe is closed together with the signal" {
	mkfifo input
	exec 8<>input
	background mosaik-produce s <input 8>&- 2>producer.err
	producer=$pid
	background mosaik-consume -e s >out 2>consumer.err 8>&-
	seq 3 >&8
	eventually grep -x 3 out
	kill -STOP "$producer"
	exec 8>&-
	kill "$producer"
	kill -CONT "$producer"
	status_of "$pid"
	[ "$exit_status" = 74 ]
}

@test "neither does one that follows a file, even if it has read every complete line" {
	printf '1\nincomplete' >app.log
	background mosaik-produce --data spool --file app.log s 2>producer.err
	producer=$pid
	background mosaik-consume -e s >out 2>consumer.err
	eventually grep -x 1 out
	kill "$producer"
	status_of "$pid"
	[ "$exit_status" = 74 ]
}

@test "neither does a collector" {
	background mosaik-produce --data source --follow -m record logs 2>source.err
	background mosaik-produce --data collected --keep 1G --collect logs all 2>collector.err
	collector=$pid
	background mosaik-consume --from begin -e all >out 2>consumer.err
	eventually grep record out
	kill "$collector"
	status_of "$pid"
	[ "$exit_status" = 74 ]
}
