#!/usr/bin/env bats
# mosaik-group lock among the clients of one host, and the end of its command.
# tests/run: main
# tests/run: sanitized
load helper

# A new lock group pauses, so the tests share one server. Each has its own lock, $l.
setup_file() {
	export shared_network=lock-here-$$-$RANDOM server_address server_pid
	server_address=$(free_address)
	export MOSAIK_BIND=${MOSAIK_BIND:-127.0.0.1:0}
	mosaik-bootstrap -q -n "$shared_network" --no-local --expect 1 --data "$BATS_FILE_TMPDIR/data" -b "$server_address" \
		</dev/null >/dev/null 2>&1 3>&- &
	server_pid=$!
	mosaik-group -n "$shared_network" --no-local -p "$server_address" lock first -W "$(scaled 60)" -- true
}

teardown_file() {
	kill "$server_pid"
	eventually is_not_running "$server_pid"
}

setup() {
	setup_network
	export MOSAIK_NETWORK=$shared_network MOSAIK_PEERS=$server_address
	l=l$BATS_TEST_NUMBER
}

# A CMD that says when it runs, and ends when the file $1.go is there.
hold() {
	cat >hold <<-'END'
		#!/bin/bash
		echo "begin $1 $MOSAIK_LOCK_TOKEN" >>log
		for _ in $(seq 3000); do
			[ ! -e "$1.go" ] || break
			read -r -t 0.02 <> <(:)    # poll
		done
		echo "end $1" >>log
		exit "${2:-0}"
	END
	chmod +x hold
	: >log
}

locker() { # NAME [STATUS]
	# bash lets what it starts in the background ignore INT and QUIT
	background env --default-signal mosaik-group -q lock "$l" --grace 1 -- ./hold "$@" </dev/null >/dev/null
	declare -g "pid_$1=$pid"
}

says() { grep -qx "$1" log; }
ends_with() { status_of "$1" 40 && [ "$exit_status" = "$2" ]; }
sleeps() { grep -q -- "-> FLOCK .* $1 " /proc/locks; }   # in the kernel, waiting for a lock
order_is() { [ "$(awk '{ print $1, $2 }' log | xargs)" = "$*" ]; }

@test "one after another, in the order of asking; --try and -W do not wait" {
	hold
	locker a 3
	eventually says 'begin a .*'
	locker b 4
	eventually sleeps "$pid_b"
	run -75 mosaik-group -q lock "$l" --try -- true
	run -124 mosaik-group -q lock "$l" -W 0.2 -- true
	run -0 mosaik-group -q lock "$l/other" --try -- true
	touch a.go b.go
	ends_with "$pid_a" 3
	ends_with "$pid_b" 4
	run -0 mosaik-group -q lock "$l" --try -W "$(scaled 15)" -- true
	order_is begin a end a begin b end b
}

@test "a timeout that is over before the kernel is asked ends the wait, too" {
	hold
	locker a
	eventually says 'begin a .*'
	# Becoming a keeper takes longer than this.
	MOSAIK_PEERS='' run -124 timeout "$(scaled 10)" mosaik-group -b "$(free_address)" lock "$l" --expect 1 -W 1ms -- true
	[[ $output == *"error[deadline]: the lock was not acquired within the timeout" ]]
	touch a.go
	ends_with "$pid_a" 0
}

@test "a hundred wait: each runs, and the token grows" {
	hold
	locker first
	eventually says 'begin first .*'
	waiting=()
	for i in $(seq 100); do
		background mosaik-group -q lock "$l" -- sh -c 'echo "begin $MOSAIK_LOCK_TOKEN" >>ran; echo end >>ran' </dev/null
		waiting+=("$pid")
	done
	for i in "${waiting[@]}"; do eventually sleeps "$i"; done
	touch first.go
	for i in "${waiting[@]}"; do ends_with "$i" 0; done
	awk 'NR % 2 { if ($1 != "begin" || $2 <= last) exit 1; last = $2; next } $1 != "end" { exit 1 } END { exit NR != 200 }' ran
}

