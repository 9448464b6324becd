#!/usr/bin/env bats
# Input as it really comes: lines that are too long, commands that read line by line, JSON as other tools write it.
load helper

@test "one line over the maximum ends the stream, unless --on-long says what becomes of it" {
	{ echo first; printf '%02000d\n' 0; echo third; } >log
	head -c 1024 <(printf '%02000d' 0) >./cut
	declare -A status=([fail]=65 [skip]=0 [cut]=0) lines=([fail]="first" [skip]=$'first\nthird' [cut]="first"$'\n'"$(cat cut)"$'\n'"third")
	for action in fail skip cut; do
		ready mosaik-consume -e "s-$action" >out 2>/dev/null
		run "-${status[$action]}" mosaik-produce --on-long "$action" --max-record 1K --stats "s-$action" <log
		[[ $output == *"record 2, byte 6: a record of 2000 bytes is over the maximum of 1024"* ]]
		status_of "$pid"
		[ "$(cat out)" = "${lines[$action]}" ]
	done
	[[ $output == *"0 were skipped and 1 were truncated"* && $output == *" skipped=0 cut=1 "* ]]
	run -64 mosaik-produce --on-long drop s
	[[ $output == *"must be fail, skip or cut"* ]]
}

@test "a log that is forwarded goes on behind a long line, by the environment too" {
	{ echo first; printf '%02000d\n' 0; echo third; } >app.log
	ready mosaik-consume logs >out
	mkfifo feed
	exec 8<>feed    # both ends: opening one alone would block
	MOSAIK_ON_LONG=skip background mosaik-produce --max-record 1K logs <feed 2>err
	background tail -n +1 -F app.log >&8
	eventually grep -qx third out
	echo fourth >>app.log
	eventually grep -qx fourth out
	grep -q "it is skipped (1 such records so far)" err
}

@test "a consumer goes on behind a record over its own maximum" {
	ready mosaik-consume --max-record 1K s >out 2>consumer.err
	mkfifo feed
	exec 8<>feed    # both ends: opening one alone would block
	background mosaik-produce s <feed 2>err
	echo first >&8
	eventually grep -qx first out
	printf '%0200000d\n' 0 >&8
	eventually grep -q "record 1 .* is skipped" consumer.err
	echo third >&8
	eventually grep -qx third out
	exec 8>&-
	[ "$(cat out)" = $'first\nthird' ]
}

@test "a line larger than what is kept of it costs no memory" {
	ready mosaik-consume -e s >out
	reader=$pid
	mkfifo feed
	exec 8<>feed    # both ends: opening one alone would block
	background mosaik-produce --on-long skip --max-record 64K s <feed 2>err
	producer=$pid
	{ echo a; head -c 200000000 /dev/zero | tr '\0' x; echo; echo b; } >&8
	eventually grep -qx b out
	[ -n "${SANITIZED:-}" ] || [ "$(resident_kib "$producer")" -lt 60000 ]
	exec 8>&-
	status_of "$producer"
	[ "$exit_status" = 0 ]
	status_of "$reader"
	[ "$exit_status $(cat out)" = $'0 a\nb' ]
}

# given RECORDS PRODUCE-OPTION... -- CONSUME-OPTION...: what commands got, one after the other, is in the file "given".
given() {
	local records=$1 reader produce=()
	shift
	while [ "$1" != -- ]; do
		produce+=("$1")
		shift
	done
	rm -f given
	ready_before mosaik-consume -e "${@:2}" s -- sh -c 'cat >>given'
	reader=$pid
	printf "$records" | mosaik-produce "${produce[@]}" s
	status_of "$reader"
	[ "$exit_status" = 0 ]
}

@test "a command reads its record as a line: while read, cat, wc -l, \$(cat)" {
	ready_before mosaik-consume -e s -- sh -c 'while read -r job; do echo "$MOSAIK_SEQUENCE $job" >>done; done'
	reader=$pid
	printf 'one\n\n  three' | mosaik-produce s
	status_of "$reader"
	[ "$exit_status $(cat ./done)" = $'0 0 one\n1 \n2 three' ]
	given 'one\n\nthree' --
	cmp given <(printf 'one\n\nthree\n')
}

@test "a file that is sent as one record reaches a command as it is" {
	for file in 'a\nb\n' 'PNG\0\1\2' '\n'; do
		given "$file" -F whole --
		cmp given <(printf "$file")
	done
	given 'no end' -F whole -- -F raw
	cmp given <(printf 'no end')
}

