#!/usr/bin/env bats
# Hosts of a pool that return with old copies.
# tests/run: long
# shellcheck disable=SC2154  # bats sets $stderr
load helper
load pool

directory_of() { dirname "$(grep -lx "name $2" "$1"/*/label)"; }

# Leaves all daemons stopped, and in `snapshot` the disk that h1 had as the only host of the map.
scale_after_snapshot() {
	start h1 --expect 3 -t first
	for host in h2 h3; do start "$host" --expect 3; done
	eventually mosaik map create conf --replicas 1 --on first
	mosaik map put conf k old
	stop h1
	cp -a h1 snapshot
	start h1 --expect 3 -t first
	mosaik map edit conf --replicas 3 --on none -w "$(scaled 20)"
	mosaik map put conf k new
	eventually has_column conf replicas,up,state $'3\t3\tlive'
	for host in h1 h2 h3; do stop "$host"; done
}

@test "an outdated sole voter accepts no write, and joins the other hosts when they return" {
	scale_after_snapshot
	store=$(directory_of h1 conf)
	rm -r "$store" && cp -a "snapshot/${store#h1/}" "$store"
	start h1 --expect 3 -t first
	advises() { mosaik status | grep "map 'conf' has an outdated copy here; start its other hosts"; }
	eventually advises
	run ! mosaik map put conf k lost -W 1
	for host in h2 h3; do start "$host" --expect 3; done
	eventually mosaik status
	[ "$(mosaik map get conf k)" = new ]
}

awaits_registry() { mosaik status | grep "map 'conf' waits for the pool's registry.*'mosaik group recover --pool "; }

@test "a host that is restored from a snapshot serves nothing until it reaches the registry" {
	scale_after_snapshot
	rm -r h1 && mv snapshot h1
	start h1 --expect 3 -t first
	eventually awaits_registry
	run ! mosaik map get conf k -W 1
	run ! mosaik map put conf k lost -W 1
	for host in h2 h3; do start "$host" --expect 3; done
	eventually mosaik status
	[ "$(mosaik map get conf k)" = new ]
}

@test "in a pool of two, status names the way out when the voter of the registry is lost" {
	start h1
	eventually mosaik map create first
	start h2 -t second
	eventually mosaik map create conf --on second
	mosaik map put conf k v
	eventually mosaik status
	stop h2
	crash h1
	start h2 -t second
	eventually awaits_registry
	stop h2
	mosaik group recover --pool --data h2 --from-survivors
	start h2 -t second
	[ "$(mosaik map get conf k -w "$(scaled 20)")" = v ]
}

# Leaves h1 with a recovered map that has fewer commands than the history on h2 and h3.
recover_and_return() {
	three
	mosaik map create conf
	mosaik map put conf k old
	eventually mosaik status
	stop h1
	for n in 1 2 3 4 5 6 7 8; do mosaik map put conf "unseen$n" v -w "$(scaled 20)"; done
	for host in h2 h3; do stop "$host"; done
	mosaik node recover --data h1 --from-survivors
	start h1 --expect 3
	mosaik map put conf k new -w "$(scaled 20)"
	for host in h2 h3; do start "$host" --expect 3; done
	eventually old_history
}

old_history() { mosaik map status conf | sed -n 's/^conflict.\([0-9a-f]*\): 9 commands, 3 voters.*does not serve$/\1/p' | grep .; }
is_not_served() { grep "map 'conf' is not served here, because it was recovered elsewhere" "$1.err"; }

@test "hosts that return after a recovery keep their longer history, but do not serve it" {
	recover_and_return
	for host in h2 h3; do eventually is_not_served "$host"; done
	[ "$(mosaik map get conf k)" = new ]
	mosaik status | grep "^split.*conf"
	mosaik map dump conf --history "$(old_history)" | grep unseen8
	stop h1
	run ! mosaik map put conf k lost -W 7 # longer than a profile is valid
	start h1 --expect 3
	eventually old_history
	eventually mosaik map resolve conf --discard "$(old_history)"
	[ "$(mosaik map get conf k -w "$(scaled 20)")" = new ]
}

@test "the old hosts serve again when the recovered history is discarded" {
	recover_and_return
	recovered=$(mosaik map status conf | sed -n 's/^conflict.\([0-9a-f]*\):.*serves clients$/\1/p')
	eventually mosaik map resolve conf --discard "$recovered"
	is_old() { [ "$(mosaik map get conf k)" = old ]; }
	eventually is_old
	mosaik map put conf k again -w "$(scaled 20)"
}

