#!/usr/bin/env bats
# Publishers and consumers of a replicated stream, and the subcommands of mosaik-stream for them.
# tests/run: main
# tests/run: sanitized
# shellcheck disable=SC2154  # helper.bash sets pid and exit_status, and bats sets stderr

load helper

replica() { # N [OPTION...]
	[ -e "key$1" ] || mosaik-key gen "key$1" >/dev/null
	background mosaik-stream serve orders --keep all --lan --keep-vote -i "key$1" --data "d$1" "${@:2}" 2>>"replica$1.err"
	replicas[$1]=$pid
}

prints() { [ "$("${@:2}" | xargs)" = "$1" ]; } # WORDS COMMAND...
has_lines() { [ "$(wc -l <"$2")" -eq "$1" ]; } # COUNT FILE
publish() { mosaik-produce --replicated -w "$(scaled 60)" orders "$@"; }
read_all() { mosaik-consume --to end -w "$(scaled 60)" -W "$(scaled 60)" orders "$@"; }
stream() { mosaik-stream "$1" orders -w "$(scaled 60)" -W "$(scaled 60)" "${@:2}"; }
crash() { kill -KILL "$1" && status_of "$1"; }

three_replicas() {
	for n in 1 2 3; do replica $n --expect 3; done
	eventually prints "3 3" stream status -o voters,voters_up
}

find_leader() {
	local id
	id=$(stream status -o leader)
	for leader in 1 2 3; do [ "$(mosaik-key pub "key$leader")" != "$id" ] || return 0; done
	return 1
}

# Starts a publisher that reads descriptor 8.
open_publisher() { # [OPTION...]
	mkfifo input
	exec 8<>input
	background mosaik-produce --replicated orders "$@" <input 2>publisher.err
	publisher=$pid
}

@test "a publisher, a consumer and a group continue when the leader is killed" {
	three_replicas
	background mosaik-consume --from begin -c 20000 --strict orders >plain 2>plain.err
	plain=$pid
	background mosaik-consume --as billing orders >group 2>group.err
	open_publisher -w "$(scaled 60)"
	seq 5000 >&8
	eventually has_lines 5000 plain
	eventually find_leader
	kill -STOP "${replicas[leader]}"
	seq 5001 10000 >&8
	crash "${replicas[leader]}"
	seq 10001 20000 >&8
	exec 8>&-
	status_of "$publisher"
	[ "$exit_status" -eq 0 ]
	status_of "$plain"
	[ "$exit_status" -eq 0 ]
	seq 20000 | cmp - plain
	eventually prints "billing 20000 0 0 1" stream groups
	sort -n group | cmp - plain
	read_all | cmp - plain
}

@test "without a quorum nothing is confirmed or delivered, and the publisher reports the unknown records" {
	three_replicas
	background mosaik-consume --from begin orders >plain 2>plain.err
	open_publisher -w "$(scaled 60)"
	echo one >&8
	eventually has_lines 1 plain
	eventually find_leader
	for n in 1 2 3; do [ $n = "$leader" ] || crash "${replicas[n]}"; done
	echo two >&8
	eventually grep -q 'has no reachable leader' publisher.err
	kill "$publisher"
	status_of "$publisher"
	[ "$exit_status" -eq 143 ]
	grep -E '[01] records were confirmed, the next [012] have an unknown outcome' publisher.err
	prints one cat plain
}

@test "a spool accepts records offline, and its restored copy repeats none" {
	mosaik-produce --replicated --data spool -w 0 orders </dev/null
	run -69 --separate-stderr mosaik-produce --replicated --data spool -w 0 orders < <(seq 3)
	[[ $stderr == *"0 records were confirmed, and 3 stay in 'spool'"* ]]
	run -78 publish --data spool -n another </dev/null
	cp -a spool copy
	mosaik-produce --replicated --data spool --enqueue -m 4 orders
	replica 1
	publish --data spool -m 5
	publish --data copy -m 6
	prints "1 2 3 4 5 6" read_all
	run -78 mosaik-produce --data spool orders </dev/null
	[[ $output == *"with --replicated"* ]]
}

