#!/usr/bin/env bats
# The pool moves replicas: repair, remove, drain, scale and rebalance.
# tests/run: long
# shellcheck disable=SC2154  # bats sets $stderr
load helper
load pool

has_members() { [ "$(mosaik group members --pool | wc -l)" = "$1" ]; }
hosts_are() { [ "$(mosaik catalog stores -j | jq -r "select(.name == \"$1\") | .hosts[]" | sort | xargs)" = "$2" ]; }

# filled [OPTION...]: h1 to h3 have a map and a stream, and h4 has nothing.
filled() {
	three "$@"
	mosaik map create conf
	mosaik stream create orders
	mosaik map put conf k v
	seq 1000 | mosaik produce --replicated orders
	start h4 --expect 3 "$@"
	eventually has_members 4
}

is_intact() {
	[ "$(mosaik map get conf k -w "$(scaled 20)")" = v ]
	mosaik consume orders --from begin --to end -w "$(scaled 20)" | cmp - <(seq 1000)
}

@test "a dead host is replaced without a command, and deletes its copies when it returns" {
	filled --repair-after 5s
	crash h3
	eventually hosts_are conf 'h1 h2 h4'
	eventually hosts_are orders 'h1 h2 h4'
	start h3 --expect 3
	eventually has_copies 6
	eventually mosaik status
	crash h1
	is_intact
}

@test "rebalance reports a store that it must leave out" {
	filled
	crash h3
	is_reported() { [[ $(mosaik node rebalance 2>&1; echo "$?") = *'error[host-down]'*h3*75 ]]; }
	eventually is_reported
}

@test "a backup fails without a placed store that has no running replica, even with --force" {
	three
	mosaik map create conf
	start h4 --expect 3 --tag lone
	eventually has_members 4
	mosaik set create lone --replicas 1 --on lone
	mosaik backup save file
	crash h4
	misses() {
		run -69 mosaik backup save file --force && [[ $output = *"set 'lone'"*'has no running replica; start one of its hosts'* ]]
	}
	eventually misses
	[ "$(mosaik backup list file -o name | xargs)" = 'conf lone' ]
	[ "$(mosaik backup list file.partial -o name)" = conf ]
	mosaik backup save named conf
	run -64 mosaik backup restore --create --all file --require-ticket 'hs256 key'
}

@test "remove replaces a dead host before it takes its votes" {
	filled
	crash h3
	eventually mosaik node remove h3 2>remove.err
	hosts_are conf 'h1 h2 h4'
	run -1 grep 'one voter' remove.err h?.err
	eventually mosaik status
	crash h1
	is_intact
}

@test "drain moves the stores, and refuses if no host fits" {
	filled
	mosaik node drain --data h3
	hosts_are orders 'h1 h2 h4'
	[ -z "$(find h3 -name placement)" ]
	run -75 --separate-stderr mosaik node drain --data h2
	[[ $stderr == *"map 'conf' fits on no other host"* ]]
	stop h3
	crash h1
	is_intact
}

@test "scale changes the number of replicas" {
	filled
	run -75 --separate-stderr mosaik map scale conf --replicas 5
	[[ $stderr == *"needs 5 hosts, and the pool has 4"* ]]
	mosaik map scale conf --replicas 1
	mosaik stream scale orders --replicas 1
	eventually has_copies 2
	eventually mosaik status
	mosaik stream scale orders --replicas 3
	[ "$(mosaik stream status orders -o voters)" = 3 ]
	is_intact
}

@test "create with --replicas waits for the voters of an edit that is under way" {
	three
	mosaik map create conf --replicas 1
	background mosaik map edit conf --replicas 3
	eventually has_column conf replicas 3
	mosaik map create conf --replicas 3
	[ "$(mosaik map status conf -o voters)" = 3 ]
}

@test "an edit of the replicas of a served store does not wait for a pool" {
	ready mosaik-bootstrap -q --data data --serve 'map conf --expect 1' >/dev/null
	mosaik map put conf k v -w "$(scaled 20)"
	run -65 mosaik map edit conf --replicas 3
	[[ $output == *'error[served]'* ]]
}

@test "status stays healthy while stores are created and destroyed" {
	three
	mosaik map create conf
	eventually mosaik status
	churn() {
		for n in 1 2 3 4 5 6; do
			mosaik map create -q "scratch$n" && mosaik map put "scratch$n" k v && mosaik map destroy "scratch$n" --force ||
				return
		done
	}
	(churn; echo $? >churned) &
	for ((checks = 0; checks < 2000; checks++)); do
		mosaik status
		[ ! -s churned ] || break
	done
	[ "$(<churned)" = 0 ]
}

@test "rebalance uses a new host and its zone, also for a store with one replica" {
	three --zone a
	for n in 1 2; do mosaik map create "m$n"; done
	for n in {1..6}; do mosaik cell create "c$n" --replicas 1 && mosaik cell set "c$n" "$n"; done
	start h4 --expect 3 --zone b
	eventually has_members 4
	mosaik node rebalance
	[ "$(mosaik catalog stores -j | jq -r '.hosts[]' | sort | uniq -c | xargs)" = '3 h1 3 h2 3 h3 3 h4' ]
	[[ $(column m1 zones) == *b* && $(column m2 zones) == *b* ]]
	for n in {1..6}; do [ "$(mosaik cell get "c$n")" = "$n" ]; done
	eventually mosaik status
}

@test "a former host deletes its archives of a destroyed store" {
	filled
	id=$(column orders id | cut -c 1-10)
	mkdir "h4/records-$id-1" h4/records-0123456789-1
	mosaik stream destroy orders --force
	eventually test ! -e "h4/records-$id-1"
	[ -e h4/records-0123456789-1 ]
}

@test "a new disk in a pool of four leaves no dead voter" {
	filled
	eventually mosaik status
	crash h1
	rm -r h1
	start h1 --expect 3
	has_no_dead_voter() { has_members 4 && has_copies 6 && mosaik status; }
	eventually has_no_dead_voter
}

@test "every daemon finds a store as soon as it is created" {
	filled
	for n in {1..12}; do
		mosaik map create "m$n" --replicas 1
		mosaik map put "m$n" k v --no-local -p "$(cat "h$((1 + n % 4)).address")"
	done
}

@test "the registry is recovered alone, so that a sound store needs no recovery" {
	three
	mosaik map create conf
	mosaik map put conf k v
	for host in h4 h5; do start "$host" --expect 3; done
	eventually has_voter_set 5 mosaik group status --pool
	for host in h3 h4 h5; do crash "$host"; done
	stop h1
	mosaik group recover --pool --data h1 --from-survivors
	start h1 --expect 3
	start h6 --expect 3
	resolve() {
		local old
		old=$(mosaik group status --pool | sed -n 's/^conflict.\([0-9a-f]*\):.*no leader.*/\1/p')
		[ -z "$old" ] || mosaik group resolve --pool --discard "$old"
		has_members 3
	}
	eventually resolve
	eventually mosaik node remove h3
	eventually hosts_are conf 'h1 h2 h6'
	[ "$(mosaik map get conf k)" = v ]
	run -1 grep 'mosaik-pool' h?.err
}