@test "a signal ends one that waits, at once; one that holds passes it on" {
	hold
	locker holder
	eventually says 'begin holder .*'
	for pair in TERM:143 INT:130 HUP:129 KILL:137; do
		locker waiter
		eventually sleeps "$pid_waiter"
		kill "-${pair%:*}" "$pid_waiter"
		ends_with "$pid_waiter" "${pair#*:}"
	done
	kill -TERM "$pid_holder"
	ends_with "$pid_holder" 143
	order_is begin holder
}

@test "whatever kills the holder ends its CMD, too, before the next one begins" {
	hold
	for signal in KILL QUIT; do
		locker a
		eventually says 'begin a .*'
		locker b
		eventually sleeps "$pid_b"
		kill "-$signal" "$pid_a"
		eventually says 'begin b .*'
		run -1 pgrep -f "$PWD/./hold a"
		touch b.go
		ends_with "$pid_b" 0
		order_is begin a begin b end b
		rm b.go log
	done
}

# Removes the folder of our network, which is none of the test's own without MOSAIK_RUNTIME_DIR.
tidy() { rm -r "$(MOSAIK_PEERS='' mosaik-catalog -v peers 2>&1 | grep -o "/tmp/mosaik-$(id -u)/[0-9a-f]*" | head -n 1)"; }

@test "the children of CMD end if the holder and its guardian are killed together" {
	background mosaik-group -q lock "$l" -- sh -c 'flock child sh -c "echo >began; exec tail -f /dev/null"; :'
	eventually test -s began
	kill -STOP "$pid"
	kill -KILL "$(pgrep -P "$pid")" "$pid"
	flock -w "$(scaled 10)" child true
}

@test "a child in another process group ends before the next holder begins" {
	background mosaik-group -q lock "$l" --grace 1 -- sh -c 'timeout 100 flock child sh -c "echo >began; exec tail -f /dev/null"; :'
	eventually test -s began
	kill -KILL "$pid"
	mosaik-group -q lock "$l" -W "$(scaled 40)" -- flock -n child true
}

@test "a child in another process group also ends when SIGTERM stops the command" {
	for prefix in : 'trap "exit 0" TERM'; do
		rm -f began
		background mosaik-group -q lock "$l" --grace 1 -- sh -c "$prefix"'
			timeout 100 flock child sh -c "echo >began; exec tail -f /dev/null" & wait'
		eventually test -s began
		kill -TERM "$pid"
		mosaik-group -q lock "$l" -W "$(scaled 40)" -- flock -n child true
	done
}

# As su, sudo and system services have none, and a logout removes it.
@test "cron and a login shell ask for the same lock" {
	unset MOSAIK_RUNTIME_DIR
	mkdir -m 700 login
	hold
	locker cron
	eventually says 'begin cron .*'
	XDG_RUNTIME_DIR=$PWD/login run -75 mosaik-group -q lock "$l" --try -- true
	touch cron.go
	ends_with "$pid_cron" 0
	tidy
}

@test "whoever cleans the folder gives the lock to nobody" {
	hold
	locker a
	eventually says 'begin a .*'
	locker b
	eventually sleeps "$pid_b"
	rm -rf run
	run -75 mosaik-group -q lock "$l" --try -- true
	locker c
	touch a.go b.go c.go
	for one in "$pid_a" "$pid_b" "$pid_c"; do ends_with "$one" 0; done
	[ "$(awk '{ print $1 }' log | xargs)" = "begin end begin end begin end" ]
}

@test "a folder that cannot be used is an error, and CMD does not run" {
	: >run
	run -71 mosaik-group lock "$l" -- touch ran
	[[ "$output" == *"locks need the directory '$PWD/run', which is not a directory; set MOSAIK_RUNTIME_DIR "* ]]
	rm run
	mkdir -m 777 run
	chmod 777 run
	run -71 mosaik-group lock "$l" -- touch ran
	[[ "$output" == *"is writable by other users"* ]]
	[ ! -e ran ]
}

@test "the token grows although the clock goes back" {
	cat >late.c <<-'END'
		#include <sys/syscall.h>
		#include <time.h>
		#include <unistd.h>
		int clock_gettime(clockid_t clock, struct timespec *now)
		{
			int status = (int)syscall(SYS_clock_gettime, clock, now);

			if (clock == CLOCK_REALTIME)
				now->tv_sec -= 3600;
			return status;
		}
	END
	cc -shared -fPIC -o late.so late.c
	first=$(mosaik-group -q lock "$l" -- printenv MOSAIK_LOCK_TOKEN)
	second=$(LD_PRELOAD=$PWD/late.so mosaik-group -q lock "$l" -- printenv MOSAIK_LOCK_TOKEN)
	[ "$second" -gt "$first" ]
}