@test "a spool that has lost its state keeps its records until --resend" {
	run -69 mosaik-produce --replicated --data spool -w 0 -m one orders
	rm spool/*/places
	replica 1
	for _ in 1 2; do
		run -124 publish --data spool </dev/null
		[[ $output == *--resend* && $output != *deadline* && $output != *--keep* ]]
	done
	publish --data spool --resend </dev/null
	prints one read_all
}

@test "the spool of a producer without --replicated is adopted, with --resend if a consumer has used it" {
	run -69 mosaik-produce --data unused --linger 0 -m one orders
	background mosaik-consume --as billing -c 1 orders
	mosaik-produce --data used --min-consumers 1 -m two orders
	replica 1
	run -78 publish --data used </dev/null
	[[ $output == *--resend* ]]
	publish --data unused </dev/null
	mosaik-produce --data used --enqueue -m three orders
	publish --data used --resend </dev/null
	[[ $(read_all | xargs) == one*three ]]
}

@test "damage in a spool is an error only if the records are unconfirmed" {
	run -69 mosaik-produce --replicated --data spool -w 0 -m one orders
	cp -a spool unsent
	replica 1
	publish --data spool </dev/null
	rm {spool,unsent}/*/00000000000000000000
	publish --data spool -m two
	run -65 publish --data unsent -m three
	[[ $output == *"1 unconfirmed records"* ]]
	prints "one two three" read_all
}

@test "--file publishes each line once across a crash" {
	replica 1
	for round in 1 2; do
		seq "${round}000" "${round}999" >>log
		background mosaik-produce --replicated --data spool --file log orders 2>publisher.err
		eventually prints "${round}000" stream info -o next
		crash "$pid"
	done
	read_all | cmp - log
}

@test "a record of 1023 KiB is published, and a larger one stops the publisher after the earlier records" {
	replica 1
	printf 'a\n%01047552d\n' 0 >fits
	{ cat fits && printf '%01047553d\nb\n' 0; } >input
	run -65 publish <input
	[[ $output == *"2 records were confirmed, the next 0 have"* ]]
	mosaik-produce --data spool --enqueue orders <input
	run -65 publish --data spool </dev/null
	[[ $output == *"2 records were confirmed, and 2 stay"* ]]
	publish --data spool --on-long skip </dev/null
	read_all | cmp - <(cat fits fits && echo b)
}

@test "a record that the stream cannot take is refused on entry to its spool, with remedies that work" {
	replica 1
	printf 'a\n%01047553d\nb\n' 0 >input
	run -65 mosaik-produce --replicated --data spool --enqueue orders <input
	publish --data spool -m first
	run -65 mosaik-produce --data spool --enqueue --max-record 2M orders <input
	[[ $output == *"--on-long skip or cut"*"nothing was enqueued" && $output != *--max-record* ]]
	for action in skip cut; do mosaik-produce --data spool --enqueue --on-long $action orders <input; done
	publish --data spool </dev/null
	read_all | cmp - <(printf 'first\na\nb\na\n%01047552d\nb\n' 0)
	run -65 publish --data spool --file input --with-filename
	[[ $output == *"--on-long skip or cut"* && $output != *--max-record* ]]
	background mosaik-produce --replicated --data spool --file input --with-filename --on-long cut orders
	eventually prints 9 stream info -o next
}

@test "reading deletes nothing, and consumers report what trim has deleted" {
	replica 1
	seq 0 9 | publish
	prints "0 1" mosaik-consume --as billing -c 2 orders
	prints "" read_all --from end
	prints "0 10 all" stream info -o first,next,keep
	run -65 stream trim 11
	background mosaik-consume --as late --from 50 orders 2>late.err
	eventually grep "ends before offset 50: --from counts as 10" late.err
	eventually prints 2 stream groups billing -o offset
	run -0 stream trim 8
	[[ $output == *"'billing' loses 6 unfinished and 0 failed records"* && $output != *late* ]]
	run -65 mosaik-consume -W "$(scaled 60)" --from 1 --to 3 orders
	[[ $output == *": 2 records were missed"* ]]
	run -65 --separate-stderr read_all --from 5
	[[ $output == $'8\n9' && $stderr == *"3 records were missed"* ]]
	run -65 --separate-stderr mosaik-consume --as billing -c 2 orders
	[[ $output == $'8\n9' && $stderr == *"up to 6 records were missed"* ]]
	stream keep 1s
	eventually prints "10 10 1s" stream info -o first,next,keep
}

