#!/usr/bin/env bats
# Clients of a store whose replica is frozen, is cut off from the others, or has not started yet.
load hosts
load collections

has_length() { [ "$(mosaik-vec len v)" = "$1" ]; }

@test "load and propose end soon at a frozen replica, and name what is uncertain" {
	replicas vec v a
	ready mosaik-group join g --expect 1 -q <>silence >log
	member=$pid
	mkfifo lines commands
	background mosaik-vec load v <>lines 2>load.err
	loader=$pid
	background mosaik-group propose g - <>commands >indices 2>propose.err
	proposer=$pid
	seq 3 >lines
	echo one >commands
	eventually has_length 3
	eventually test -s indices
	kill -STOP "$pid_a" "$member"
	seq 4 5 >lines
	echo two >commands
	status_of "$proposer"
	[ "$exit_status" = 124 ]
	grep -F "commands 2 to 2 may be in the log" propose.err
	status_of "$loader"
	[ "$exit_status" = 124 ]
	grep -F "lines 1 to 3 are in vec 'v'; lines 4 to 5 may or may not be in vec 'v'; no later line is" load.err
	kill -CONT "$pid_a" "$member"
}

# on NUMBER COMMAND...: replaces the shell
on() { exec ip netns exec "mosaik-$$-$1" env MOSAIK_BIND="10.98.0.$1:${port:-0}" MOSAIK_RUNTIME_DIR="$PWD/run$1" "${@:2}"; }
client() { (on 4 mosaik-vec "$@"); }
drop() { ip -n "mosaik-$$-$1" neigh replace "10.98.0.$2" lladdr 02:00:00:00:00:99 nud permanent dev eth0; }

three_hosts() {
	[ "$(id -u)" = 0 ] && command -v ip >/dev/null && host 1 || skip "needs root and ip netns"
	mkfifo silence lines
	for n in 2 3 4; do host "$n"; done
	for n in 1 2 3; do
		port=6677 background on "$n" mosaik-vec serve v --expect 3 -p 10.98.0.1:6677 <>silence 2>"$n.err"
		declare -g "pid_$n=$pid"
	done
	client len v -p 10.98.0.3:6677 -w "$(scaled 20)"
	eventually replicas_vote 1 2 3
}

@test "an idle load leaves a frozen replica, and stores each line once" {
	three_hosts
	background on 4 mosaik-vec load v -p 10.98.0.3:6677 <>lines
	length_is() { [ "$(client len v -p 10.98.0.1:6677)" = "$1" ]; }
	seq 3 >lines
	eventually length_is 3
	kill -STOP "$pid_3"
	eventually client push v 4 -p 10.98.0.1:6677 -w "$(scaled 10)"
	# The client checks its replica only after 100 ms without a response.
	idle_at=$(($(date +%s%3N) + 200))
	is_idle() { [ "$(date +%s%3N)" -gt "$idle_at" ]; }
	eventually is_idle
	seq 5 6 >lines
	eventually length_is 6
	kill -CONT "$pid_3"
}

@test "a write without -w leaves a replica that is cut off, and that replica does not blame --expect" {
	three_hosts
	for n in 1 2; do drop 3 "$n" && drop "$n" 3; done
	eventually grep -F "still waiting for a quorum of vec 'v'" 3.err
	run ! grep -F -- "(--expect)" 3.err
	# Whichever node answers first provides the catalog, and the one that is cut off may list only itself by now.
	writers=()
	for n in {1..8}; do
		background on 4 mosaik-vec push v "$n" -p 10.98.0.3:6677 -p 10.98.0.1:6677 -W "$(scaled 5)"
		writers+=("$pid")
	done
	for writer in "${writers[@]}"; do
		status_of "$writer"
		[ "$exit_status" = 0 ]
	done
	[ "$(client len v -p 10.98.0.1:6677)" = 8 ]
}

@test "with -w, a store of the same name with another key does not end the wait" {
	mosaik-key gen other.key
	mosaik-key gen own.key
	mkfifo silence
	ready mosaik-map serve m -k other.key --expect 1 -q <>silence
	run -77 mosaik-map put m a 1 -k own.key -w "$(scaled 2)"
	background mosaik-map put m a 2 -k own.key -w "$(scaled 20)" 2>put.err
	writer=$pid
	eventually grep -F "use a different key" put.err
	background mosaik-map serve m -k own.key --expect 1 -q <>silence
	status_of "$writer"
	[ "$exit_status" = 0 ]
	[ "$(mosaik-map get m a -k own.key)" = 2 ]
}

@test "a client that asks its host's daemon prefers the replica on that host" {
	address=$(free_address)
	ready mosaik-bootstrap -b "$address" >/dev/null 2>hub.err
	for name in a b; do echo "$(mosaik-key gen "$name.key") $name"; done | sort >ids
	read -r _ remote <ids   # the first in the catalog, which would win a tie
	read -r id near < <(tail -n 1 ids)
	background mosaik-map -q -i "$remote.key" --no-local -p "$address" serve m --lan --expect 2 </dev/null
	background mosaik-map -q -i "$near.key" serve m --lan --expect 2 </dev/null
	mosaik-map put m k v -w "$(scaled 20)"
	eventually eval "mosaik-map -vv get m k 2>&1 | grep -m 1 alpn=/mosaik/groups | grep peer=${id:0:10}"
}
