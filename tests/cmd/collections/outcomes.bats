#!/usr/bin/env bats
# Done jobs, results, times and schedules of a queue, and the cause of a failure.
# tests/run: sanitized
# shellcheck disable=SC2154,SC2016  # bats sets $stderr; the jobs expand their own variables
load ../helper
load ../gateway
load ../pool

has_len() { [ "$(mosaik pqueue len jobs "${@:2}")" = "$1" ]; }
shows() { [ "$(mosaik pqueue get jobs "$1" -o "$2" | xargs)" = "$3" ]; } # KEY COLUMNS TEXT
member() { mosaik pqueue get jobs "$1" -j | jq -r ".$2"; }
is_dated() { [ "$(member "$1" "$2")" != null ]; }
has_succeeded() { [ "$(member "$1" last_run)" = "done" ]; }
serve() { ready mosaik pqueue -q serve jobs --lan --expect 1 "$@"; }
keep() { serve "$@" && mosaik pqueue edit jobs --keep-done 1h -w "$(scaled 20)"; }

@test "a result includes what a child prints after the command's exit" {
	keep
	mosaik pqueue push jobs 1 a hello
	mosaik pqueue work jobs --reply -c 1 -- sh -c 'cat; { while [ -e /proc/$$ ]; do :; done; echo late; } &'
	[ "$(mosaik pqueue result jobs a | xargs)" = 'hello late' ]
}

@test "a done job keeps its result, is pushed only once, and expires" {
	serve --capacity 1
	mosaik pqueue push jobs 1 a hello -w "$(scaled 20)"
	run -78 mosaik pqueue work jobs --reply -- cat
	run -78 mosaik pqueue result jobs a
	[[ $output == *"error[not-kept]"*"'mosaik pqueue edit jobs --keep-done 7d"* ]]
	mosaik pqueue edit jobs --keep-done 1h
	run -124 mosaik pqueue result jobs a
	run -1 mosaik pqueue result jobs b -w 1h
	run -64 mosaik pqueue work jobs --reply --batch 2 -- cat

	background mosaik pqueue result jobs a -w "$(scaled 60)" >printed
	mosaik pqueue work jobs --reply -c 1 -- sh -c 'tr a-z A-Z; printf "\0\377"'
	wait "$pid"
	printf 'HELLO\n\0\377' | cmp - printed
	has_len 0 && has_len 1 --done
	shows a state,try 'done 1'
	[ "$(mosaik pqueue get jobs a)" = $'1\ta\thello' ]
	[ "$(mosaik pqueue ls jobs --done -j | jq -r .result_b64)" = "$(base64 <printed)" ]
	mosaik pqueue wait jobs a --absent
	[ "$(mosaik pqueue push jobs 1 a other --if-absent -j)" = '{"added":false}' ]
	[ "$(mosaik pqueue push jobs 1 a other -j)" = '{"added":true}' ]
	has_len 0 --done

	mosaik pqueue work jobs --reply -c 1 --persistent-json -- jq -c --unbuffered '{id, ok: true, result: {n: 1}}'
	[ "$(mosaik pqueue result jobs a)" = '{"n":1}' ]
	mosaik pqueue push jobs 1 b x
	mosaik pqueue take jobs
	mosaik pqueue rm jobs a
	[ "$(mosaik pqueue ls jobs --done -o key)" = b ]
	mosaik pqueue edit jobs --keep-done 1ms
	eventually has_len 0 --done
}

@test "result reaches a local replica without a QUIC handshake" {
	[ -z "${SAN:-}${SANITIZED:-}" ] || skip "sanitizer builds link the QUIC libraries"
	keep
	mosaik pqueue push jobs 1 a hello
	mosaik pqueue work jobs --reply -c 1 -- cat
	# A client falls back to QUIC if the Unix socket answers late.
	needs_no_quic() { LD_DEBUG=files mosaik-pqueue result jobs a -w 1h >printed 2>loaded && ! grep -q libngtcp2 loaded; }
	eventually needs_no_quic
	[ "$(<printed)" = hello ]
}