@test "retry and dismiss read offsets from stdin, and fail unless all are those of failed records" {
	failed_offsets() { mosaik-stream failed orders billing -o offset; }
	replica 1 --retry 1
	seq 5 | publish
	background mosaik-consume --as billing orders -- false 2>member.err
	eventually prints '0 1 2 3 4' failed_offsets
	kill "$pid"
	status_of "$pid"
	stream retry billing - </dev/null
	[ "$(stream dismiss billing - </dev/null)" = 'dismissed 0 lost and 0 failed records' ]
	run -65 stream dismiss billing - < <(stream failed)
	[[ $output == *'line 1 is not an offset'*'-o offset'* ]]
	run -65 stream retry billing - <<<$'0\n-1'
	prints '0 1 2 3 4' failed_offsets
	printf '3\r\n\r\n1\r\n3' | stream retry billing -
	run -1 stream dismiss billing - <<<$'0\n1\n99'
	[[ $output == *'dismissed 1 of 3 records'* ]]
	prints '2 4' failed_offsets
	[ "$(failed_offsets | stream dismiss billing -)" = 'dismissed 0 lost and 2 failed records' ]
	prints '' failed_offsets
}

@test "failed records survive a restart, and retry, rewind and delete-group change a group" {
	replica 1 --retry 1
	printf '%s\n' ok bad bad ok | publish
	background mosaik-consume --as billing orders -- sh -c 'grep -q ok || [ -e fixed ] || exit 3
		echo "$MOSAIK_SEQUENCE${MOSAIK_AGAIN:+-again}"' >finished 2>member.err
	member=$pid
	eventually prints "billing 4 0 2 1" stream groups
	crash "${replicas[1]}"
	replica 1 --retry 1
	prints "billing 1 1 3 billing 2 1 3" stream failed
	touch fixed
	stream retry billing 2
	eventually prints "billing 4 0 1 1" stream groups billing
	run -1 stream retry billing 2
	stream rewind billing 3
	eventually prints "0 3 2-again 3-again" cat finished
	run -75 stream delete-group billing
	kill "$member"
	eventually stream delete-group billing
	run -65 stream rewind billing begin
	prints "" stream groups
}

@test "a consumer stops with status 65 at a record that no replica has, until trim" {
	replica 1
	for record in before damaged-record after; do publish -m $record; done
	kill "${replicas[1]}"
	status_of "${replicas[1]}"
	replica 1
	prints "before damaged-record after" read_all
	eventually grep -rq damaged-record d1/*/journal
	segment=$(grep -rl damaged-record d1/*/journal)
	printf X | dd of="$segment" bs=1 conv=notrunc seek="$(grep -abo damaged-record "$segment" | cut -d: -f1)"
	is_unreadable() { ! read_all; }
	eventually is_unreadable # records are read from memory until the journal has synced them
	run -65 --separate-stderr read_all
	[[ $output == before && $stderr == *"mosaik-stream trim orders 2"* ]]
	stream trim 2
	prints after read_all
}

@test "after recover, a publisher reports its loss and consumers continue at the new run" {
	replica 1
	publish -m kept
	crash "${replicas[1]}"
	cp -a d1 older
	replica 1
	background mosaik-consume --from begin orders >plain 2>plain.err
	open_publisher -w "$(scaled 60)"
	echo lost >&8
	eventually prints "kept lost" cat plain
	old_run=$(read_all -j --from 1 | jq .run)
	prints lost read_all --from "$old_run:1"
	crash "${replicas[1]}"
	rm -r d1 && mv older d1
	mosaik-stream recover orders --lan --data d1 -i key1 --from-survivors
	replica 1
	echo new >&8
	exec 8>&-
	status_of "$publisher"
	[ "$exit_status" -eq 124 ]
	grep 'recovered, restored or replaced at offset 1' publisher.err
	eventually prints "kept lost new" cat plain
	run -65 --separate-stderr read_all --from "$old_run:2"
	[[ $output == new && $stderr == *"stream 'orders' was recovered or restored"*"offset 1 "* ]]
	run -65 --separate-stderr read_all --from "$old_run:2" --strict
	[ -z "$output" ]
}

