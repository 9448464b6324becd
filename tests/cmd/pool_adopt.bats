#!/usr/bin/env bats
# The pool takes over stores that serve lines have run.
# tests/run: long
# shellcheck disable=SC2154  # bats sets $stderr
load helper
load pool

configure() { printf '%s\n' 'expect 3' "${@:2}" >"$1.conf"; } # HOST [LINE...]
reload() { configure "$@" && kill -HUP "${daemon[$1]}"; }
remove_lines() { for host in h1 h2 h3; do reload "$host"; done; }

# served LINE...: h1 to h3 have these serve lines.
served() {
	for host in h1 h2 h3; do
		configure "$host" "${@/#/serve }"
		start "$host" --config "$host.conf"
	done
	eventually has_voter_set 3 mosaik group status --pool
}

served_map() {
	served 'map conf -T str:u64'
	eventually has_voter_set 3 mosaik map status conf
	mosaik map put conf k 1 -w "$(scaled 30)"
}

@test "an adopted store keeps its id and data, and needs no serve line" {
	served 'map conf -T str:u64 --quota 1M --lan' 'stream orders --keep 7d --retry 2'
	eventually has_voter_set 3 mosaik map status conf
	eventually has_voter_set 3 mosaik stream status orders
	mosaik map put conf k 1 -w "$(scaled 30)"
	seq 100 | mosaik produce --replicated orders -w "$(scaled 30)"
	id=$(column conf id)
	mosaik map adopt conf
	mosaik stream adopt orders
	mosaik map adopt conf
	has_copies 6
	has_column conf id,source,replicas "$id"$'\tplaced\t3'
	grep "map 'conf' is placed by the pool, so its serve line has no effect" h1.err
	mosaik map create conf -T str:u64 --quota 1M --lan
	mosaik stream create orders --keep 7d --retry 2
	stop h1
	start h1 --config h1.conf
	remove_lines
	stop h2
	start h2 --config h2.conf
	eventually mosaik status
	eventually has_voter_set 3 mosaik map status conf
	run -1 grep -E 'leaving|deleting|error' h?.err
	[ "$(mosaik map get conf k)" = 1 ]
	mosaik consume orders --from begin --to end | cmp - <(seq 100)
}

@test "destroy, scale, drain and rebalance wait for the last serve line" {
	served_map
	mosaik map adopt conf
	start h4 --expect 3
	reload h1
	reload h2
	names_h3() { [[ $(mosaik map destroy conf --force -w 1 2>&1) = *'error[serve-lines]'*'on: h3' ]]; }
	eventually names_h3
	run -75 mosaik map scale conf --replicas 1 -w 1
	run -75 mosaik node rebalance -w 1
	run ! --separate-stderr mosaik node drain --data h1
	[[ $stderr = *"map 'conf' cannot move while a host has a serve line"* ]]
	reload h3
	eventually mosaik node drain --data h1
	eventually has_copies 3
	[ "$(mosaik map get conf k)" = 1 ]
}

@test "a dead host is replaced although the serve lines remain" {
	served_map
	mosaik map adopt conf
	start h4 --expect 3
	crash h3
	eventually mosaik node remove h3
	eventually has_column conf up 3
	crash h1
	[ "$(mosaik map get conf k -w "$(scaled 20)")" = 1 ]
}

@test "a destroyed name can be served again, and a host that missed the destroy deletes only the old copy" {
	served_map
	mosaik map adopt conf
	remove_lines
	mosaik node rebalance
	mosaik map serve conf -T str:u64 --reader -q 2>reader.err 3>&- &
	reader=$!
	has_reader() { [ "$(mosaik map members conf | wc -l)" = 4 ]; }
	eventually has_reader
	stop h3
	run -65 mosaik map destroy conf
	mosaik map destroy conf --force
	run_status=0
	wait "$reader" || run_status=$?
	[ "$run_status" = 69 ]
	for host in h1 h2; do reload "$host" 'serve map conf -T str:u64 --expect 2'; done
	eventually mosaik map put conf new 2
	start h3 --config h3.conf
	eventually has_copies 0
	reload h3 'serve map conf -T str:u64 --expect 2'
	eventually has_voter_set 3 mosaik map status conf
	[ "$(mosaik map keys conf)" = new ]
	mosaik map adopt conf
	has_copies 3
	eventually mosaik status
	[ "$(mosaik map keys conf)" = new ]
}

@test "a new serve does not join an adopted store" {
	served_map
	mosaik map adopt conf
	run -78 --separate-stderr timeout "$(scaled 30)" mosaik map serve conf -T str:u64 --expect 3
	[[ $stderr = *'error[placed]'* ]]
}

@test "adopt names what prevents it, and finds the store from any daemon" {
	mosaik key gen >store.key
	chmod 600 store.key
	served "set secret -k $PWD/store.key"
	run -65 mosaik set adopt secret
	run -64 mosaik set adopt secret -k store.key
	run -1 mosaik map adopt missing
	reload h3 'serve cell lone --expect 1'
	ready mosaik-bootstrap -q --name outside --data outside --serve 'cell lone --expect 1' >/dev/null
	has_two() { [ "$(mosaik cell members lone | wc -l)" = 2 ]; }
	eventually has_two
	mosaik cell set lone value -w "$(scaled 30)"
	run -75 --separate-stderr mosaik cell adopt lone -w "$(scaled 3)"
	[[ $stderr = *'not in the pool: outside' ]]
	has_copies 0
}

@test "adopt, scale and destroy act only on a store with the types of -T" {
	served_map
	run -1 mosaik map adopt conf -T str:str
	mosaik map adopt conf -T str:u64
	remove_lines
	run -65 mosaik map adopt conf -T str:str
	run -65 mosaik map scale conf -T str:str --replicas 1
	run -65 mosaik map destroy conf -T str:str --force
	has_copies 3
	mosaik map destroy conf -T str:u64 --force
}

@test "adopt waits for a standby that is down, and its daemon warns of other options" {
	served_map
	configure h4 'serve map conf -T str:u64 --quota 1M'
	start h4 --config h4.conf
	has_four() { [ "$(mosaik map members conf | wc -l)" = 4 ] && has_column conf up 4; }
	eventually has_four
	stop h4
	run -75 --separate-stderr mosaik map adopt conf -w "$(scaled 3)"
	[[ $stderr = *'not in the pool: h4' ]]
	start h4 --config h4.conf
	mosaik map adopt conf
	has_copies 4
	grep "was adopted with the setting 'quota' of another" h?.err
}
