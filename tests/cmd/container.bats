#!/usr/bin/env bats
# As process 1 of a container: whoever loses its parent there is inherited, and has to be collected.
load helper

setup() {
	setup_network
	unshare -pf --mount-proc true 2>/dev/null || skip "needs root and unshare -p"
	mkfifo silence
	exec 8<>silence
	cat >leaves-somebody <<-'END'
		#!/bin/sh
		cat >/dev/null
		sh -c 'until [ -e go ]; do :; done; echo >>gone' &
		exit "${STATUS:-0}"
	END
	chmod +x leaves-somebody
}

# contained COMMAND...: its own pid is in $init
contained() {
	background unshare -pf --mount-proc --kill-child "$@" <silence
	eventually pgrep -P "$pid"
	init=$(pgrep -P "$pid")
}

lines() { [ "$(wc -l <"$1")" -eq "$2" ]; }
no_zombie() { ! ps --ppid "$1" -o stat= | grep -q Z; }

@test "consume -- CMD collects what its commands leave behind, and still hears how they end" {
	contained mosaik-consume -q -c 4 s -- ./leaves-somebody
	for i in 1 2 3; do mosaik-produce -q -m "$i" s -W "$(scaled 10)"; done
	touch go
	eventually lines gone 3
	eventually no_zombie "$init"
	STATUS=3 contained mosaik-consume -q t -- ./leaves-somebody
	run -69 mosaik-produce -q -m x t -W "$(scaled 10)"
	status_of "$pid"
	[ "$exit_status" = 65 ]
}

@test "a node without commands collects whoever comes in from outside" {
	contained mosaik-bootstrap -q >token
	eventually test -s token
	for i in 1 2 3; do nsenter -t "$init" -p ./leaves-somebody </dev/null; done
	touch go
	eventually lines gone 3
	eventually no_zombie "$init"
}

@test "a lock's command under process 1 ends with its own status" {
	start_lock_server
	STATUS=7 run -7 unshare -pf --mount-proc --kill-child mosaik-group -q lock l --grace 0.1 -- ./leaves-somebody </dev/null 3>&- 4>&-
}

@test "a node under process 1 waits itself for those who judge its stores" {
	for round in 1 2 3; do
		contained mosaik-bootstrap -q --data data --serve 'map one two three four five six --lan' 2>>err
		mosaik-map put six key "$round" -w "$(scaled 20)"
		for store in one two three four five; do mosaik-map len "$store" -w "$(scaled 20)"; done
		eventually no_zombie "$init"
		kill "$init"
		status_of "$pid"
	done
	[ ! -s err ] || { cat err; false; }
}