@test "-0, -j and -F hold for what a command reads" {
	given 'a\nb\n' -- -0
	cmp given <(printf 'a\0b\0')
	given 'a\nb\n' -- -F u32
	cmp given <(printf '\0\0\0\1a\0\0\0\1b')
	given 'a\nb\n' -- -F cbor
	cmp given <(printf '\x41a\x41b')
	given 'a\nb\n' -- -F whole
	cmp given <(printf 'ab')
	given 'a\n\xff\n' -- -j
	[ "$(jq -c '[.stream, .seq, .data, .data_b64, (.from | length), .ts > 0]' given)" = \
		$'["s",0,"a",null,64,true]\n["s",1,null,"/w==",64,true]' ]
	ready_before mosaik-consume -e -0 s -- cat 2>err
	reader=$pid
	printf 'a\0b' | mosaik-produce -F whole s || true
	status_of "$reader"
	[ "$exit_status" = 65 ]
	grep -q "a record contains a NUL byte" err
}

@test "lines change no byte: CR LF, a byte-order mark, NUL, other encodings" {
	printf 'one\r\n\r\ntwo \t\r\n' >crlf
	printf '\xef\xbb\xbfone\n\xef\xbb\xbf\n' >mark
	printf 'a\0b\n\0\n' >nul
	printf 'gr\xf6\xdfer\n\xff\xc0\n' >latin1
	printf '\xfe\xff\0a\0\r\0\n\0b\0\n' >utf16be
	printf '\xff\xfea\0\r\0\n\0b\0' >utf16le
	for file in crlf mark nul latin1 utf16be utf16le; do
		ready mosaik-consume -e "$file" >out
		reader=$pid
		mosaik-produce "$file" <"$file" 2>"err.$file"
		status_of "$reader"
		[ "$exit_status" = 0 ]
		if [ "$file" = utf16le ]; then    # its last line has no end, and is given one
			printf '\n' >>"$file"
		fi
		cmp "$file" out
	done
	[ "$(cat err.crlf err.mark err.latin1)" = "" ]
	grep -q "has NUL bytes" err.nul
	grep -q "the input is UTF-16 and is sent unchanged" err.utf16be
	grep -q "the input is UTF-16 and is sent unchanged" err.utf16le
}

# interrupted KIND INPUT SEEN: a producer gets INPUT and, when SEEN has arrived, a signal. Its consumer's status is in $exit_status.
interrupted() {
	ready mosaik-consume -e -F raw "s-$1" >out 2>err
	reader=$pid
	mkfifo "feed.$1"
	exec 8<>"feed.$1"    # both ends: opening one alone would block
	background mosaik-produce -F "$1" "s-$1" <"feed.$1" 2>told
	printf "$2" >&8
	printf "$3" >seen
	eventually cmp -s out seen
	kill -TERM "$pid"
	status_of "$pid"
	[ "$exit_status" = 143 ]
	status_of "$reader"
	exec 8>&-
	cmp out seen
}

@test "a signal never makes a record of half a record, nor a whole of half a byte stream" {
	interrupted lines 'rm /tmp/a\nrm /' 'rm /tmp/a'
	[ "$exit_status $(cat told)" = "74 mosaik-produce: error[unfinished]: stopped inside a record: the part that was read is not sent, and the rest stays in the input" ]
	interrupted u32 '\0\0\0\1a\0\0\0\5bc' a
	[ "$exit_status" = 74 ]
	interrupted null 'a\0' a
	[ "$exit_status $(cat told)" = "74 " ]
	interrupted raw 'half of' 'half of'
	[ "$exit_status" = 74 ]
	grep -q "without an end" err
}

@test "a command uses the programs itself, whatever variables the service has" {
	ready mosaik-consume -c 2 results >out
	results=$pid
	address=127.$((RANDOM % 250 + 1)).$((RANDOM % 250 + 1)).2:7001    # nobody else has that port there
	MOSAIK_BIND=$address ready_before mosaik-consume -e jobs -- \
		sh -c 'read -r job; mosaik-produce -m "$job is done" results'
	reader=$pid
	printf 'one\ntwo\n' | mosaik-produce -W "$(scaled 10)" jobs
	status_of "$reader"
	[ "$exit_status" = 0 ]
	status_of "$results"
	[ "$(cat out)" = $'one is done\ntwo is done' ]
}

@test "produce -j refuses members that it would drop, but not those that consume -j prints" {
	printf '{"id":%s,"type":"paid","data":"ann"}\n' 7 8 >events
	for mode in '--enqueue --data d s' '--min-consumers 0 s' '--min-consumers 0 s t'; do
		# shellcheck disable=SC2086  # the words are arguments
		run -65 mosaik-produce -j $mode < <(jq -c '.stream = "s"' events)
		[[ $output == *'line 1: the member "id" would be dropped'*'jq -c'* ]]
	done
	jq -c '{data}' events | mosaik-produce -j --enqueue --data d s
	background mosaik-produce --data d --linger inf s </dev/null
	mosaik-consume -j -c 2 -W "$(scaled 60)" s >printed
	run -0 mosaik-produce -j --enqueue --data copy s <printed
	[ "$(jq -r .data printed)" = $'ann\nann' ]
	mosaik-produce --help | grep -e '--json .*only the member "data"'
}
