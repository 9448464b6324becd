#!/usr/bin/env bats
# The retry policy of a queue, its pause, and the states of its jobs.
# tests/run: sanitized
# shellcheck disable=SC2154,SC2016  # bats sets $stderr; the jobs expand their own variables
load ../helper
load ../gateway
load ../pool

has_len() { [ "$(mosaik pqueue len jobs "${@:2}")" = "$1" ]; }
has_info() { [ "$(mosaik pqueue info jobs -o "$1" | xargs)" = "$2" ]; }
member() { mosaik pqueue get jobs "$1" -j | jq -r ".$2"; }
serve() { ready mosaik pqueue -q serve jobs --lan --expect 1 "$@"; }

@test "the queue's attempts and backoff apply to every worker, and a worker's own limit wins" {
	start h1
	mosaik pqueue create jobs -q --replicas 1 --attempts 3 --backoff 10ms..20ms
	has_info attempts,backoff '3 10ms..20ms'
	mosaik pqueue push jobs 1 a x
	run -0 mosaik pqueue work jobs -c 3 -- false
	[[ $output == *'retrying in 10 ms'*'retrying in 20 ms'*'attempt 3: exit status 1; marking it as failed' ]]
	has_len 1 --failed

	mosaik pqueue retry jobs a
	mosaik pqueue work jobs -q -c 1 --retry 0 -- false
	has_len 1 --failed
	mosaik pqueue retry jobs a
	mosaik pqueue work jobs -q -c 4 --attempts inf -- false
	has_len 0 --failed

	mosaik pqueue edit jobs --attempts inf --backoff 1h
	[ "$(mosaik pqueue info jobs -j -o attempts,backoff)" = '{"attempts":null,"backoff":"1h"}' ]
	for range in 0 2s..1s 1s.. ..1s 1s..inf 31d; do run -64 mosaik pqueue edit jobs --backoff "$range"; done
}

@test "a job shows its last error during its backoff" {
	serve --backoff 1h
	mosaik pqueue push jobs 1 a x
	mosaik pqueue work jobs -q -c 1 --persistent -- sh -c 'read -r _ id _ && echo "err $id no database" && cat'
	[ "$(mosaik pqueue ls jobs --delayed -j | jq -r .last_error)" = 'no database' ]
	mosaik pqueue retry jobs --now a
	run -1 mosaik pqueue take jobs -- false
	[ "$(mosaik pqueue ls jobs --delayed -j | jq -r .last_error)" = null ]
}

@test "a backoff survives a restart, and retry --now ends it without resetting the attempts" {
	serve --data data --backoff 1h
	local server=$pid began
	mosaik pqueue push jobs 1 a x
	mosaik pqueue push jobs 1 later x --delay 1d
	[ "$(member a state) $(member a ready_at)" = 'ready null' ]
	began=$(now_ms)
	run -1 mosaik pqueue take jobs -- false
	ready_at=$(member a ready_at)
	((ready_at >= began + 3599000 && ready_at <= $(now_ms) + 4501000)) # with jitter
	kill "$server" && status_of "$server"
	serve --data data --backoff 1h
	[ "$(member a state) $(member a ready_at)" = "delayed $ready_at" ]
	[ "$(mosaik pqueue ls jobs --delayed -o key | xargs)" = 'a later' ]
	mosaik pqueue ls jobs --delayed -j | jq -se --argjson at "$ready_at" \
		'map([.status, .last_error]) == [[1, null], [null, null]] and .[0].ready_at == $at and .[1].ready_at > $at'
	has_len 0 --running

	run -1 mosaik pqueue retry jobs --now later
	mosaik pqueue retry jobs --now
	run -1 mosaik pqueue retry jobs --now
	mosaik pqueue retry jobs --now --all
	run -64 --separate-stderr mosaik pqueue dismiss jobs a
	[[ $stderr == *'rm STORE KEY'* ]]
	has_len 1 --delayed
	run -1 mosaik pqueue take jobs -- sh -c 'echo "$MOSAIK_TRY"; exit 1'
	[ "$output" = 2 ]
	mosaik pqueue set jobs a corrected
	[ "$(member a state)" = ready ]
}