@test "a result of 64 KiB is stored, and a larger one fails its job at once" {
	keep
	printf '1,a,65536\n2,b,65537\n' | mosaik pqueue load jobs --format csv
	mosaik pqueue work jobs -q --reply -c 2 --arg -- sh -c 'head -c "$1" /dev/zero' sh
	[ "$(mosaik pqueue result jobs a | wc -c)" = 65536 ]
	run -65 mosaik pqueue result jobs b
	[[ $output == *"job 'b' has failed with exit status 65: its result exceeds 64 KiB"* ]]
}

@test "--keep-stderr stores the end of stderr, and passes all of it on" {
	serve --attempts 1
	printf '1,a,x\n2,b,y\n3,c,z\n' | mosaik pqueue load jobs --format csv -w "$(scaled 20)"
	mosaik pqueue work jobs -q -c 1 -- sh -c 'echo secret >&2; exit 3'
	mosaik pqueue work jobs -q -c 2 --keep-stderr -- sh -c '[ "$MOSAIK_KEY" = c ] || seq 100000 >&2; exit 4' 2>errors
	seq 100000 | cmp - <(grep -x '[0-9]*' errors)
	[ "$(member a last_error) $(member b status) $(member c last_error)" = 'null 4 null' ]
	[ "$(member b last_error)" = "$(seq 100000 | tail -c 257)" ]
	[ "$(mosaik pqueue failed jobs)" = "$(mosaik pqueue ls jobs --failed)" ]
	[ "$(mosaik pqueue failed jobs | awk -F '\t' '{ print NF }' | xargs)" = '5 5 5' ]
	[[ $(mosaik pqueue failed jobs -o key,status,failed_at) == $'a\t3\t'2???-*Z$'\nb\t4'* ]]
	[[ $(script -qec 'mosaik pqueue failed jobs' /dev/null) == *$'\t4\t'*'99999\n100000'* ]]
}

@test "a job waits for its time, and a schedule repeats until it is removed" {
	keep --attempts 1
	mosaik pqueue push jobs 1 late x --at 2200-01-01Z
	mosaik pqueue add jobs 1 past --at 2020-01-01 >/dev/null
	[ "$(member late ready_at) $(mosaik pqueue take jobs -o value)" = '7258118400000 past' ]
	for wrong in '--at noon' '--at 2300-01-01' '--every 0' '--every inf' '--every 1h --delay 1s'; do
		# shellcheck disable=SC2086
		run -64 mosaik pqueue push jobs 1 a x $wrong
	done

	mosaik pqueue push jobs 1 tick x --every 1s
	[ "$(mosaik pqueue push jobs 1 tick x --every 1s -j)" = '{"added":false}' ]
	mosaik pqueue work jobs -q -c 1 --keep-stderr -- sh -c 'echo broken >&2; exit 3'
	run -65 mosaik pqueue result jobs tick
	[ "$(member tick last_run) $(member tick last_error)" = 'failed broken' ]
	has_len 0 --failed
	mosaik pqueue work jobs -c 1 --reply -- echo repaired
	[ "$(mosaik pqueue result jobs tick) $(member tick last_run)" = 'repaired done' ]
	mosaik pqueue rm jobs tick
	run -1 mosaik pqueue get jobs tick
}

