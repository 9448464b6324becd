#!/usr/bin/env bats
# mosaik-consume: what is acknowledged, returned and marked when it stops; --to; record origins.
# shellcheck disable=SC2016,SC2154 # commands are quoted for sh -c; helper.bash sets pid and exit_status
load helper

# serve FILE [OPTION...]: a producer with --data that has stored the lines of FILE, and whose input stays open on descriptor 8.
serve() {
	local file=$1
	shift
	mosaik-produce --data queue --enqueue s <"$file"
	mkfifo feed
	exec 8<>feed
	ready mosaik-produce --data queue "$@" s <feed 2>produce.err
	producer=$pid
}

# drain OPTION...: ends the producer's input, and writes the remaining records to rest.json.
drain() {
	ready mosaik-consume -j -e "$@" s >rest.json 8>&-
	local consumer=$pid
	echo sentinel >&8
	eventually grep -q sentinel rest.json
	exec 8>&-
	status_of "$consumer"
	[ "$exit_status" = 0 ]
	status_of "$producer"
	[ "$exit_status" = 0 ]
}

rest() { jq -r 'select(.data != "sentinel") | .data' rest.json; }
marked() { grep -F again rest.json | jq -r 'select(.again) | .data'; } # jq takes seconds for a large file

# stop PID: sends SIGTERM and expects the matching status.
stop() {
	kill -TERM "$1"
	status_of "$1"
	[ "$exit_status" = 143 ]
}

# pipe_is_full: the FIFO named pipe takes no more data. Descriptor 6 is its read end.
pipe_is_full() {
	python3 -c 'import os, select, sys; sys.exit(bool(select.select([], [os.open("pipe", os.O_WRONLY)], [], 0)[1]))'
}

# stalled OPTION...: starts a consumer whose output is not read, and waits until the pipe is full.
stalled() {
	mkfifo pipe
	exec 7<>pipe
	exec 6<pipe 7>&-
	background mosaik-consume "$@" s >pipe 6<&- 2>consume.err
	consumer=$pid
	is_stalled() { pipe_is_full || grep -qF 'error[deadline]' consume.err; } # -W can expire before the first check
	eventually is_stalled
}

@test "a signal while the pipe is full leaves whole lines, and the next consumer gets the unread ones, marked" {
	seq 400000 >in
	serve in
	stalled
	stop "$consumer"
	cat <&6 >first
	drain
	cmp in <(rest)
	cmp first <(marked)
}

@test "a group member that is stopped with a full pipe acknowledges none of its unread JSON lines" {
	seq 20000 >in
	serve in
	stalled --as crew -j
	stop "$consumer"
	jq -r .data <&6 >first
	drain --as crew
	cmp in <(rest | sort -n)
	[ -s first ]
	[ -z "$(comm -23 <(sort first) <(marked | sort))" ]
}

@test "-W stops a filtering consumer at a record boundary" {
	seq 999999 >in
	serve in
	stalled --ack --prefix 1 -W "$(scaled 3)"
	status_of "$consumer"
	[ "$exit_status" = 124 ]
	cat <&6 >first
	[ -s first ]
	drain
	cmp first <(grep ^1 in | head -n "$(wc -l <first)")
	cmp <(grep ^1 in) <(rest | grep ^1)
}

@test "a stop after the end marker leaves the unread records in the spool" {
	seq 1000 >in
	mkfifo pipe
	exec 6<>pipe
	background mosaik-produce --data queue s <in 6>&- 2>produce.err
	producer=$pid
	background mosaik-consume s >pipe 6>&- 2>consume.err
	has_all() { python3 -c 'import fcntl, sys, termios; sys.exit(int.from_bytes(fcntl.ioctl(0, termios.FIONREAD, bytes(4)), sys.byteorder) != 3893)' <pipe; }
	eventually has_all
	stop "$pid"
	status_of "$producer"
	[ "$exit_status" != 0 ]
	background mosaik-produce --data queue s </dev/null 2>produce.err
	mosaik-consume -e s | cmp - in
}

