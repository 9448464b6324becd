#!/usr/bin/env bats
# The pool keeps each replica on a host that fits it: by room, by the ability to serve it, by tag and by zone.
# tests/run: long
# shellcheck disable=SC2154  # bats sets $stderr
load helper
load pool

has_members() { [ "$(mosaik group members --pool | wc -l)" = "$1" ]; }
hosts_are() { [ "$(mosaik catalog stores -j | jq -r "select(.name == \"$1\") | .hosts[]" | sort | xargs)" = "$2" ]; }
# A handover pauses for a minute if the store's next leader has yet to reach a daemon that has just started.
moves_to() { poll_until $((SECONDS + $(scaled 140))) hosts_are "$@"; }
status_shows() { [[ $(mosaik status) = *$1* ]]; }
status_lacks() { ! status_shows "$1"; }

# directory_of NAME: the name of that store's directory, which h1 has.
directory_of() { basename "$(dirname "$(grep -lx "name $1" h1/*/label)")"; }

@test "a move is shown while it lasts, and its target gives up a store that has outgrown it" {
	three --memory-limit 1G
	mosaik map create large
	start h4 --expect 3 --memory-limit 128M
	eventually has_members 4
	copy=h4/$(directory_of large)
	mkdir -m 700 "$copy"
	mkfifo "$copy/placement" # the target waits until this is opened
	run ! mosaik node drain --data h1 -W 2
	eventually status_shows 'note: moving: the pool is copying 1 replica '
	mosaik catalog metrics h4 | grep -x 'mosaik_pool_incoming_replicas 1'
	seq -f "key%.0f"$'\t'"$(printf '%020000d' 0)" 2900 | mosaik map load large
	rm "$copy/placement" 7<>"$copy/placement"
	eventually status_shows "map 'large' needs another host, and none fits"
	eventually test ! -e "$copy"
	grep "deleting the new copy of map 'large'" h4.err
	mosaik map put large more value
	start h5 --expect 3 --memory-limit 1G
	moves_to large 'h2 h3 h5'
	eventually mosaik node drain --data h1
	eventually mosaik status
	[ "$(mosaik map len large)" = 2901 ]
}

@test "a store is not moved to a host that is too small for it" {
	three --memory-limit 1G
	mosaik map create large
	seq -f "key%.0f"$'\t'"$(printf '%020000d' 0)" 1500 | mosaik map load large
	start h4 --expect 3 --memory-limit 64M
	start h5 --expect 3 --memory-limit 1G
	# The first edit must find the store's size, which its leader reports long before new hosts get a vote.
	poll_until $((SECONDS + $(scaled 140))) grep -q "the pool registry: voter h5 .* was added" h5.err
	lacks_room() { [[ $(mosaik map edit large --replicas 5 2>&1) = *'needs 5 hosts'* ]]; }
	eventually lacks_room
	mosaik node drain --data h1
	moves_to large 'h2 h3 h5'
	run -1 grep large h4.err
}

@test "a target that cannot store the copy is exchanged" {
	three
	mosaik map create conf
	start h4 --expect 3
	eventually has_members 4
	touch "h4/$(directory_of conf)"
	run ! mosaik node drain --data h1 -W 2
	eventually status_shows "map 'conf' needs another host, and none fits"
	start h5 --expect 3
	moves_to conf 'h2 h3 h5'
}

@test "a store without --replicas grows with the pool, and a single copy is a note" {
	start h1
	mosaik map create conf
	mosaik map put conf k v
	mosaik set create lone --replicas 1
	mosaik status
	status_lacks single-copy
	start h2
	start h3
	eventually has_voter_set 3 mosaik map status conf
	eventually status_shows "note: single-copy: set 'lone' has a single copy"
	status_shows "'mosaik set edit lone --replicas 3'"
	mosaik set edit lone --replicas 3
	eventually status_lacks single-copy
	crash h1
	[ "$(mosaik map get conf k -w "$(scaled 20)")" = v ]
}

@test "three daemons with one host name are a problem, and the store grows once they are renamed" {
	start h1 --name clone
	start h2 --name clone
	start h3 --name clone
	eventually has_voter_set 3 mosaik group status --pool
	creates=0
	warns() { ((++creates)) && mosaik map create "m$creates" 2>&1 | grep 'same host name.*--name'; }
	eventually warns
	mosaik map put m1 k v
	is_degraded() { mosaik status -j | jq -e '.problems[] | select(.problem == "same-name") | .text | contains("clone")'; }
	eventually is_degraded
	for host in h1 h2 h3; do
		stop "$host"
		start "$host"
	done
	eventually has_voter_set 3 mosaik map status m1
	eventually status_lacks same-name
	[ "$(mosaik map get m1 k -w "$(scaled 20)")" = v ]
}

@test "a replica whose host has lost the tag is a note, and rebalance moves it" {
	three --tag eu
	mosaik map create conf --on eu
	start h4 --expect 3 --tag eu
	stop h3
	start h3 --expect 3
	eventually status_shows "note: misplaced: map 'conf' has a replica on a host without the tag"
	eventually mosaik node rebalance
	hosts_are conf 'h1 h2 h4'
	eventually status_lacks misplaced
}

@test "a quorum leaves its zone without a command" {
	three --zone a --repair-after 5s
	mosaik map create conf
	start h4 --expect 3 --zone b --repair-after 5s
	start h5 --expect 3 --zone c --repair-after 5s
	has_three_zones() { [ "$(mosaik catalog stores -j | jq -r '.zones | sort | join(" ")')" = 'a b c' ]; }
	eventually has_three_zones
}

@test "a daemon without the store's tag does not succeed a host of its name" {
	three
	start h4 --expect 3 --tag eu
	eventually has_members 4
	mosaik map create conf --replicas 1 --on eu
	mosaik map put conf k v
	stop h4
	mv h4 tagged
	start h4 --expect 3
	eventually test -e h4/pool # it has settled
	[ -z "$(find h4 -name placement)" ]
	stop h4
	rm -r h4
	mv tagged h4
	start h4 --expect 3 --tag eu
	[ "$(mosaik map get conf k -w "$(scaled 20)")" = v ]
}
