#!/usr/bin/env bats
# Records from stdin to stdout: the main job.
# tests/run: sanitized
load helper

@test "the first three commands: no flag, no file" {
	unset MOSAIK_BIND
	background mosaik-consume -n "$MOSAIK_NETWORK" hello >out
	consumer=$pid
	echo "hi there" | env MOSAIK_NETWORK= mosaik-produce -n "$MOSAIK_NETWORK" hello
	eventually grep -qx "hi there" out
	kill -INT "$consumer"
	status_of "$consumer"
	[ "$exit_status" = 130 ]
}

@test "one message goes over the connection that its producer has made, and the goodbye too" {
	MOSAIK_LOG=debug ready mosaik-consume hello >out 2>log
	mosaik-produce -m one hello
	[ "$(cat out)" = one ]
	eventually grep -q "catalog: left" log
	grep -q "net: shared .*streams" log
	run -1 grep "net: proven .*streams" log
}

@test "a producer that starts first waits for its consumer" {
	background mosaik-produce hello <<<"one record"
	producer=$pid
	run -0 mosaik-consume -e hello
	[ "$output" = "one record" ]
	status_of "$producer"
	[ "$exit_status" = 0 ]
}

@test "-m sends one record, newlines and all" {
	background mosaik-consume -F u32 -e s >out
	consumer=$pid
	mosaik-produce -m $'two\nlines' s
	status_of "$consumer"
	[ "$exit_status" = 0 ]
	[ "$(od -An -tx1 out | tr -d ' \n')" = "0000000974776f0a6c696e6573" ]
}

@test "tar through a raw stream: identical bytes" {
	mkdir tree
	head -c 3000000 /dev/urandom >tree/random
	seq 100000 >tree/numbers
	tar -c tree >sent.tar
	background mosaik-consume -F raw -e x >received.tar
	consumer=$pid
	mosaik-produce -F raw x <sent.tar
	status_of "$consumer"
	[ "$exit_status" = 0 ]
	cmp sent.tar received.tar
	tar -t <received.tar | grep -qx tree/numbers
}

# law KIND: what goes in comes out, through the network.
law() {
	background mosaik-consume -F "$1" --max-record 32M -e "law-$1" >"out.$1"
	consumer=$pid
	mosaik-produce -F "$1" --max-record 32M "law-$1" <"in.$1"
	status_of "$consumer"
	[ "$exit_status" = 0 ]
	cmp "in.$1" "out.$1"
}

@test "every framing gives back what it was given: random, empty and 1 MiB records" {
	head -c 1048576 /dev/urandom >mega
	head -c 70000 /dev/urandom | tr '\000' x >nonul
	{ printf 'first\n\n\n'; tr '\n' x <mega; printf '\n'; tr '\n' x <nonul | fold -b -w 700; printf '\nlast\n'; } >in.lines
	{ printf 'first\0\0\0'; tr '\000' x <mega; printf '\0last\0'; } >in.null
	{ printf '\0\0\0\0'; printf '\0\020\0\0'; cat mega; printf '\0\0\0\0\0\0\0\3abc'; } >in.u32
	{ printf '\x40\x5a\0\020\0\0'; cat mega; printf '\x40\x43abc'; } >in.cbor
	cp mega in.raw
	cp mega in.whole
	for kind in lines null u32 cbor raw whole; do
		law "$kind"
	done
}

@test "json out is json in" {
	background mosaik-consume -j -e first >one.json
	consumer=$pid
	printf 'plain\n\xff\xfe bytes\n\n"quoted"\t\n' | mosaik-produce first
	status_of "$consumer"
	[ "$(wc -l <one.json)" = 4 ]
	jq -e -s '.[0].data == "plain" and .[1].data_b64 != null and .[2].data == "" and .[0].stream == "first" and .[3].seq == 3' one.json
	background mosaik-consume -e second >out
	consumer=$pid
	mosaik-produce -j second <one.json
	status_of "$consumer"
	cmp out <(printf 'plain\n\xff\xfe bytes\n\n"quoted"\t\n')
}