@test "running clients report a rollback without recover, although the stream has grown again" {
	replica 1
	publish -m kept
	crash "${replicas[1]}"
	cp -a d1 older
	replica 1
	background mosaik-consume --from begin orders >plain 2>plain.err
	plain=$pid
	open_publisher -w "$(scaled 60)"
	echo lost >&8
	eventually prints "kept lost" cat plain
	prints 2 stream info -o next
	kill -STOP "$plain"
	crash "${replicas[1]}"
	rm -r d1 && mv older d1
	replica 1
	seq 2 | publish
	kill -CONT "$plain"
	echo new >&8
	exec 8>&-
	status_of "$publisher"
	[ "$exit_status" -eq 124 ]
	grep 'was rolled back' publisher.err
	eventually prints "kept lost 1 2 new" cat plain
	grep 'from offset 1 on may differ' plain.err
}

@test "a publisher and a consumer stay with their stream when another one has its name" {
	replica 1
	background mosaik-consume --from begin orders >plain 2>plain.err
	open_publisher -w inf
	echo one >&8
	eventually prints one cat plain
	crash "${replicas[1]}"
	ready mosaik-stream serve orders --keep all --data other 2>other.err
	echo two >&8
	eventually grep 'another replicated stream' plain.err
	eventually grep 'no reachable leader' publisher.err
	replica 1
	eventually prints "one two" cat plain
}

@test "a member warns if it exits without a leader, and an election does not let another one change the filter" {
	run -69 mosaik-consume --as billing --idle 100ms orders
	[[ $output == *"a producer or leader does not answer"* ]]
	replica 1
	printf '%s\n' a b | publish
	mkfifo gate
	background mosaik-consume --as billing -c 1 orders -- sh -c 'cat >held; cat gate' 2>member.err
	member=$pid
	eventually prints a cat held
	crash "${replicas[1]}"
	is_disconnected() { kill -USR1 "$member" && grep -E 'waiting|connecting' member.err; }
	eventually is_disconnected
	: >gate
	status_of "$member"
	grep 'may be redelivered' member.err
	replica 1
	run -64 mosaik-consume --as billing --prefix b orders
	[[ $output == *"another filter"* ]]
	prints 2 stream groups -o backlog
}

@test "--idle does not take a silent leader for an idle stream" {
	replica 1
	publish -m one
	# The command freezes the replica before the consumer can become idle.
	background mosaik-consume --from begin --idle "$(scaled 3)" -w inf orders -- kill -STOP "${replicas[1]}" 2>plain.err
	eventually grep 'no reachable leader' plain.err
	kill -CONT "${replicas[1]}"
	status_of "$pid"
	[ "$exit_status" -eq 0 ]
}

@test "without -w, --idle does not wait forever for a leader" {
	replica 1
	publish -m one
	run -69 mosaik-consume --from begin --idle "$(scaled 3)" -W "$(scaled 90)" orders -- kill -KILL "${replicas[1]}"
	[[ $output == *'error[no-leader]'* ]]
}

@test "a timeout leaves the input at a record boundary, and accounts for every record that was read" {
	replica 1
	publish </dev/null
	seq 100000 >input
	{ mosaik-produce --replicated --rate 1/h -W "$(scaled 2)" orders 2>said || head -n 1 >next; } <input
	read_count=$(grep -oE '[0-9]+ (records were|have an)' said | awk '{ sum += $1 } END { print sum + 0 }')
	prints $((read_count + 1)) cat next
}

@test "options and producers that do not fit a replicated stream are refused" {
	run -64 publish --keep 1M
	run -64 publish --max-record 2M
	run -64 publish --resend
	run -69 mosaik-produce --replicated -m lost orders
	replica 1
	publish </dev/null
	run -78 mosaik-produce -m plain orders
	[[ $output == *"use --replicated"* ]]
	run -64 mosaik-consume -e orders
	run -64 read_all --min-producers 2
	run -64 read_all --producer "$(printf '%064d' 1)"
	run -64 mosaik-consume --reply orders -- cat
}

