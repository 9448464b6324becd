#!/usr/bin/env bats
# mosaik-pqueue: options in combination, and results that must not look like success.
# shellcheck disable=SC2154 # bats sets stderr
load ../helper
load ../collections

@test "-w inf and -W inf do not time out after the command" {
	replicas pqueue q a
	replicas map m b
	for option in -w -W; do
		mosaik-pqueue push q 1 key value
		run -0 mosaik-pqueue take q "$option" inf -- cat
		[ "$output" = value ]
		mosaik-map put m here up "$option" inf --while -- true
		mosaik-map update m key "$option" inf -- echo new
	done
	[ "$(mosaik-pqueue len q)$(mosaik-pqueue ls q --taken)" = 0 ]
}

@test "load exits with status 1 if a full queue refuses entries" {
	replicas pqueue q a -- --capacity 2
	run -1 --separate-stderr mosaik-pqueue -q load q < <(printf '%s\t%s\tv\n' 4 a 3 b 2 c 1 d)
	[[ $stderr == *'error[full]: 2 entries were not stored'* ]]
	[ "$(mosaik-pqueue ls q -o key)" = $'b\na' ]
}

@test "load goes on after a batch that a full queue refuses entirely, and does not call it stored" {
	replicas pqueue q a -- --capacity 1
	mosaik-pqueue push q 5 present v
	{ printf '1\tlow\t%0200000d\n' 0 && printf '9\thigh\tv\n'; } >lines
	run -1 mosaik-pqueue load q --evict <lines
	[[ $output == *'error[full]: 1 entries were not stored'* ]]
	[ "$(mosaik-pqueue ls q -o key)" = high ]
	run -65 mosaik-pqueue load q --evict < <(cat lines && printf 'bad\tkey\tv\n')
	[[ $output == *"lines 1 to 2 are in pqueue 'q', except those that the queue refused"* ]]
}

@test "ls --failed honours -o and -0" {
	replicas pqueue q a
	mosaik-pqueue push q 7 key $'two\nlines'
	run -1 mosaik-pqueue take q --retry 0 -- false
	[ "$(mosaik-pqueue ls q --failed -o key)" = key ]
	[ "$(mosaik-pqueue ls q --failed -j -o key,priority)" = '{"key":"key","priority":7}' ]
	[[ $(mosaik-pqueue ls q --failed -0 -o priority,key,value | tr '\0' '|') == $'7|key|two\nlines|' ]]
	run -64 mosaik-pqueue ls q --failed -0
	run -64 mosaik-map ls m -0
	[[ $output == *"'-o key'"* ]]
}

@test "take reports that the entry is removed if it cannot be printed" {
	replicas pqueue q a
	mosaik-pqueue push q 1 key value
	run -74 sh -c 'mosaik-pqueue take q >/dev/full'
	[[ $output == *"'take' changed the store"* ]]
}

@test "load gives up if its replica leads, but the disks of the other voters are full" {
	load ../delivery
	small_disk 16m
	replicas pqueue q a -- -i a.key
	for name in b c; do
		mkdir -m 700 "disk/$name"
		replica pqueue q "$name" -i %NAME.key --data disk/%NAME
	done
	eventually replicas_vote a b c
	job=$(printf '1\t%03000d\tv' 0)
	mosaik-pqueue load q <<<"$job" # new keys would be refused
	fill_disk
	run -124 timeout -s KILL "$(scaled 40)" mosaik-pqueue load q < <(yes "$job" | head -n 3000)
	[[ $output == *"error[stopped]"*"may or may not be in pqueue 'q'"* ]]
}