@test "a last line without LF is a record, empty input is none" {
	background mosaik-consume -e a >out
	consumer=$pid
	printf 'x\ny' | mosaik-produce a
	status_of "$consumer"
	cmp out <(printf 'x\ny\n')
	background mosaik-consume -e b >out
	consumer=$pid
	mosaik-produce b </dev/null
	status_of "$consumer"
	[ "$exit_status" = 0 ]
	[ ! -s out ]
}

@test "one producer, three consumers: the same bytes for each" {
	for n in 1 2 3; do
		background mosaik-consume -e fan >"out.$n"
	done
	seq 200000 >in
	mosaik-produce --min-consumers 3 fan <in
	for child in "${children[@]}"; do
		status_of "$child"
		[ "$exit_status" = 0 ]
	done
	for n in 1 2 3; do cmp in "out.$n"; done
}

@test "two producers, one consumer: every record, in order for each" {
	ready mosaik-consume -e --min-producers 2 many >out
	consumer=$pid
	seq -f 'a%.0f' 50000 | mosaik-produce many &
	seq -f 'b%.0f' 50000 | mosaik-produce many
	wait $!
	status_of "$consumer"
	[ "$exit_status" = 0 ]
	cmp <(grep ^a out) <(seq -f 'a%.0f' 50000)
	cmp <(grep ^b out) <(seq -f 'b%.0f' 50000)
}

@test "a record reaches a pipe's reader at once" {
	mkfifo feed
	exec 8<>feed    # both ends: opening one alone would block
	mosaik-consume live > >(while read -r line; do echo "$line" >>seen; done) 3>&- 4>&- &
	children+=($!)
	background mosaik-produce live <feed
	for word in one two three; do
		echo "$word" >&8
		eventually grep -qx "$word" seen
	done
	exec 8>&-
}

@test "-c stops after so many records, and the rest is not printed" {
	background mosaik-consume -c 3 s >out
	consumer=$pid
	seq 10 | mosaik-produce s
	status_of "$consumer"
	[ "$exit_status" = 0 ]
	[ "$(cat out)" = $'1\n2\n3' ]
}

@test "who wanted no more was the last: with nothing left to say, the producer waits for nobody else" {
	declare -A expected=([nothing]=0 [four]=69)
	for left in nothing four; do
		rm -f feed err
		mkfifo feed
		exec 8<>feed
		background mosaik-consume -c 3 s
		consumer=$pid
		background mosaik-produce -w 3 s <feed 2>err
		producer=$pid
		seq 3 >&8
		status_of "$consumer"
		[ "$exit_status" = 0 ]
		eventually grep -q "waiting for one" err
		[ $left = nothing ] || echo $left >&8
		exec 8>&-
		status_of "$producer"
		[ "$exit_status" = "${expected[$left]}" ]
	done
}

@test "nothing within --idle: 1 and silence from a producer, 69 if there is none or it is frozen" {
	run --separate-stderr -69 mosaik-consume --idle 200ms s
	[[ -z $output && $stderr == *"error[no-producer]: it is unknown whether stream 's' has unread records"* ]]
	mkfifo input
	ready mosaik-produce s <>input
	run --separate-stderr -1 mosaik-consume -w "$(scaled 20)" --idle "$(scaled 2)" s
	[ -z "$output$stderr" ]
	producer=$pid
	background mosaik-consume -w "$(scaled 20)" --idle "$(scaled 6)" s
	eventually eval "mosaik-catalog consumers s -o state | grep reading"
	kill -STOP "$producer"
	status_of "$pid"
	kill -CONT "$producer"
	[ "$exit_status" = 69 ]
}

@test "--for 0 and --idle 0 are times like others: over at once" {
	run --separate-stderr -69 mosaik-consume -W "$(scaled 5)" --for 0 s
	run --separate-stderr -69 mosaik-consume -W "$(scaled 5)" --idle 0 s
	[ -z "$output" ]
}

@test "nobody within -w: 69" {
	run -69 mosaik-consume -w 200ms nobody
	run -69 mosaik-produce -w 200ms nobody </dev/null
}

@test "the deadline of -W: 124" {
	run -124 mosaik-consume -W 300ms nobody
	run -124 mosaik-produce -W 300ms nobody </dev/null
}