@test "a pause stops waiting workers and takes, and pause -w returns when nothing runs" {
	serve
	mkfifo go
	exec 8<>go
	background mosaik pqueue work jobs -P 2 -c 3 -- sh -c 'read -r _ <go; echo "$MOSAIK_KEY" >>finished'
	local worker=$pid
	mosaik pqueue push jobs 1 a x
	eventually has_len 1 --running
	[ "$(member a state)" = running ]
	run -124 mosaik pqueue pause jobs -w 2s
	[[ $output == *'is paused, but 1 job is still running'* ]]
	has_info on_hold yes
	mosaik pqueue push jobs 1 b x
	mosaik pqueue push jobs 1 c x
	run -1 mosaik pqueue take jobs
	run -1 mosaik pqueue take jobs -- true
	background mosaik pqueue pause jobs -w inf
	printf '\n\n\n' >&8
	status_of "$pid"
	[ "$exit_status" = 0 ]
	has_len 2
	[ "$(cat finished)" = a ]

	mosaik pqueue resume jobs
	mosaik pqueue resume jobs
	status_of "$worker"
	[ "$(sort finished | xargs)" = 'a b c' ]
	has_info on_hold no
}

@test "a restore keeps the pause and the settings of its target, and the backoff of a job" {
	serve
	mosaik pqueue edit jobs --backoff 1h
	mosaik pqueue push jobs 1 a x
	run -1 mosaik pqueue take jobs -- false
	mosaik backup save saved jobs
	mosaik pqueue pause jobs
	mosaik backup restore saved jobs
	has_info on_hold,backoff 'yes 1h'
	mosaik pqueue retry jobs --now a
	run -1 mosaik pqueue take jobs
	mosaik pqueue resume jobs
	run -0 mosaik pqueue work jobs -c 1 -- false
	[[ $output == *'attempt 2: exit status 1; retrying in 3600 s' ]]
}

@test "the gateway pauses a queue, wakes a waiting claim, and fails a job by the queue's policy" {
	serve --backoff 1h --attempts 2
	gateway api
	mosaik pqueue push jobs 1 a x
	post 200 pqueue/jobs/pause '{}'
	post 404 pqueue/jobs/claim '{}'
	post_later pqueue/jobs/claim '{"wait":60}' >claim
	post 200 pqueue/jobs/resume '{}'
	eventually grep -q lease claim
	post 200 pqueue/jobs/fail "$(lease_of "$(cat claim)")"
	post 200 pqueue/jobs/get '{"key":"a"}'
	jq -e --argjson now "$(now_ms)" '.state == "delayed" and .ready_at > $now + 3000000' <<<"$reply"
	mosaik pqueue retry jobs --now
	post 200 pqueue/jobs/claim '{}'
	post 200 pqueue/jobs/fail "$(lease_of "$reply")"
	[ "$(member a state)" = failed ]
}

# claim MEMBERS: sets `leases` to the member that names the leases, and `keys` to the claimed keys.
claim() {
	post 200 pqueue/jobs/claim "{$1}"
	leases=$(jq -sc '{leases: map(.lease)}' <<<"$reply" | tr -d '{}') keys=$(jq -r .key <<<"$reply" | xargs)
}

@test "a claim with count gives a batch, which halves until the bad job fails alone with its error" {
	serve --attempts 4 --backoff 1h
	gateway api
	printf '1,%s,x\n' a b c d e | mosaik pqueue load jobs --format csv
	claim '"count":4,"ttl":600'
	[ "$keys" = 'a b c d' ]
	jq -se 'map(.token) | . == unique' <<<"$reply"
	post 200 pqueue/jobs/renew "{$leases}"
	post 200 pqueue/jobs/fail "{$leases,\"reject\":true}"
	claim '"count":4'
	[ "$keys" = 'a b' ]
	post 200 pqueue/jobs/release "{$leases}"
	claim '"count":4'
	jq -se 'map(.try) == [2, 2]' <<<"$reply"
	post 200 pqueue/jobs/fail "{$leases,\"reject\":true}"
	claim '"count":4'
	[ "$keys" = a ]
	post 200 pqueue/jobs/fail "{$leases,\"reject\":true,\"status\":65,\"error\":\"no such user\"}"
	[ "$(mosaik pqueue ls jobs --failed -j | jq -c '[.key, .try, .status, .last_error]')" = '["a",3,65,"no such user"]' ]

	mosaik pqueue rm jobs b
	claim '"count":4'
	[ "$keys" = 'c d' ]
	post 504 pqueue/jobs/pause '{"wait":0.2}'
	mosaik pqueue set jobs d changed
	post 410 pqueue/jobs/ack "{$leases}"
	jq -e '.found == [{index: 1}]' <<<"$reply"
	post 200 pqueue/jobs/pause '{"wait":60}'
	[ "$(mosaik pqueue ls jobs -o key | xargs)" = 'd e' ]
}

