#!/usr/bin/env bats
# TTLs and --while leases of maps and sets.
load ../helper
load ../collections

@test "incr and update keep a TTL; cas replaces it and accepts --ttl" {
	replicas map m a
	ttl=$(scaled 3)
	for key in swapped counted updated; do mosaik-map put m $key 1 --ttl "$ttl"; done
	mosaik-map cas m swapped --from 1 --to 2
	mosaik-map incr m counted
	mosaik-map update m updated -- echo 2
	mosaik-map cas m created --absent --to 1 --ttl "$ttl"
	run -1 mosaik-map cas m created --absent --to 2 --ttl 1h
	run -64 mosaik-map cas m created --from 1 --delete --ttl 1h
	printf 'put both1 1\nput both2 2\n' | mosaik-map txn m --ttl "$ttl"
	for key in counted updated created both1 both2; do mosaik-map wait m $key --absent -W "$(scaled 20)"; done
	[ "$(mosaik-map keys m)" = swapped ]
}

@test "an element of a set stays until its last --while holder ends" {
	replicas set s a
	for name in first second; do
		background mosaik-set add s alice --while -- sh -c 'echo >"$0"; exec cat silence' $name
		declare "$name=$pid"
		eventually test -s $name
	done
	mosaik-set add s alice --while -- true
	mosaik-set has s alice
	kill "$first"
	status_of "$first"
	mosaik-set has s alice
	kill "$second"
	status_of "$second"
	run -1 mosaik-set has s alice
}

@test "a TTL of 0 makes the key permanent, as in version 0.2" {
	replicas map m a
	mosaik-map put m k x --ttl 1h
	mosaik-map put m k x --ttl 0
	mosaik-map put m brief x --ttl 1ms
	mosaik-map wait m brief --absent -W "$(scaled 10)"
	mosaik-map put m permanent x
	[ "$(mosaik-map ttl m k)" = "$(mosaik-map ttl m permanent)" ]
}