@test "returning hosts learn from the registry that a store was recovered, while its host is down" {
	three -t first
	mosaik stream create orders --on first
	for host in h4 h5; do start "$host" --expect 3; done
	eventually has_voter_set 5 mosaik group status --pool
	for host in h1 h2 h3; do stop "$host"; done
	mosaik stream recover orders --data h1 --from-survivors
	start h1 --expect 3 -t first
	mosaik produce --replicated orders -m new -w "$(scaled 20)"
	mosaik stream edit orders --keep 1G -w "$(scaled 20)" # returns when the record has the recovered history
	stop h1
	for host in h2 h3; do start "$host" --expect 3 -t first; done
	for host in h2 h3; do eventually grep "stream 'orders' is not served here, because it was recovered" "$host.err"; done
	run ! mosaik produce --replicated orders -m lost -W 2
	start h1 --expect 3 -t first
	has_only_new() { [ "$(mosaik consume orders --from begin --to end)" = new ]; }
	eventually has_only_new
}

@test "a returning host deletes a destroyed store without a quorum of the registry" {
	three
	start h4 --expect 3 -t old
	eventually mosaik map create conf --replicas 1 --on old
	mosaik map put conf k destroyed
	crash h4
	eventually mosaik node remove h4
	mosaik map destroy conf --force
	stop h2
	stop h3
	start h4 --expect 3 -t old
	eventually has_copies 0
	run ! mosaik map put conf k lost -W 1
}

reports_kept() {
	local report
	! report=$(mosaik status 2>&1) && grep "kept-.*Kept copies" <<<"$report"
}

# has_kept HOST KEY: the copy of conf that the host has set aside has this key.
has_kept() {
	eventually grep "renamed to '.*kept-" "$1.err"
	for host in h1 h2 h3; do crash "$host" 2>/dev/null || :; done
	kept=$(cd "$1" && echo kept-*-1)
	mkdir rescue
	cp "$1/bootstrap.key" rescue
	cp -a "$1/$kept" "rescue/${kept:5:64}"
	mosaik map recover conf --data rescue --from-survivors
	start rescue
	mosaik map has conf "$2" -w "$(scaled 20)"
}

@test "a forced destroy that a recovered store has missed does not delete its later writes" {
	three
	mosaik map create conf
	mosaik map put conf k old
	eventually mosaik status
	stop h1
	mosaik map destroy conf --force -w "$(scaled 60)"
	for host in h2 h3; do stop "$host"; done
	mosaik node recover --data h1 --from-survivors
	start h1 --expect 3
	mosaik map put conf later v -w "$(scaled 20)"
	start h2 --expect 3
	has_kept h1 later
}

@test "a forced destroy of a recovered store does not delete the writes of the hosts that were lost" {
	three
	mosaik map create conf
	mosaik map put conf k old
	eventually mosaik status
	stop h1
	mosaik map put conf unseen v -w "$(scaled 20)"
	for host in h2 h3; do stop "$host"; done
	mosaik node recover --data h1 --from-survivors
	start h1 --expect 3
	for host in h2 h3; do eventually mosaik node remove "$host"; done
	mosaik map destroy conf --force -w "$(scaled 60)"
	run ! compgen -G 'h1/kept-*'
	start h2 --expect 3
	has_kept h2 unseen
}

@test "a forced destroy keeps the writes that a rolled-back host has confirmed later, and status reports them" {
	three
	mosaik map create conf
	mosaik map put conf k old
	eventually mosaik status
	stop h2
	cp -a h2 snapshot
	start h2 --expect 3
	eventually mosaik status
	stop h1
	mosaik map destroy conf --force -w "$(scaled 60)"
	eventually has_copies 1
	for host in h2 h3; do stop "$host"; done
	rm -r h2
	mv snapshot h2
	for host in h1 h2; do start "$host" --expect 3; done
	mosaik map put conf later v -w "$(scaled 20)"
	for host in h1 h2; do stop "$host"; done
	for host in h3 h1 h2; do start "$host" --expect 3; done
	for host in h1 h2; do eventually grep "renamed to '.*kept-" "$host.err"; done
	eventually reports_kept
	has_kept h2 later
}