@test "a stored consumer group and spool of format 1 continue" {
	use_sample_network stored
	tar -xzf "$BATS_TEST_DIRNAME/../stores/published-1.tar.gz"
	replica 1
	publish --data spool </dev/null
	prints "1 2 3 4" read_all
	prints "billing 1 1 1" stream failed
	prints 4 mosaik-consume --as billing -c 1 orders
}

@test "each role needs only its own permission" {
	unset MOSAIK_NETWORK
	mosaik-key network >net
	export MOSAIK_NETWORK_FILE=$PWD/net
	mosaik-access init ca --enforce
	for verb in serve write work read; do mosaik-access issue ca $verb --allow $verb:stream/orders >$verb.host; done
	with() { MOSAIK_HOST_FILE=$PWD/$1.host "${@:2}"; }
	with serve replica 1
	with write publish -m one
	with read prints one read_all
	with read read_all -j | jq -es 'map([.data, .certified_host]) == [["one", null]]'
	with work prints one mosaik-consume --as billing -c 1 orders
	with work stream rewind billing begin
	with read prints billing stream groups -o group
	run -77 with read publish -m two
	run -77 with read stream rewind billing end
	run -77 with work stream trim end
	with serve stream trim end
}

@test "a stream that requires tickets refuses publishers and consumers without one" {
	for key in issuer key1 client; do mosaik-key gen $key >/dev/null; done
	for key in key1 client; do mosaik-key ticket issuer "$(mosaik-key pub $key)" >$key.jwt; done
	rule=$(mosaik-key pub issuer)
	replica 1 --require-ticket "$rule" --ticket key1.jwt
	publish -m one -i client --ticket client.jwt --require-ticket "$rule"
	prints one read_all -i client --ticket client.jwt --require-ticket "$rule"
	run -77 mosaik-produce --replicated -m two orders
	background mosaik-produce --replicated --data spool -w inf -m two orders 2>spool.err
	eventually grep ticket-refused spool.err
	background mosaik-consume --from begin orders >plain 2>plain.err
	eventually grep 'does not accept this consumer' plain.err
	[ ! -s plain ]
}

@test "a peer that has not answered when the wait ends is reported as silent" {
	run -69 mosaik-produce --replicated --data spool -w 0 -p "$(free_address)" -m one orders
	[[ $output == *'the contacted node'* && $output != *'is fine'* ]]
}

@test "a replica with a memory limit serves a busy key and large records in order" {
	MOSAIK_TEST_AUDIT=1 replica 1 --expect 1 --memory-limit 64M
	for n in {10..69}; do printf '{"key":"a","n":%d,"text":"%0900000d"}\n' "$n" 0; done >records
	publish <records
	mosaik-consume orders --as ordered --order-by key -P 4 --count 60 -- cut -c 16-17 >order
	prints "$(seq 10 69 | xargs)" cat order
	mosaik-consume orders --as prefetching --count 60 | cmp - records
	read_all | cmp - records
}

@test "a publisher waits for a spool that its predecessor still uses" {
	background mosaik-produce --replicated --data spool -w inf -m before orders 2>first.err
	local first=$pid
	eventually grep -q 'they wait in the spool' first.err
	run -78 mosaik-produce --replicated --data spool -w 0 -m refused orders
	[[ $output == *'error[in-use]'*'no input was read'* ]]
	background mosaik-produce --replicated --data spool -m stopped orders 2>stopped.err
	eventually grep -q 'waiting for it to exit' stopped.err
	kill "$pid"
	status_of "$pid"
	[ "$exit_status" = 78 ]
	background mosaik-produce --replicated --data spool -w inf orders < <(echo after) 2>second.err
	local second=$pid
	eventually grep -q 'waiting for it to exit' second.err
	replica 1 --expect 1
	for publisher in "$first" "$second"; do
		status_of "$publisher"
		[ "$exit_status" = 0 ]
	done
	prints "before after" read_all --from begin
}