@test "the gateway stores and awaits results, and takes times and periods" {
	serve
	gateway api
	post 200 pqueue/jobs/push '{"priority":1,"key":"a","value":"x"}' '{"added":true}'
	post 409 pqueue/jobs/result '{"key":"a"}' '*not-kept*'
	post 200 pqueue/jobs/claim '{"ttl":600}'
	local lease
	lease=$(jq -c '{lease}' <<<"$reply")
	post 409 pqueue/jobs/ack "$(jq -c '.result = "early"' <<<"$lease")" '*not-kept*'
	mosaik pqueue edit jobs --keep-done 1h
	post 504 pqueue/jobs/result '{"key":"a","wait":0.05}'
	post 404 pqueue/jobs/result '{"key":"b","wait":600}'
	post 400 pqueue/jobs/ack "$(jq -c '.result = "x" * 65537' <<<"$lease")" '*too-large*'
	post_later pqueue/jobs/result '{"key":"a","wait":600}' >result
	local waiter=$pid
	post 200 pqueue/jobs/ack "$(jq -c '.result = {n: 1}' <<<"$lease")"
	wait "$waiter"
	[ "$(jq -r '.state, .result' result | xargs -d '\n')" = 'done {"n":1}' ]
	post 200 pqueue/jobs/push '{"priority":1,"key":"a","value":"x","if_absent":true}' '{"added":false}'
	post 200 pqueue/jobs/len '{"done":true}' '{"count":1}'

	post 400 pqueue/jobs/push '{"priority":1,"key":"b","value":"x","at":"noon"}'
	post 200 pqueue/jobs/push '{"priority":1,"key":"b","value":"x","at":"2200-01-01Z","every":"24h"}'
	post 200 pqueue/jobs/ls '{"delayed":true}' '*"ready_at":7258118400000,"every_ms":86400000,"last_run":null}'
	post 200 pqueue/jobs/push '{"priority":1,"key":"c","value":"x"}'
	post 200 pqueue/jobs/claim
	post 200 pqueue/jobs/fail "$(jq -c '{lease, reject: true, error: "bad"}' <<<"$reply")"
	post 409 pqueue/jobs/result '{"key":"c"}' '*"error":"failed"*"last_error":"bad"*'
	post 200 pqueue/jobs/failed '' '*"key":"c"*'
}

@test "stored results and schedules open, and a dump and a backup keep them" {
	tar -xzf "$BATS_TEST_DIRNAME/../../stores/outcomes-1.tar.gz" --no-same-owner
	use_sample_network stored
	start h1
	export MOSAIK_WAIT
	MOSAIK_WAIT=$(scaled 30)
	for name in early late; do
		[ "$(mosaik pqueue result jobs "done-$name")" = "$name" ]
		eventually is_dated "every-$name" failed_at
		shows "every-$name" state,ready_at,status,last_error "delayed 2200-01-01T00:00:00Z 3 $name"
		shows "at-$name" ready_at 2200-01-01T00:00:00Z
	done
	mosaik pqueue dump jobs >dumped
	[ "$(wc -l <dumped)" = 6 ]

	mosaik pqueue create copy -q --replicas 1
	run -78 mosaik pqueue load copy <dumped
	mosaik pqueue edit copy --keep-done 3650d
	mosaik pqueue load copy --replace <dumped
	mosaik pqueue dump copy | cmp - dumped

	mosaik pqueue destroy jobs --force
	mosaik backup restore --create --all saved
	eventually is_dated every-late failed_at
	mosaik pqueue dump jobs | jq -c 'del(.mosaik.finished_at)' | cmp - <(jq -c 'del(.mosaik.finished_at)' dumped)
}

@test "a changed schedule keeps its due run, and refuses a single run at another time" {
	keep
	mosaik pqueue push jobs 1 tick x --every 24h --at 2200-01-01Z
	for later in '--at 2201-01-01Z' '--delay 1h' '--delay 1h --replace' '--delay 1h --replace --evict'; do
		# shellcheck disable=SC2086
		run -1 mosaik pqueue push jobs 1 tick x $later
		[[ $output == *"error[exists]"*repeats*"does not repeat"* ]]
	done
	mosaik pqueue push jobs 2 tick x --every 24h --at 2200-01-01Z
	shows tick state,ready_at 'delayed 2200-01-01T00:00:00Z'

	mosaik pqueue push jobs 2 tick x
	mosaik pqueue push jobs 3 tick x --every 24h --at 2200-01-01Z
	has_len 1
	background mosaik pqueue work jobs -q --reply -F raw -- sh -c '[ -e started ] && exec cat; touch started; exec tail -f started'
	eventually test -e started
	mosaik pqueue push jobs 3 tick y --replace --every 1h --at 2201-01-01Z
	eventually shows tick state,ready_at 'delayed 2201-01-01T00:00:00Z'
	[ "$(mosaik pqueue result jobs tick)" = y ]
}