@test "the rest of the command's group may finish its output, and the lock is held meanwhile" {
	local code
	for code in 0 3; do
		rm -f exited gate out
		mkfifo gate
		background mosaik-group lock "$l" --grace 1h -- \
			bash -c 'exec > >(cat >all; : >exited; cat gate all >out); echo $$ >command; seq 3; exit "$0"' "$code" 2>lock.err
		eventually test -e exited
		eventually is_not_running "$(cat command)"
		MOSAIK_RUNTIME_DIR=$PWD/other run -75 mosaik-group lock "$l" --try -- true
		: >gate
		ends_with "$pid" "$code"
		[ "$(xargs <out)" = '1 2 3' ]
		[ ! -s lock.err ]
	done
}

@test "processes that remain after --grace are stopped, and status 0 becomes 125" {
	run -125 mosaik-group -q lock "$l" --grace 0.1 -- sh -c 'exec 7>child; flock 7; tail -f /dev/null &'
	[[ $output == *"error[command]: 'sh' has exited, but its remaining processes had to be stopped"*'setsid(1)'* ]]
	flock -n child true
	run -3 mosaik-group lock "$l" --grace 0.1 -- sh -c 'exec 7>child; flock 7; trap "" TERM; tail -f /dev/null & exit 3'
	[[ $output == *"warning: 'sh' has failed, and its remaining processes had to be stopped"* ]]
	flock -n child true
}

@test "a signal ends the wait for the remaining processes, and status 0 becomes 125" {
	background mosaik-group lock "$l" --grace 1h -- sh -c 'tail -f /dev/null & echo $$ >command' 2>lock.err
	eventually test -s command
	eventually test ! -e "/proc/$(cat command)"
	kill -TERM "$pid"
	ends_with "$pid" 125
}

@test "a process may leave for a session of its own after the command has exited" {
	mkfifo gate
	background mosaik-group lock "$l" --grace 1h -- \
		sh -c 'sh -c "cat gate; exec setsid tail -f /dev/null" & echo $! >child; echo $$ >command' 2>lock.err
	eventually test -s command
	children+=("$(cat child)")
	eventually test ! -e "/proc/$(cat command)"
	: >gate
	ends_with "$pid" 0
	is_running "$(cat child)"
}

# As with `lock -- sudo CMD`.
@test "a CMD that runs as another user cannot be ended: the lock stays while it lives, and that is said" {
	[ "$(id -u)" = 0 ] || skip "needs root to make a program of another user"
	cat >other.c <<-'END'
		#include <poll.h>
		#include <stdio.h>
		#include <unistd.h>
		int main(void)
		{
			FILE *file;

			if (setuid(0) != 0 || !(file = fopen("other.pid", "w")))
				return 1;
			fprintf(file, "%d\n", (int)getpid());
			fclose(file);
			while (access("other.go", F_OK) != 0)
				poll(NULL, 0, 10);
			return 5;
		}
	END
	cc -o other other.c
	chmod 4755 other
	copy_programs mosaik-group
	chmod 777 .
	up=$PWD
	while [ "$up" != / ] && [ "$up" != /tmp ]; do chmod a+x "$up" && up=$(dirname "$up"); done
	as_nobody() { background setpriv --reuid 65534 --clear-groups env MOSAIK_RUNTIME_DIR="$PWD/run" bin/mosaik-group lock "$l" --grace 0.1 "$@"; }
	as_nobody -- ./other 2>err
	pid_a=$pid
	eventually test -s other.pid
	as_nobody -- touch second
	pid_b=$pid
	eventually sleeps "$pid_b"
	kill -KILL "$pid_a"
	eventually grep -q "cannot stop './other', because it runs as another user" err
	[ ! -e second ]
	touch other.go
	is_unblocked() { mosaik-group --no-local declare-dead "$l" || test -e second; }
	eventually is_unblocked
	ends_with "$pid_b" 0
	[ -e second ]
}