@test "records that were still in a closed pipe are redelivered and marked" {
	seq 100 >in
	serve in
	run bash -c 'mosaik-consume --as crew s | { read -r _; read -r _; }; exit "${PIPESTATUS[0]}"'
	[ "$status" = 141 ]
	drain --as crew
	[ "$(rest)" = "$(seq 3 100)" ]
	[ "$(marked)" = "$(seq 3 100)" ]
}

@test "a file that fills up ends with a whole line, and nothing in it is redelivered" {
	seq 10000 19999 >in
	serve in
	run bash -c 'ulimit -f 8; mosaik-consume s >>first'
	[ "$status" = 74 ]
	[ "$(stat -c %s first)" = $((8192 / 6 * 6)) ]
	drain
	cmp in <(cat first && rest)
	[ "$(marked | wc -l)" -le 1 ]
}

@test "the records before one that -0 cannot write are acknowledged" {
	printf 'a\nb\nc\0d\ne\n' >in
	serve in
	run -65 bash -c 'mosaik-consume -0 s >first'
	drain
	[ "$(jq -r .seq rest.json)" = "$(seq 2 4)" ]
}

@test "a plain consumer's interrupted command is redelivered and marked, but finished ones are not" {
	seq 5 >in
	serve in
	background mosaik-consume s -- sh -c 'read -r n; [ "$n" = 3 ] || exit 0; trap "exit 1" TERM; touch busy; tail -f /dev/null & wait'
	eventually test -e busy
	stop "$pid"
	drain
	[ "$(rest)" = "$(seq 3 5)" ]
	[ "$(marked)" = 3 ]
}

@test "a command that got the signal is not acknowledged even with status 0, and uses no retry" {
	seq 2 >in
	serve in --retry 1 --undelivered failed
	background mosaik-consume --as crew -P 2 s -- sh -c 'read -r n; trap "exit $((n - 1))" TERM; touch "busy$n"; tail -f /dev/null & wait'
	eventually test -e busy1 -a -e busy2
	stop "$pid"
	drain --as crew
	[ "$(rest | sort | xargs)" = '1 2' ]
	[ "$(marked | sort | xargs)" = '1 2' ]
	[ ! -s failed ]
}

@test "-W that kills the command of -c gives status 124 and uses no retry" {
	seq 1 >in
	serve in --retry 1 --undelivered failed
	run -124 mosaik-consume --as crew -c 1 -W "$(scaled 2)" s -- sh -c 'touch busy; exec tail -f /dev/null'
	[[ $output == *"running commands are killed"* ]]
	[ -e busy ]
	drain --as crew
	[ "$(marked)" = 1 ]
	[ ! -s failed ]
}

@test "a command that is missing returns its records unmarked, also with -c" {
	seq 3 >in
	serve in --retry 1 --undelivered failed
	run -127 mosaik-consume --as crew -P 2 -c 1 s -- ./missing
	run -127 mosaik-consume --as crew -P 2 s -- ./missing
	drain --as crew
	[ "$(rest)" = "$(seq 3)" ]
	[ -z "$(marked)" ]
	[ ! -s failed ]
}

@test "a plain consumer starts no command after the one that failed" {
	seq 5 >in
	serve in
	run -65 mosaik-consume s -- sh -c 'read -r n; echo "$n" >>started; [ "$n" != 2 ]'
	[ "$(cat started)" = "$(seq 2)" ]
	drain
	[ "$(rest)" = "$(seq 2 5)" ]
}

@test "--for starts no more commands of a batch" {
	seq 1000 >in
	serve in --keep 1h
	mosaik-consume --for "$(scaled 2)" --from begin s -- sh -c 'cat; timeout 0.1 tail -f /dev/null; true' >first
	[ "$(wc -l <first)" -lt 1000 ]
	cmp first <(head -n "$(wc -l <first)" in)
}

@test "group members with -c process every record once" {
	seq 12 >in
	serve in
	{
		mosaik-consume --as crew -c 1 s
		mosaik-consume --as crew -c 3 s
		mosaik-consume --as crew -c 1 -P 4 s -- cat
		mosaik-consume --as crew -c 3 -P 2 s -- cat
	} >first
	[ "$(wc -l <first)" = 8 ]
	drain --as crew
	cmp in <({ cat first && rest; } | sort -n)
	[ -z "$(marked)" ]
}