@test "rm-range and --evict spare a schedule that is due" {
	serve --capacity 3
	mosaik pqueue push jobs 1 tick x --every 24h --at 2200-01-01Z -w "$(scaled 20)"
	mosaik pqueue push jobs 1 tick x
	printf '3,a,x\n5,b,x\n' | mosaik pqueue load jobs --format csv
	run -1 mosaik pqueue push jobs 2 low x --evict
	mosaik pqueue push jobs 4 c x --evict
	[ "$(mosaik pqueue ls jobs -o key | xargs)" = 'tick c b' ]
	mosaik pqueue rm-range jobs ..
	[ "$(mosaik pqueue ls jobs -o key) $(member tick every_ms)" = 'tick 86400000' ]
}

@test "a list of delayed jobs loads with their delays" {
	serve
	mosaik pqueue push jobs 1 late x --delay 10h -w "$(scaled 20)"
	ready_at=$(member late ready_at)
	mosaik pqueue ls jobs --delayed -j >listed
	echo '{"priority":1,"key":"past","value":"x","state":"delayed","ready_at":1000}' >>listed
	mosaik pqueue clear jobs
	mosaik pqueue load jobs <listed
	[ "$(member late state) $(member past state)" = 'delayed ready' ]
	(($(member late ready_at) > ready_at - 60000 && $(member late ready_at) < ready_at + 3600000))
	run -65 mosaik pqueue load jobs <<<'{"priority":1,"key":"k","value":"x","ready_at":"noon"}'
}

@test "a job that has timed out keeps its stderr" {
	serve --attempts 1
	mosaik pqueue push jobs 1 slow x -w "$(scaled 20)"
	# The job may time out before its shell has printed anything.
	times_out() {
		mosaik pqueue retry jobs --all
		mosaik pqueue work jobs -q -c 1 --keep-stderr --job-timeout 300ms -- sh -c 'echo stuck >&2; exec tail -f /dev/null'
		[[ "$(member slow status) $(member slow last_error)" = '124 stuck'* ]]
	}
	eventually times_out
}

@test "schedules that have failed in a batch run alone, even if a period is too short for the halving" {
	keep --backoff 1h
	for key in a b c d; do
		mosaik pqueue push jobs 1 "$key" "$key" --every 1s
	done
	eventually has_len 4
	background mosaik pqueue work jobs -q --batch 4 -- sh -c '! grep -qx a'
	for key in b c d; do
		eventually has_succeeded "$key"
	done
	[ "$(member a last_run)" = failed ]
}

@test "a restore neither drops done jobs nor erases them unasked" {
	keep
	mosaik pqueue push jobs 1 a first
	mosaik pqueue work jobs -c 1 --reply -- cat
	mosaik backup save saved jobs
	[ "$(mosaik backup list saved -o entries)" = 1 ]
	mosaik pqueue push jobs 1 b second
	mosaik pqueue work jobs -c 1 --reply -- cat
	run -65 mosaik backup restore saved --all
	[[ $output == *"error[not-empty]"*"has 2 entries"* ]]
	has_len 2 --done

	mosaik pqueue edit jobs --keep-done none
	mosaik pqueue push jobs 1 c third
	run -78 mosaik backup restore saved jobs
	[[ $output == *"error[not-kept]"*"mosaik pqueue edit jobs --keep-done 1h"* ]]
	has_len 1
	mosaik pqueue edit jobs --keep-done 1h
	mosaik backup restore saved jobs
	[ "$(mosaik pqueue result jobs a)" = first ]
}