@test "destroy without --force keeps the copy of an absent host only if that has data" {
	three
	mosaik map create used
	mosaik map create unused
	stop h2
	mosaik map put used k v -w "$(scaled 20)"
	start h2 --expect 3
	eventually mosaik status
	stop h3
	mosaik map del used k -w "$(scaled 20)"
	mosaik map destroy used
	mosaik map destroy unused
	start h3 --expect 3
	eventually has_copies 1
	eventually grep "renamed to '.*kept-" h3.err
	for host in h1 h2 h3; do stop "$host"; done
	kept=$(cd h3 && echo kept-*-1)
	mkdir rescue
	cp h3/bootstrap.key rescue
	cp -a "h3/$kept" "rescue/${kept:5:64}"
	mosaik map recover used --data rescue --from-survivors
	start rescue
	[ "$(mosaik map get used k -w "$(scaled 20)")" = v ]
}

@test "a target does not take over the directory of a retired store" {
	for host in h1 h2; do start "$host" --expect 3; done
	start h3 --expect 3 --serve 'map adopted --expect 1' --serve 'map created --expect 1'
	for name in adopted created; do mosaik map put "$name" k retired -w "$(scaled 20)"; done
	stop h3
	for name in adopted created; do mosaik node dismiss "$name"; done
	stop h1
	start h1 --expect 3 --serve 'map adopted --expect 1'
	start h3 --expect 3
	mosaik map put adopted k current -w "$(scaled 20)"
	eventually mosaik map adopt adopted
	stop h1
	start h1 --expect 3
	eventually mosaik map scale adopted --replicas 3
	[ "$(mosaik map get adopted k)" = current ]
	grep -x 'name adopted' h3/kept-*/label
	eventually mosaik map create created --replicas 3
	[ "$(mosaik map len created)" = 0 ]
}

@test "the only copy of an adopted store survives the loss of its placement" {
	for host in h2 h3; do start "$host" --expect 3; done
	start h1 --expect 3 --serve 'map conf --expect 1'
	mosaik map put conf k v -w "$(scaled 20)"
	eventually mosaik map adopt conf
	stop h1
	start h1 --expect 3
	eventually mosaik map edit conf --replicas 1
	stop h1
	rm "$(directory_of h1 conf)/placement"
	start h1 --expect 3
	[ "$(mosaik map get conf k -w "$(scaled 20)")" = v ]
	run ! compgen -G 'h1/kept-*'
}

@test "the id of a stream names the same stream in create" {
	start h1
	mosaik stream create orders
	mosaik stream create "$(mosaik catalog streams -j | jq -r 'select(.name == "orders").id')"
	has_copies 1
}

@test "the stored sample with optional fields opens" {
	tar -xzf "$BATS_TEST_DIRNAME/../stores/pool-2.tar.gz"
	use_sample_network stored
	start h1
	[ "$(mosaik map get conf k -w "$(scaled 20)")" = v ]
	[ "$(mosaik consume orders --from begin --to end -w "$(scaled 20)")" = record ]
	mosaik pqueue create jobs --capacity 20
	is_kept() { grep -x 'name gone' h1/kept-*/label; }
	eventually is_kept
	run ! grep 'cannot read' h1.err
	eventually reports_kept
	rm -r h1/kept-*
	eventually mosaik status
}

@test "the stored sample of a record with an heir" {
	tar -xzf "$BATS_TEST_DIRNAME/../stores/heir-1.tar.gz" --no-same-owner
	use_sample_network heir
	for host in h1 h2 h3; do start "$host" --expect 3; done
	for host in h2 h3; do eventually is_not_served "$host"; done
	[ "$(mosaik map get conf k -w "$(scaled 20)")" = new ]
}

@test "the stored samples of a recovery open whole, and the recovered histories serve" {
	use_sample_network recovered
	has_unseen() {
		local old
		old=$(mosaik map status "$1" | sed -n 's/^conflict.\([0-9a-f]*\): 10 commands, 3 voters.*does not serve$/\1/p')
		[ "$(mosaik map dump "$1" --history "$old" | grep -c unseen)" = 8 ]
	}
	for sample in recovered-1 recovered-2; do
		tar -xzf "$BATS_TEST_DIRNAME/../stores/$sample.tar.gz" --no-same-owner
		for host in h1 h2 h3; do start "$host" --expect 3 --serve 'map plain'; done
		for map in plain conf; do
			eventually has_unseen "$map"
			[ "$(mosaik map dump "$map" -w "$(scaled 20)")" = $'{"key":"k","value":"new"}\n{"key":"kept","value":"1"}' ]
		done
		[ "$(mosaik consume orders --from begin --to end -w "$(scaled 20)")" = $'before\nafter' ]
		for host in h1 h2 h3; do stop "$host"; done
		run -1 grep -E 'cannot read|damaged' h?.err
		rm -r h1 h2 h3
	done
}