@test "a command that outlives a restart of the producer is not run again" {
	seq 2 >in
	serve in
	mkfifo gate
	background mosaik-consume --as crew s -- sh -c 'read -r n; echo "$n" >>started; [ "$n" != 1 ] || read -r _ <gate'
	eventually test -s started
	kill -KILL "$producer"
	status_of "$producer"
	ready mosaik-produce --data queue --linger inf s </dev/null 2>produce.err
	echo go >gate
	status_of "$pid"
	[ "$exit_status" = 0 ]
	[ "$(cat started)" = "$(seq 2)" ]
}

@test "an oversized record is skipped alone, and -e exits with status 65" {
	{ echo a && printf '%2000s\n' x && echo b && printf '%3000s\n' x; } >in
	ready mosaik-consume -e --max-record 1K s >out 2>consume.err
	run -65 mosaik-produce s <in
	status_of "$pid"
	[ "$exit_status" = 65 ]
	[ "$(cat out)" = $'a\nb' ]
	grep -q 'record 1 of producer .* has 2000 bytes .* --max-record' consume.err
	grep -q 'error\[missed\].* 2 records' consume.err
}

@test "--to reads up to the current end or an offset, and exits" {
	seq 0 9 >in
	serve in --keep 1h
	[ "$(mosaik-consume -W "$(scaled 20)" --from begin --to end s)" = "$(seq 0 9)" ]
	[ "$(mosaik-consume -W "$(scaled 20)" --from 3 --to 6 s)" = "$(seq 3 5)" ]
	[ "$(mosaik-consume -W "$(scaled 20)" --from begin --to 8 --prefix 2 s -- cat)" = 2 ]
	run -0 mosaik-consume -W "$(scaled 20)" --from end --to end s
	[ -z "$output" ]
	background mosaik-consume --from 9 --to 11 s >out
	seq 10 12 >&8
	status_of "$pid"
	[ "$exit_status" = 0 ]
	[ "$(cat out)" = "$(seq 9 10)" ]
}

@test "--to rejects groups, other words, and an offset with two producers" {
	run -64 mosaik-consume --to end --as crew s
	run -64 mosaik-consume --to end --reply s -- cat
	run -64 mosaik-consume --to begin s
	run -64 mosaik-consume --to 1K s
	run -64 mosaik-consume --to '' s
	mkfifo feed
	exec 8<>feed
	ready mosaik-produce s <feed
	ready mosaik-produce s <feed
	run -64 mosaik-consume -W "$(scaled 20)" --to 5 s
	[[ $output == *"--to 5 "* ]]
}

@test "-j and a command get the origin of a record" {
	local before key
	before=$(date +%s%3N)
	mosaik-key gen producer.key >/dev/null
	key=$(mosaik-key pub producer.key)
	ready mosaik-consume -e -j s >direct.json
	ready_before mosaik-consume -e -j s -- sh -c 'cat; echo "$MOSAIK_ORIGIN $MOSAIK_ORIGIN_HOST $MOSAIK_PRODUCED" >variables' >command.json
	mosaik-produce -i producer.key --name web1 --min-consumers 2 -m x s
	for file in direct.json command.json; do
		[ "$(jq -r '"\(.origin) \(.origin_host) \(.produced)"' "$file")" = "$(cat variables)" ]
		jq -e --arg key "$key" --argjson before "$before" \
			'.origin == $key and .host == "web1" and .origin_host == "web1" and .produced >= $before - 1000' "$file"
	done
}

@test "a command inherits no stale variable" {
	MOSAIK_AGAIN=1 MOSAIK_ORIGIN_HOST=stale ready_before mosaik-consume -e s -- \
		sh -c 'echo "${MOSAIK_AGAIN-unset} ${MOSAIK_ORIGIN_HOST-unset}"' >out
	mosaik-produce --no-names -m x s
	[ "$(cat out)" = "unset unset" ]
}

@test "the JSON that a command reads is marked when it is redelivered" {
	seq 1 >in
	serve in
	mosaik-consume -j --as crew -c 2 s -- sh -c 'cat; [ -n "$MOSAIK_AGAIN" ]' >out
	[ "$(jq -r .again out)" = $'null\ntrue' ]
}
