#!/usr/bin/env bats
# incr as one command.
# tests/run: sanitized
load ../helper
load ../collections
load ../gateway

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

@test "the increments in a stored log give the same values" {
	tar -xzf "$BATS_TEST_DIRNAME/../../stores/increments-1.tar.gz" --no-same-owner
	use_sample_network stored
	replicas map m a -- -T str:json --data data
	mosaik-map ls m --revisions | cmp - listed
	[ "$(mosaik-map ttl m expiring)" != none ]
}

@test "incr gives a TTL only to the key that it creates" {
	daemon 'map m'
	gateway g
	mosaik-map put m permanent 1
	[ "$(mosaik-map incr m permanent --ttl 1h)" = 2 ]
	post 200 map/m/ttl '{"key":"permanent"}' '{"ttl_ms":null}'
	[ "$(mosaik-map incr m calls --ttl 100h --by 5)" = 5 ]
	post 200 map/m/incr '{"key":"calls","ttl":"1h"}' '*"6"*'
	post 200 map/m/ttl '{"key":"calls"}'
	[ "$(jq .ttl_ms <<<"$reply")" -gt $((99 * 3600000)) ]
	mosaik-map get m calls --revisions
	post 200 map/m/incr '{"key":"brief","ttl":"1ms"}' '*"1"*'
	mosaik-map wait m brief --absent -W "$(scaled 30)"
	[ "$(mosaik-map incr m brief --ttl 1h)" = 1 ]
}

@test "an increment that would round a JSON integer is refused, also in a stored log" {
	tar -xzf "$BATS_TEST_DIRNAME/../../stores/exact-1.tar.gz" --no-same-owner
	use_sample_network stored
	replicas map m a -- -T str:json --data map
	gateway g
	run -65 mosaik-map incr m large
	mosaik-map put m exponent 1e19
	run -65 mosaik-map incr m exponent
	run -65 mosaik-map incr m small --by 10000000000000000001
	post 400 map/m/incr '{"key":"large"}' '*"error":"value"*'
	post 400 map/m/incr '{"key":"small","by":10000000000000000001}' '*"error":"value"*'
	post 200 map/m/incr '{"key":"small","by":9007199254740993}'
	[ "$(mosaik-map get m large small | xargs)" = '10000000000000000001 9007199254740995' ]
}