@test "a batch ends at the size of a result, and a large job comes first" {
	serve
	gateway api
	for job in a b c; do head -c 70000 /dev/zero | tr '\0' x | mosaik pqueue push jobs 1 "$job" -; done
	mosaik pqueue set jobs b small
	claim '"count":10'
	[ "$keys" = 'a b' ]
	post 200 pqueue/jobs/ack "{$leases}"
	has_info entries 1
}

@test "stored pauses, errors and backoffs open from a snapshot and from the log" {
	tar -xzf "$BATS_TEST_DIRNAME/../../stores/retries-1.tar.gz" --no-same-owner
	use_sample_network stored
	start h1
	eventually has_info on_hold,attempts,backoff 'yes 3 30d'
	[ "$(mosaik pqueue ls jobs --failed -j | jq -r .last_error | xargs)" = 'early late' ]
	mosaik pqueue retry jobs --now --all
	mosaik pqueue resume jobs
	[ "$(mosaik pqueue take jobs -w 30s -- printenv MOSAIK_KEY MOSAIK_TRY | xargs)" = 'waiting 2' ]
}

@test "stored exchanges open from the log, and the error of a job in its backoff from a snapshot" {
	tar -xzf "$BATS_TEST_DIRNAME/../../stores/exchanges-1.tar.gz" --no-same-owner
	use_sample_network stored
	serve --data data
	[ "$(mosaik pqueue ls jobs --delayed -j -w "$(scaled 20)" | jq -r '.key, .last_error' | xargs)" = 'a early g late' ]
	[ "$(mosaik pqueue ls jobs -o key)" = h ]
	has_info entries 3
}

has_reason() { post 404 pqueue/jobs/claim '{}' "*\"reason\":\"$1\"*"; }

@test "a claim that gets nothing says why" {
	serve --attempts 2 --backoff 1h
	gateway api
	has_reason empty
	mosaik pqueue push jobs 1 a x
	claim '"ttl":3600'
	has_reason running
	post 200 pqueue/jobs/release "{$leases,\"delay\":3600}"
	has_reason delayed
	run -1 mosaik pqueue work jobs --idle 0 -- true
	mosaik pqueue rm jobs a
	mosaik pqueue push jobs 1 b x
	run -1 mosaik pqueue take jobs -- false
	has_reason backoff
	mosaik pqueue pause jobs
	has_reason on-hold
	run -1 mosaik pqueue take jobs -- true
	[[ $output == *'on hold'* ]]
	mosaik pqueue resume jobs
	mosaik pqueue retry jobs --now
	run -1 mosaik pqueue take jobs -- false
	has_reason failed
}

@test "jitter spreads the backoffs of jobs by up to a quarter, and leaves a requested delay alone" {
	serve --backoff 4h
	gateway api
	printf '1,%s,x\n' a b c d | mosaik pqueue load jobs --format csv
	for delay in '' '' '' ',"delay":"4h"'; do
		claim ''
		post 200 pqueue/jobs/fail "{$leases$delay}"
	done
	mosaik pqueue ls jobs --delayed -j | jq -se 'map((.ready_at - .failed_at) / 60000 | round) |
		.[3] == 240 and (.[:3] | min >= 240 and max <= 300 and (unique | length) == 3)'
}

@test "a renewal extends a lease, and an operator ends it, even after rm" {
	serve --attempts 1
	gateway api
	mosaik pqueue push jobs 1 a old
	claim '"ttl":600'
	post 200 pqueue/jobs/renew "{$leases,\"ttl\":3600}" '*"valid_ms":3600000*'
	post 200 pqueue/jobs/renew "$(lease_of "$reply" | jq -c '.ttl = 1')" '*"valid_ms":3600000*'
	mosaik pqueue retry jobs --assume-dead a
	post 410 pqueue/jobs/ack "{$leases}"
	claim '"ttl":3600'
	[ "$(jq .try <<<"$reply")" = 1 ]
	mosaik pqueue rm jobs a
	mosaik pqueue retry jobs --assume-dead a
	run -1 mosaik pqueue retry jobs --assume-dead a
	mosaik pqueue push jobs 1 a new
	[ "$(mosaik pqueue take jobs -- cat)" = new ]
}
