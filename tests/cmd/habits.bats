#!/usr/bin/env bats
# Commands as users of tail, kcat and flock type them.
load helper

at_terminal() { script -qec "$*" /dev/null </dev/null; }

advises() { # TEXT ARGUMENT...
	run -64 mosaik "${@:2}"
	[[ ${lines[0]} == *"$1"* ]]
}

replicated() { ready mosaik-stream serve s --keep all --expect 1 --lan --data replica 2>replica.err; }
publish() { mosaik-produce --replicated -w "$(scaled 60)" s "$@"; }

@test "an unknown word points to the right program, even without a network, and never to a verb that deletes" {
	unset MOSAIK_NETWORK
	advises "'mosaik group lock" lock backup
	advises "'mosaik map put STORE" put
	advises "'mosaik catalog top'" top
	advises 'consume --last' stream tail s
	advises 'comes first' map conf put k v
	advises '| wc -l' count s
	advises '| wc -l' consume s --count
	run -64 mosaik map incr -n demo m k 5
	[ "${lines[1]}" = 'try: mosaik-map incr -h' ]
	advises 'lower case' map SET m k v
	advises 'map put' set color blue
	advises 'map create' set color blue
	advises 'pqueue add' lpush jobs x
	advises 'producers need --replicated' stream serve -n demo --data d s
	advises "creates a queue, and 'work STORE -- CMD'" pqueue push -n demo jobs x
	advises '--file' produce -l app.log s
	advises 'sh -c' group lock cron -c true
	advises '--file' produce -n demo --follow app.log s
	advises '--join' produce --multiline x s
	advises '--by -1' map decr m k
	advises '--last N' consume -10 s
	advises 'mosaik key network' map get m k
	for words in 'stream trin' 'map dell' 'vec clea' 'node remov' 'map destory' 'stream destro'; do
		# shellcheck disable=SC2086
		run -64 mosaik $words -n demo
		[[ ! $output =~ \'(trim|del|clear|remove|destroy)\' ]]
	done
}

@test "the usual words for deleting and listing stores lead to destroy and catalog stores" {
	local kind word
	for kind in map set vec cell once pqueue stream; do
		for word in delete rm purge; do advises "'destroy ST" "$kind" "$word" s; done
		advises "'create STORE'" "$kind" new s
	done
	advises 'map destroy' delete s
	advises "'mosaik catalog stores'" stream ls
	advises "'mosaik catalog stores'" catalog maps
	advises "'mosaik pqueue create STORE'" queue add jobs x
}

@test "the launcher knows where the verb of every program belongs" {
	local listed=$BATS_TEST_DIRNAME/interface.txt verb
	while read -r verb; do
		[ ! -e "$MOSAIK_BIN/mosaik-$verb" ] || continue
		run -64 mosaik "$verb"
		[[ $output =~ \'mosaik\ ([a-z]+)\ ([a-z-]+) ]]
		grep -qxE "mosaik-(${BASH_REMATCH[1]} subcommand ${BASH_REMATCH[2]}|${BASH_REMATCH[2]} subcommand $verb)(: .*)?" "$listed"
	done < <(awk -F '[ :]' '$1 != "mosaik" && $2 == "subcommand" && $3 !~ /^(tail|pub)$/ && !seen[$3]++ { print $3 }' "$listed")
}

@test "a missing store names the command that creates it" {
	ready mosaik-consume other
	run -69 mosaik-stream info s
	[[ $output == *' -p HOST:PORT'*'mosaik bootstrap --pool -n '*'mosaik stream create s'* ]]
}

@test "every command that finds no node names -p before a new daemon" {
	local words
	for words in 'map put m k v' 'stream info s' 'produce --replicated -m x s' status 'catalog peers' 'backup save f' \
		'group propose g x' 'node end-upgrade' 'map create m -w 0' 'group lock l -W 1 -- true'; do
		# shellcheck disable=SC2086  # several words
		run ! mosaik $words
		[[ $output == *' -p HOST:PORT'*"'mosaik bootstrap --pool -n "* ]]
	done
}

@test "beside daemons without a pool, a missing store names --pool, and a missing group a serve line" {
	advises_line() { mosaik-group status g 2>&1 | grep "'serve group g --expect $1' to mosaik.conf"; }
	ready mosaik-bootstrap --data a >/dev/null 2>a.err
	eventually advises_line 1
	run -69 mosaik-produce --replicated -m tea s
	[[ $output == *"restart the daemons with --pool"*"and run 'mosaik stream create s'"* ]]
	run -69 mosaik-stream create s -w 0
	[[ $output == *'restart the running daemons with --pool'* ]]
	for name in b c; do ready mosaik-bootstrap --data $name >/dev/null 2>$name.err; done
	eventually advises_line 3
}

@test "lock explains the options of flock" {
	advises --try group lock -n backup -- nice touch ran
	advises --try group lock -n backup ./job
	advises 'not a path' group lock /run/backup.lock -- touch ran
	[ ! -e ran ]
	start_lock_server
	run -0 mosaik-group lock -w 1 backup -- true
	[[ $output == *'use -W'* ]]
	run -0 mosaik-group lock -W 0 backup -- true
	[[ $output == *'waits without limit'* ]]
	MOSAIK_WAIT=1 run -0 mosaik-group lock -- -name true
	[ "$output" = '' ]
}

@test "--check warns of commas, trailing comments, continued lines and Latin-1" {
	for line in 'serve map conf, users' 'data d # ours' 'tag eu, us' $'tag caf\xe9' $'serve map a \\\n --expect 1'; do
		echo "$line" >conf
		run mosaik-bootstrap --config conf --check
		[[ $output == *"'conf', line "* ]]
	done
	printf '%s\n' 'peer 127.0.0.1' 'serve map conf # a, b' >conf
	run -0 mosaik-bootstrap --config conf --check
	[[ $output != *warning* ]]
}

@test "load skips the header key, value in a spreadsheet's file, and sums up its input on a terminal" {
	ready mosaik-map serve m --lan
	ready mosaik-vec serve v -T u64 --lan
	printf 'key\tvalue\r\na\t1\r\n' | mosaik-map load m -w "$(scaled 60)"
	[ "$(mosaik-map keys m)" = a ]
	printf 'host\tip\nweb1\t10.0.0.1\nweb1\t10.0.0.2\n' >table
	run -0 at_terminal 'mosaik-map load m <table'
	[ "${output##*$'\033[K'}" = $'mosaik-map: note: rows: 3, format: ls, first key: \'host\', repeated keys: 1\r' ]
	run -0 at_terminal 'mosaik-map dump m | mosaik-map load m'
	[[ $output == *"rows: 3, format: dump, first key: 'a', repeated keys: 0"* ]]
	run -0 at_terminal "seq 7 8 | mosaik-vec load v -w $(scaled 60)"
	[[ $output == *"rows: 2, format: ls, first value: '7'"* ]]
	[ "$(at_terminal 'mosaik-map load m -q <table')$(mosaik-map load m <table 2>&1)" = '' ]
}

@test "a raw file arrives unchanged without -F, and other mismatches are reported" {
	{ printf '\0' && head -c 600000 /dev/urandom; } >photo
	transfer() { # FRAMING CONSUMER_OPTION...
		ready mosaik-consume -e s "${@:2}" >copy 2>said
		mosaik-produce -F "$1" s <photo
		status_of "$pid"
	}
	transfer raw
	cmp photo copy
	[ ! -s said ]
	transfer raw -F lines
	grep -q 'adds a line feed' said
	transfer lines -F raw
	grep -q 'was sent as lines' said
	transfer null -F raw
	grep -q 'lacks its NUL bytes' said
	transfer lines
	grep -q 'not lines of text' said
	seq 100000 >photo
	transfer raw -0
	grep -q 'adds a line feed or NUL' said
	transfer raw --prefix 1
	grep -q 'filtered in parts of arbitrary size' said
	background mosaik-consume -e -P 2 s -- cat >copy 2>said
	mosaik-produce -F raw s <photo
	status_of "$pid"
	[ "$(grep -c 'runs the command for each part' said)" = 1 ]
}

@test "a raw copy that lacks its start or end, or joins two inputs, is reported" {
	head -c 600000 /dev/urandom >photo
	mosaik-produce --data d --enqueue -F raw s <photo
	ready mosaik-produce --data d --keep all --follow s </dev/null
	mosaik-consume --peek --from begin --to end s >copy 2>said
	cmp photo copy
	[ ! -s said ]
	warns() { [[ $(mosaik-consume --peek "${@:2}" s 2>&1 >/dev/null) == *"$1"* ]]; }
	warns 'may lack its end' --from begin -c 1
	warns 'may lack its end' --from begin --to 1
	warns 'not read in sequence' --last 1
	mosaik-consume --peek --from begin -c 1 s >part
	mosaik-consume --last 1 s >part
	warns 'the output is empty' --from end --to end
	run ! warns 'raw output' --from begin --to end -F lines
	printf second | mosaik-produce --data d --enqueue -F raw s
	warns 'joined with other data' --from begin --to end
	warns 'joined with other data' --from begin --to end -F whole
	[ "$(mosaik-consume --last 1 s 2>&1)" = second ]
	printf third | mosaik-produce --data d --enqueue -F whole s
	is_last() { [ "$(mosaik-consume -F raw --last 1 s 2>&1)" = third ]; }
	eventually is_last
	warns 'cannot be checked' --from 0 --to 1 -F raw
	printf third | mosaik-produce --data d --enqueue -F whole s
	eventually warns 'joined with other data' --last 2 -F whole
	ready mosaik-consume t u >copy 2>said
	for stream in t u; do printf $stream | mosaik-produce -F raw $stream; done
	eventually grep -qx tu copy
	grep -q 'joined with other data' said
}

@test "a raw copy of an input that is still being sent is reported, for every kind of stream" {
	replicated
	for kind in 'memory --keep 1M --min-consumers 0 --linger inf' 'disk --data d --keep all --follow' 's --replicated'; do
		read -r -a words <<<"$kind"
		mkfifo "${words[0]}"
		exec 8<>"${words[0]}"
		printf half >&8
		background mosaik-produce -F raw -w "$(scaled 60)" "${words[@]}" <"${words[0]}"
		mosaik-consume --peek --from begin -c 1 -W "$(scaled 60)" "${words[0]}"
		[[ $(mosaik-consume --peek --from begin --to end "${words[0]}" 2>&1) == half*'may lack its end'* ]]
		run -65 mosaik-consume --peek --from begin --to end "${words[0]}"
		exec 8>&-
		is_complete() { [ "$(mosaik-consume --peek --from begin --to end "${words[0]}" 2>&1)" = half ]; }
		eventually is_complete
	done
}

@test "a spool that was killed during a raw input does not deliver it as complete" {
	mkfifo input
	exec 8<>input
	ready mosaik-produce --data d -F raw s <input
	printf half >&8
	mosaik-consume --peek -c 1 -W "$(scaled 60)" s
	kill -KILL "$pid"
	status_of "$pid"
	cp -r d again
	background mosaik-produce --data d -F raw s </dev/null
	[[ $(mosaik-consume -e s 2>&1) == half*'may lack its end'* ]]
	status_of "$pid"
	background mosaik-produce --data again -F raw s < <(printf whole)
	[[ $(mosaik-consume -e s 2>&1 >/dev/null) == *'joined with other data'* ]]
}

@test "a renamed output keeps the whole of a raw copy" {
	mkfifo input
	exec 8<>input
	ready mosaik-consume -e s >copy
	local consumer=$pid
	background mosaik-produce -F raw s <input
	printf ab >&8
	eventually grep -qx ab copy
	mv copy copy.1
	printf cd >&8
	exec 8>&-
	status_of "$consumer"
	[ "$(<copy.1)" = abcd ]
}

@test "a signal that also ends the writer of a raw pipe leaves the copy incomplete" {
	ready mosaik-consume -e s >copy 2>said
	local consumer=$pid
	mkfifo input
	exec 8<>input
	background mosaik-produce -F raw s <input
	printf half >&8
	eventually grep -qx half copy
	eventually is_asleep "$pid"
	kill -STOP "$pid"
	eventually grep -q '^State:.T' "/proc/$pid/status"
	kill -TERM "$pid"
	exec 8>&-
	kill -CONT "$pid"
	status_of "$consumer"
	[ "$exit_status" = 74 ]
}

@test "a stopped producer warns that its spool has only a part of a raw input" {
	mkfifo input
	exec 8<>input
	ready mosaik-produce --data d -F raw s <input 2>said
	printf half >&8
	[ "$(mosaik-consume --peek -c 1 -W "$(scaled 60)" s)" = half ]
	kill "$pid"
	status_of "$pid"
	grep -q 'the raw input is incomplete' said
}

@test "a spool knows which records are raw, also after a crash" {
	echo first | mosaik-produce --data d --enqueue s
	ready mosaik-produce --data d --keep all --follow -F raw s < <(printf ab)
	local producer=$pid
	ready mosaik-consume --from begin s >live
	eventually grep -qx ab live
	kill -KILL "$producer"
	status_of "$producer"
	ready mosaik-produce --data d --keep all --follow s </dev/null
	printf cd | mosaik-produce --data d --enqueue -F raw s
	echo last | mosaik-produce --data d --enqueue s
	eventually grep -qx abcdlast live
	[ "$(mosaik-consume --to end --from begin s 2>said)" = $'first\nabcdlast' ]
	[ "$(grep -c 'warning: the raw' said)" = 1 ]
	grep -q 'not exactly one raw input' said
	grep -q 'joined with other data' said
}

@test "the stored framing does not apply to records that version 0.4 has appended" {
	use_sample_network framed
	tar -xzf "$BATS_TEST_DIRNAME/../stores/framing-1.tar.gz"
	ready mosaik-produce --data spool --keep all --follow s </dev/null
	[ "$(mosaik-consume --from 0 --to 4 s)" = $'ab1\n2\n3' ]
	ready mosaik-produce --data spool --keep all --follow enqueued </dev/null
	mosaik-consume --from begin -c 1 enqueued | cmp - <(printf cd)
}

@test "a stored raw input is still known to be complete" {
	use_sample_network framed
	tar -xzf "$BATS_TEST_DIRNAME/../stores/framing-2.tar.gz"
	ready mosaik-produce --data spool --keep all --follow s </dev/null
	[ "$(mosaik-consume --from 0 --to 1 s 2>&1)" = ab ]
}

@test "binary input without -F gets a warning" {
	printf 'a\0b' >photo
	run -0 mosaik-produce --data d --enqueue s <photo
	[[ $output == *'-F raw on both sides'* ]]
	run -0 mosaik-produce --data d --enqueue s < <(cat photo)
	[[ $output == *'has NUL bytes'* ]]
	printf '\xff\xfea\0' >wide
	[ "$(mosaik-produce --data d --enqueue s <wide 2>&1 | grep -c 'warning.*UTF-16')" = 1 ]
	[ "$(mosaik-produce --data d --enqueue -F lines s <photo 2>&1)" = '' ]
}

@test "-F whole without an input is ambiguous on a spool" {
	run -0 mosaik-produce --data d --enqueue -F whole s </dev/null
	[[ $output == *warning*'empty input as a record'* ]]
	[ "$(mosaik-produce --data d --enqueue -F whole -m '' s 2>&1)" = '' ]
	run mosaik-produce --data d --delete-group g -F whole s </dev/null
	[[ $output == *no-group* && $output != *'empty input'* ]]
}

@test "a collector reports an absent source" {
	ready mosaik-produce --data d --collect source -w 0.1 s 2>said
	eventually grep -q "no producer of stream 'source'" said
}

@test "a replicated stream knows which records are raw, also after a restart" {
	replicated
	local replica=$pid
	echo first | publish
	ready mosaik-consume --from begin s >live
	eventually test -s live
	printf ab | publish -F raw
	printf cd | publish -F raw
	echo last | publish
	eventually grep -qx abcdlast live
	kill "$replica"
	status_of "$replica"
	replicated
	[ "$(mosaik-consume --from 2 --to 3 s 2>&1)" = cd ]
	[ "$(mosaik-consume --from 1 --to 3 s 2>said)" = abcd ]
	grep -q 'joined with other data' said
}

@test "a publisher's spool passes on a raw input, also after an outage" {
	head -c 5000000 /dev/urandom >photo
	run -69 mosaik-produce --replicated --data spool -w 0 -F raw s <photo
	replicated
	publish --data spool </dev/null
	mosaik-consume --strict --from begin --to end s >copy 2>said
	cmp photo copy
	[ ! -s said ]
	local next
	next=$(mosaik-stream info s -o next)
	publish --data spool -F raw <photo
	mosaik-consume --strict --from "$next" --to end s >copy 2>said
	cmp photo copy
	[ ! -s said ]
}

@test "a publisher keeps enqueued raw inputs apart from each other, and from lines" {
	replicated
	mosaik-produce --data spool --enqueue -m first s
	for text in ab cd; do printf $text | mosaik-produce --data spool --enqueue -F raw s; done
	publish --data spool </dev/null
	[ "$(mosaik-consume --strict --from 2 --to end s 2>&1)" = cd ]
	run -65 mosaik-consume --strict --from 1 --to end s
	printf ef | mosaik-produce --data spool --enqueue -F raw s
	seq 2 | mosaik-produce --data spool --enqueue s
	publish --data spool </dev/null
	run --separate-stderr mosaik-consume --from begin --to end s
	[ "$output" = $'first\nabcdef1\n2' ]
}

@test "a raw input that a signal has cut is not complete in a replicated stream" {
	replicated
	mkfifo input
	for spool in '' spool; do
		local next
		next=$(mosaik-stream info s -o next)
		exec 8<>input
		printf half >&8
		ready mosaik-produce --replicated ${spool:+--data "$spool"} -w "$(scaled 60)" -F raw s <input
		eventually eval '[ "$(mosaik-stream info s -o next)" -gt "$next" ]'
		kill "$pid"
		status_of "$pid"
		exec 8>&-
		[ -z "$spool" ] || publish --data "$spool" </dev/null
		run -65 mosaik-consume --strict --from "$next" --to end s
	done
}

@test "a stopped publisher warns of a part of a raw input, and sends no part of a whole one" {
	replicated
	for framing in raw whole; do
		mkfifo "$framing"
		exec 8<>"$framing"
		printf half >&8
		ready mosaik-produce --replicated -w "$(scaled 60)" -F "$framing" s <"$framing" 2>"$framing.said"
		eventually eval '! read -r -t 0 -u 8'
		kill "$pid"
		exec 8>&-
		status_of "$pid"
	done
	grep -q 'the raw input is incomplete' raw.said
	grep -q 'stopped inside a record' whole.said
	[ "$(mosaik-consume --from begin --to end s)" = half ]
}

positions_work() { # REWIND_COMMAND...
	[ "$(mosaik-consume --last 3 s 2>&1)" = "$(seq 18 20)" ]
	[ "$(mosaik-consume --last 100 s 2>&1)" = "$(seq 20)" ]
	run -65 mosaik-consume --peek --from 1000 --to end s
	[[ $output == *'ends before offset 1000'* ]]
	[ "$(mosaik-consume --as g --from end-5 -c 1 s 2>&1)" = 16 ]
	run -0 mosaik-consume --as g --from begin -c 1 s
	[[ $output == *'--from is ignored'* ]]
	eventually "$@"
	group_reads_13() { [ "$(mosaik-consume --as g -c 1 -W 5 s)" = 13 ]; }
	eventually group_reads_13
}

@test "the last records of a producer, and a --from that does not apply" {
	ready mosaik-produce --data d --keep all --follow s < <(seq 20)
	mosaik-consume --peek --from begin -c 20 s
	positions_work mosaik-produce --data d --rewind g=end-8 s
}

@test "the last records of a replicated stream, and a --from that does not apply" {
	replicated
	seq 20 | publish
	positions_work mosaik-stream rewind s g end-8
	mosaik-stream trim s end-2
	run -0 mosaik-consume --last 3 s
	[[ $output == *'retains only its last 2 records'*$'\n19\n20' ]]
}

@test "on a terminal, a consumer counts the records that it has used up" {
	seq 100000 >input
	ready mosaik-produce --data d --follow s <input 2>producer.err
	[[ $(at_terminal 'mosaik-consume -c 3 s') == *'note: 3 records were acknowledged and are gone'*--peek* ]]
	[ "$(at_terminal 'mosaik-consume --peek --prefix 4 -c 1 s')" = $'4\r' ]
	[ "$(at_terminal 'mosaik-consume --ack --prefix 4 -c 1 s')" = $'4\r' ]
	[ "$(mosaik-consume -c 1 s 2>&1 | wc -l)" = 1 ]
	run -0 at_terminal 'mosaik-consume s | head -1 >first'
	[[ $output =~ may\ have\ discarded.*note:\ ([0-9]+)\ record ]]
	[ "$(mosaik-consume -c 1 s)" = $(($(<first) + BASH_REMATCH[1])) ]
	ready mosaik-produce -m one memory
	[[ $(at_terminal 'mosaik-consume -e memory') == *'1 record was acknowledged'* ]]
	run -69 mosaik-stream info s
	[[ $output == *'it is a plain stream'* ]]
}

@test "only a consumer group uses up the records of a replicated stream" {
	replicated
	publish -m one
	[ "$(at_terminal 'mosaik-consume --from begin -c 1 s')" = $'one\r' ]
	[[ $(at_terminal 'mosaik-consume --as g --from begin -c 1 s') == *'gone for this consumer group'* ]]
}

@test "a filtered group and a peek that starts no producer get hints on a terminal" {
	background script -qefc 'mosaik-consume --as pool --prefix t s' /dev/null </dev/null >consumer.err
	mosaik-produce --data d -m two s
	eventually grep -q "no consumer's filter matches" consumer.err
	ready mosaik-produce -m one other 2>producer.err
	background script -qefc 'mosaik-consume --peek other' /dev/null </dev/null >peek.err
	eventually grep -q 'waiting for a consumer without --peek' peek.err
}

@test "counting a stream without retention says why it finds no record" {
	mkfifo input
	ready mosaik-produce s <>input 2>producer.err
	seq 3 >input
	run -0 mosaik-consume --last 10 s
	[[ $output == *'has no retained record'* ]]
	ready mosaik-consume s >received
	eventually grep -qx 3 received
	eventually sh -c 'mosaik-consume --peek --from begin --to end s 2>&1 | grep -q "has no retained record"'
}

@test "reading a trimmed replicated stream gives no advice for other streams" {
	replicated
	publish -m tea
	mosaik-stream trim s end
	run -0 mosaik-consume --from begin --to end s
	[ -z "$output" ]
}

@test "a push over another job is refused without --replace" {
	ready mosaik-pqueue serve q --expect 1 --lan 2>queue.err
	run -0 mosaik-pqueue push q 1 resize a.jpg -w "$(scaled 60)"
	run -0 mosaik-pqueue push q 1 resize b.jpg --if-absent
	[[ $(mosaik-pqueue ls q) == *a.jpg ]]
	run -0 mosaik-pqueue push q 1 resize b.jpg --replace
	[ -z "$output" ]
	[ -z "$(mosaik-pqueue push q 2 resize b.jpg 2>&1)" ]
	run -1 mosaik-pqueue push q 1 resize c.jpg
	[[ $output == *error*--replace* && $(mosaik-pqueue ls q) == *b.jpg ]]
}

@test "--idle 0 asks the producer before it exits" {
	ready mosaik-produce --data d --follow s </dev/null
	finds_nothing() { mosaik-consume --idle 0 s || [ $? = 1 ]; }
	eventually finds_nothing
	mosaik-produce --data d --enqueue -m one s
	eventually mosaik-consume --idle 0 s
}

@test "a group member warns if its reader exits" {
	background mosaik-produce s < <(seq 100000)
	mosaik-consume --as g s 2>said | head -1 || true
	grep -q 'the group does not get' said
}

@test "--arg warns once of a list from Windows" {
	ready mosaik-produce s < <(printf 'a\r\nb\r\n')
	run -0 mosaik-consume -e --arg s -- true
	[ "$(grep -c 'carriage return' <<<"$output")" = 1 ]
}

@test "produce warns of a -w that has no effect" {
	run mosaik-produce --data d -w 1m --linger 0 -m record s
	[[ $output == *'-w has no effect'* ]]
	run -69 mosaik-produce --data d -w 0.1 --min-consumers 1 -m record s
	[[ $output != *'no effect'* ]]
}

@test "a command that ignores its record gets one warning" {
	ready mosaik-pqueue serve q --expect 1 --lan 2>queue.err
	seq 9 | mosaik-pqueue add q 1 - -w "$(scaled 60)"
	ready mosaik-produce --data d --follow s < <(echo && seq 8) 2>producer.err
	for worker in 'mosaik-pqueue work q' 'mosaik-consume --as g s'; do
		for command in '-- cat' '-- cat /dev/stdin' '-- wc -c' '--arg -- echo' '-- true' '-- printenv MOSAIK_NETWORK'; do
			run -0 sh -c "$worker -c 1 $command"
			[[ $output != *'did not read'* ]]
		done
		run -0 sh -c "$worker -c 3 -- echo"
		[ "$(grep -c 'did not read the record.*--arg' <<<"$output")" = 1 ]
	done
	mosaik-pqueue add q 1 ''
	mosaik-pqueue add q 2 v
	run -0 mosaik-pqueue work q -c 2 -- echo
	[[ $output == *'did not read the record'* && $(mosaik-pqueue len q) == 0 ]]
}

@test "on a terminal, a consumer says why it does not exit with its producer" {
	background script -qefc 'mosaik-consume -c 2 s >out' /dev/null </dev/null >consumer.err
	mosaik-produce -m one s
	eventually grep -q 'waiting for the next one; -e exits' consumer.err
	mosaik-produce -m two s
	status_of "$pid"
	[ "$(xargs <out)" = 'one two' ]
}

@test "load refuses columns in another order, and warns of a header that looks like a number" {
	warns() { # TEXT INPUT COMMAND...
		run -0 "${@:3}" -w "$(scaled 60)" < <(printf %b "$2")
		[[ $output == *"$1"* ]]
	}
	ready mosaik-pqueue serve q --expect 1 --lan 2>queue.err
	ready mosaik-map serve m --types str:f64 --expect 1 --lan 2>map.err
	run -65 mosaik-pqueue load q --header -w "$(scaled 60)" <<<$'ID,Prio,Task\r\n7,1,x\r\n8,2,y\r'
	[[ $output == *'another order'* ]]
	for separator in ',' '\t'; do
		rows='ID,Rank,Task\r\n7,1,x\r\n8,1,y\r\n'
		warns 'line 3 repeats a key' "${rows//,/"$separator"}" mosaik-pqueue load q --header --replace
		warns --header "Name${separator}2024\r\n" mosaik-map load m
	done
	warns 'line 2 repeats a key, so it replaces' '1\tj1\tx\n1\tj1\ty\n' mosaik-pqueue load q --replace
	warns 'the earlier row stays' '1\tj2\told\n1\tj2\tnew\n' mosaik-pqueue load q --if-absent
	[ "$(mosaik-pqueue get q j2 -o value)" = old ]
	warns 'line 1 is used like the others' 'Server\r\nweb1\r\n' mosaik-pqueue add q 1 -
	# Comparing all keys would take quadratic time.
	warns 'line 10003 repeats a key' "$(seq -f %g,1 10001)\n10001,2\n10000,2\n" mosaik-map load m
}

@test "load warns if it reads a table as plain lines, or with another separator" {
	warns() { # TEXT FILE CONTENT KIND OPTION...
		printf %b "$3" >"$2"
		run -0 "mosaik-$4" load s "${@:5}" -w "$(scaled 60)" <"$2"
		[[ $output == *"$1"* && ${output:+x} == "${1:+x}" ]]
	}
	for kind in map vec set; do ready "mosaik-$kind" serve s --expect 1 --lan 2>"$kind.err"; done
	warns '' sorted.tsv 'body\tmoons\nearth\t1\n' map
	warns '' sorted.tsv 'body\tmoons\nearth\t1\n' map --header
	warns '' sorted.txt 'body\tmoons\nearth\t1\n' map
	warns '' year.txt 'body\t2024\nearth\t1\n' map
	warns '' ls.txt 'earth\t1\nmars\t2\n' map
	warns '--separator tab' tabs.txt 'Doe, J\t1\n' map --format csv
	for kind in vec set; do
		warns --header excel.txt 'Email\r\na@b\r\n' "$kind"
		warns '' calc.txt 'User ID\na\n' "$kind"
		warns '' calc.txt 'Order No.\n17\n' "$kind"
		warns '' calc.txt 'Name,City\nAl,Rome\n' "$kind"
		warns '' names.txt 'Alice\nBob\n' "$kind"
		warns '' calc.CSV 'email\na@b\n' "$kind"
		warns '--format csv' two.csv 'name,n\na,1\n' "$kind" --header
		warns 'loaded whole' two.tsv 'name\tn\na\t1\n' "$kind" --header
		warns 'not closed' cell.txt 'a\n"x\ny"\n' "$kind"
		warns '' calc.csv 'email\na@b\n' "$kind" --header
		warns '' calc.csv 'a,1\n' "$kind" --format ls
		warns '' lines.txt 'Hello, world\n' "$kind"
		"mosaik-$kind" clear s
		warns '' named.csv 'sep=;\nemail\na@b\n' "$kind" --header
		warns '' mac.csv 'email\rc@d\re@f' "$kind" --header
		[ "$("mosaik-$kind" ls s | xargs)" = 'a@b c@d e@f' ]
		run -65 "mosaik-$kind" load s --header <<<$'email\ra@b'
		[[ $output == *'rows after a CR'* ]]
		warns --separator two.csv 'name;n\na;1\n' "$kind" --header --format csv
	done
}

@test "a peers file applies in any format that an editor saves" {
	local address format
	address=$(free_address)
	ready mosaik-map serve m --lan -b "$address"
	(umask 077 && echo "$MOSAIK_NETWORK" >net && : >net.peers)
	for format in 'cat' 'sed s/$/\\r/' 'sed 1s/^/\\xef\\xbb\\xbf/' 'sed 1s/$/\\x20/' 'tr \\n \\r' 'iconv -t UTF-16' \
		'iconv -t UTF-32' 'sed 1i#\ für\ uns | iconv -f UTF-8 -t UTF-16' tac 'sed s/.*/\"\&\"/'; do
		printf '# mosaik peers\n%s\n' "$address" | sh -c "$format" >net.peers
		mosaik-map put m k "$format" --no-local --network-file net -w "$(scaled 60)"
	done
	printf '# mosaik peers\n%s\0\n' "$address" >net.peers
	run -78 mosaik-map len m --no-local --network-file net
	[[ $output == *'contains a NUL byte'* ]]
}

@test "quotes or a comment in a network file get a warning" {
	for secret in "\"$MOSAIK_NETWORK\"" "$MOSAIK_NETWORK # ours" "$MOSAIK_NETWORK"$'\xc2\xa0'; do
		(umask 077 && echo "$secret" >net)
		run -0 env -u MOSAIK_NETWORK mosaik-bootstrap --network-file net --config <(echo 'tag a') --check
		[[ $output == *'includes its quotes, comment or no-break space'* ]]
	done
}
