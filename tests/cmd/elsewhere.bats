#!/usr/bin/env bats
# A member that is followed and says nothing any more: stopped, so that no link ends. Others are there.
load helper
load collections

told() { grep -q "$2\$" "$1"; }

@test "whoever watches a member that is stopped hears of what comes from another, and of everything once" {
	replicas map m a b c
	background mosaik-map watch m -q <>silence >watched
	eventually sh -c 'mosaik-map put m begun "$(date +%N)" && test -s watched'
	: >expected
	for one in a b c; do
		victim=pid_$one
		kill -STOP "${!victim}"
		mosaik-map put m key "while $one" -w "$(scaled 20)" -W "$(scaled 20)"
		eventually told watched "while $one"
		kill -CONT "${!victim}"
		eventually mosaik-map put m key "after $one" -W 2
		eventually told watched "after $one"
		eventually replicas_vote a b c
		printf 'while %s\nafter %s\n' "$one" "$one" >>expected
	done
	awk -F '\t' '$3 == "key" { print $4 }' watched | uniq | diff - expected
	[ "$(cut -f 1 watched | uniq -d)" = "" ]
}

@test "who works on an item renews and ends it at another member when the one that was asked is stopped" {
	local taker
	replicas pqueue q a b c
	mosaik-pqueue push q 1 item value
	mkfifo go
	MOSAIK_LOG=debug background mosaik-pqueue take q -- sh -c 'read -r _ <go' 2>take.err
	taker=$pid
	asked() { grep -o 'net: proven .*alpn=/mosaik/groups' take.err; }
	stop_asked() {
		local port
		port=$(asked | sed -n '$s,.*address=127.0.0.1:\([0-9]*\) .*,\1,p')
		stopped=$(ss -Hulnp "sport = :$port" | sed 's/.*pid=\([0-9]*\).*/\1/')
		kill -STOP "$stopped"
	}
	another() { [ "$(asked | wc -l)" -gt 1 ]; }
	taken() { [ "$(mosaik-pqueue ls q --taken | cut -f 2)" = "$1" ]; }
	eventually taken item
	stop_asked
	eventually another
	kill -CONT "$stopped"
	eventually replicas_vote a b c
	stop_asked
	echo >go
	status_of "$taker"
	[ "$exit_status" = 0 ]
	kill -CONT "$stopped"
	eventually taken ''
	run -0 mosaik-pqueue len q
	[ "$output" = 0 ]
}

@test "a replica that does not answer is not waited for while there are others" {
	ready mosaik-bootstrap -q >address 2>/dev/null
	replicas map m a b c
	mosaik-map put m k v
	for one in a b c; do
		victim=pid_$one
		kill -STOP "${!victim}"
		run -0 mosaik-map get -L m k --no-local -p "$(cat address)"
		[ "$output" = v ]
		kill -CONT "${!victim}"
	done
}

@test "a write for which no replica could be asked is certainly not done: 69, not 124" {
	ready mosaik-bootstrap -q >address 2>/dev/null
	replicas map m a
	kill -STOP "$pid_a"
	run --separate-stderr -69 mosaik-map put m k v --no-local -p "$(cat address)" -W 500ms
	[[ $stderr == *"no member of map 'm' was found within the timeout"* ]]
	run -69 mosaik-map update m k --no-local -p "$(cat address)" -W 500ms -- cat
	run --separate-stderr -69 mosaik-map put m k v --no-local -p 127.0.0.1:1 -w 10 -W 300ms
	[ "$(wc -l <<<"$stderr")" -lt 6 ]
	# The stopped replica may have left the catalog by now.
	run -124 mosaik-map get m k --no-local -p "$(cat address)" -w 1h -W 500ms
	kill -CONT "$pid_a"
	run -1 mosaik-map get m k -w 10
}