@test "a reader that closes its end: died of SIGPIPE" {
	mosaik-consume s 2>err | head -n 1 >first &
	reader=$!
	background mosaik-produce s < <(yes)
	wait "$reader"
	[ "$(cat first)" = y ]
}

@test "a reader of bytes that leaves when it has everything is no failure" {
	mkdir from to
	seq 1000 >from/file
	# Its end mark tells tar that this is all; the sender is not done yet.
	mkfifo feed
	exec 8<>feed
	background mosaik-produce -F raw backup <feed
	producer=$pid
	background bash -c 'set -o pipefail; mosaik-consume -F raw -e backup | { tar -x -C to; touch left; }'
	consumer=$pid
	tar -C from -c . >&8
	eventually test -e left
	exec 8>&-
	status_of "$producer"
	[ "$exit_status" = 0 ]
	status_of "$consumer"
	[ "$exit_status" = 0 ]
	cmp from/file to/file
	# What comes after that was not read by anybody.
	exec 8<>feed
	background mosaik-produce -F raw more <feed
	background bash -c 'set -o pipefail; mosaik-consume -F raw -e more | { head -c 3; exec <&-; touch gone; }'
	consumer=$pid
	printf abc >&8
	eventually test -e gone
	printf def >&8
	status_of "$consumer"
	[ "$exit_status" = 141 ]
}

@test "bad input: 65, with the place, and no end is promised" {
	background mosaik-consume -e s
	consumer=$pid
	run -65 mosaik-produce -F u32 s <<<"xyzzy"
	[[ $output == *record* ]]
	status_of "$consumer"
	[ "$exit_status" = 74 ]
}

@test "what came before a bad record is delivered, and its end is no good one" {
	background mosaik-consume -e s >out
	consumer=$pid
	run -65 mosaik-produce -j s < <(yes '{"data":"hello"}' | head -n 100000; echo bad)
	[[ $output == *"record 100001"* ]]
	status_of "$consumer"
	[ "$exit_status" = 74 ]
	cmp out <(yes hello | head -n 100000)
	background mosaik-consume -e t >out
	consumer=$pid
	run -65 mosaik-produce --max-record 10 t < <(printf 'a\nb\n12345678901234567890\n')
	status_of "$consumer"
	[ "$exit_status $(cat out)" = $'74 a\nb' ]
	# A copy that cannot be written is no reason to take back what the consumers were sent.
	background mosaik-consume -e u >out
	consumer=$pid
	seq 100000 >in
	run -74 sh -c 'mosaik-produce --tee u <in >/dev/full'
	status_of "$consumer"
	[ "$exit_status" = 74 ]
	[ -s out ]
	cmp out <(head -n "$(wc -l <out)" in)
}

@test "a record over --max-record is refused: 65" {
	background mosaik-consume s
	run -65 mosaik-produce --max-record 1000 s < <(head -c 2000 /dev/zero | tr '\0' x)
	[[ $output == *"over the maximum"* ]]
}

@test "stats on SIGUSR1" {
	ready mosaik-consume s 2>err
	request_stats "$pid"
	eventually grep -q 'stats records=0' err
}

@test "a reset connection does not end -e before the producer has had time to return" {
	mosaik-key gen key >/dev/null
	address=$(free_address)
	mkfifo lines
	exec 8<>lines
	background mosaik-consume -vv -e logs >out 2>consumer.err
	consumer=$pid
	background mosaik-produce -i key -b "$address" logs <lines 2>producer.err
	echo 1 >&8
	eventually grep -qx 1 out
	kill -STOP "$consumer"   # so that it sees no closed port
	eventually eval "ps -o stat= -p $consumer | grep -q T"
	kill -KILL "$pid"
	status_of "$pid"
	# In another network, so that its catalog entry cannot end the subscription before the reset does.
	ready mosaik-consume -n "$MOSAIK_NETWORK-other" -i key -b "$address" other 2>other.err
	kill -CONT "$consumer"
	eventually grep -q 'source-lost .*reason=unexpected-close' consumer.err
	kill "$pid"
	status_of "$pid"
	mosaik-produce -i key -b "$address" -w "$(scaled 10)" -m 2 logs
	status_of "$consumer"
	[ "$exit_status" = 0 ]
	diff out <(seq 2)
}
