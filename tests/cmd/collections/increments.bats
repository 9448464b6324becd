#!/usr/bin/env bats
# incr as one command, and with the requests of 0.7 until end-upgrade.
# tests/run: sanitized
# shellcheck disable=SC2154 # the helpers set daemon and reply
load ../helper
load ../collections
load ../gateway
load ../pool

# count_at_once STORE: sends 20 increments of the key n in parallel.
count_at_once() { curl -sZ --no-progress-meter --parallel-immediate --unix-socket g -d '{"key":"n"}' "localhost/v1/map/$1/incr#[1-20]"; }
version_after() { "$@" --print-version | tail -n 1; }

@test "increments from several clients cost one command each" {
	replicas map m a
	gateway g
	gateway h
	first=$(version_after mosaik-map put m n 0)
	curl -sZ --no-progress-meter --parallel-immediate --unix-socket h -d '{"key":"n"}' 'localhost/v1/map/m/incr#[1-20]' >other 3>&- &
	count_at_once m >sums
	wait $!
	jq -r .value sums other | sort -n | cmp - <(seq 40)
	[ "$(version_after mosaik-map incr m n)" = $((first + 41)) ]
}

@test "until end-upgrade, incr swaps, and requests for one key take turns at the gateway" {
	tar -xzf "$BATS_TEST_DIRNAME/../../stores/release-7.tar.gz" --no-same-owner
	use_sample_network stored
	start h1
	mosaik map create old -q --replicas 1
	gateway g
	first=$(version_after mosaik map put old n 0)
	count_at_once old | jq -r .value | sort -n | cmp - <(seq 20)
	[ "$(mosaik map incr old n --by 2 --print-version | xargs)" = "22 $((first + 21))" ]
	mosaik map put old expiring 0 --ttl 1h
	mosaik map incr old expiring
	[ "$(mosaik map ttl old expiring)" != none ]
	post 400 map/old/incr '{"key":"n","by":0.5}' '*"error":"value"*'
	run -65 mosaik map incr old n --by 0.5
	[ "$(mosaik map get old n n | xargs)" = '22 22' ]

	gateway short -W 1
	eventually post 200 map/old/incr '{"key":"late"}'
	kill -STOP "${daemon[h1]}"
	curl -sZ --no-progress-meter --parallel-immediate --unix-socket short -d '{"key":"late"}' 'localhost/v1/map/old/incr#[1-8]' >replies
	kill -CONT "${daemon[h1]}"
	grep -q '"busy".*other updates.*"applied":"no"' replies

	eventually mosaik node end-upgrade
	[ "$(mosaik map incr old n -w "$(scaled 20)")" = 23 ]
}

@test "the increments in a stored log give the same values" {
	tar -xzf "$BATS_TEST_DIRNAME/../../stores/increments-1.tar.gz" --no-same-owner
	use_sample_network stored
	replicas map m a -- -T str:json --data data
	mosaik-map ls m --revisions | cmp - listed
	[ "$(mosaik-map ttl m expiring)" != none ]
}
