#!/usr/bin/env bats
# mosaik-group lock between hosts: keepers decide, and whoever is silent is waited for. A host here is a runtime folder of its own.
# lock_here.bats has the clients of one host; tests/soak/locks does more of this.
# tests/run: long
load helper

setup() {
	setup_network
	mkdir -m 700 hosts
	peers=
}

# A CMD that says when it runs, holds a lock of the kernel meanwhile, and ends when the file $1.go is there.
hold() {
	cat >hold <<-'END'
		#!/bin/bash
		exec 7>held
		flock -n 7 || { echo "OVERLAP $1" >>log; exit 99; }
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

# keeper N: its pid in $keeper_N. It comes back at its port, with its key and its data.
keeper() {
	local at
	if [ -e "keeper.$1" ]; then at=$(cut -d@ -f2 "keeper.$1"); else at=$(free_address); fi
	XDG_STATE_HOME=$PWD/state.$1 on "keeper$1" ready mosaik-bootstrap -q -b "$at" --write-addr "keeper.$1" >/dev/null 2>>"keeper$1.err"
	declare -g "keeper_$1=$pid"
	[[ " $peers " == *"$(cut -d@ -f2 "keeper.$1")"* ]] || peers="$peers${peers:+ }$(cut -d@ -f2 "keeper.$1")"
}

on() { # HOST COMMAND...
	local host=$1
	shift
	MOSAIK_RUNTIME_DIR=$PWD/hosts/$host MOSAIK_PEERS=$peers "$@"
}

locker() { # NAME [STATUS] [OPTION...]: on a host of that name
	local name=$1 status=${2:-0}
	shift
	[ $# = 0 ] || shift
	# bash lets what it starts in the background ignore INT and QUIT
	on "$name" background env --default-signal mosaik-group -v lock l --grace 1 "$@" -- ./hold "$name" "$status" </dev/null >/dev/null 2>"$name.err"
	declare -g "pid_$name=$pid"
}

says() { grep -qx "$1" log; }
ends_with() { status_of "$1" 60 && [ "$exit_status" = "$2" ]; }
waits() { grep -q "waiting for the lock: " "$1.err"; }   # the keepers know that it wants the lock
has_waiters() { [ "$(on observer mosaik-group locks -o waiters)" = "$1" ]; }

no_overlap() {
	run ! grep OVERLAP log
	flock -n held true
	[ "$(awk '$1 == "begin" { print $3 }' log | sort -nu)" = "$(awk '$1 == "begin" { print $3 }' log)" ]
}

@test "one host after the other; --try and -W do not wait; CMD's exit status is ours" {
	hold
	MOSAIK_NO_NAMES=1 keeper 1
	locker a 3
	eventually says 'begin a .*'
	locker b 4
	eventually waits b
	on c run -75 mosaik-group -q lock l --try -- true
	on c run -124 mosaik-group -q lock l -W 1 -- true
	on c run -0 mosaik-group -q lock l/other --try -- true
	on c run -127 mosaik-group -q lock l/other -- ./no-such-program
	on c run -137 mosaik-group -q lock l/other -- sh -c 'kill -KILL $$'
	touch a.go b.go
	ends_with "$pid_a" 3
	ends_with "$pid_b" 4
	on c run -0 mosaik-group -q lock l --try -- true
	no_overlap
	[ "$(awk '{ print $1, $2 }' log | xargs)" = "begin a end a begin b end b" ]
}

@test "a signal ends one that waits, at once, and the next one does not wait for it" {
	hold
	keeper 1
	locker holder 5
	eventually says 'begin holder .*'
	for pair in TERM:143 INT:130 HUP:129; do
		rm -f waiter.err
		locker waiter
		eventually waits waiter
		kill "-${pair%:*}" "$pid_waiter"
		ends_with "$pid_waiter" "${pair#*:}"
		has_waiters 0
	done
	locker last
	touch holder.go last.go
	ends_with "$pid_holder" 5
	ends_with "$pid_last" 0
	no_overlap
}

@test "TERM ends the holder's CMD; KILL and STOP do when its right is over; the next one begins after that" {
	hold
	keeper 1
	locker a
	eventually says 'begin a .*'
	for name in b c d; do
		locker "$name"
		eventually waits "$name"
	done
	kill -TERM "$pid_a"
	ends_with "$pid_a" 143
	eventually says 'begin b .*'
	kill -KILL "$pid_b"
	ends_with "$pid_b" 137
	TEST_TIME_FACTOR=3 eventually says 'begin c .*'
	kill -STOP "$pid_c"
	TEST_TIME_FACTOR=3 eventually says 'begin d .*'
	kill -CONT "$pid_c"
	ends_with "$pid_c" 123
	touch d.go
	ends_with "$pid_d" 0
	no_overlap
	run ! grep -q end.[abc] log
}

@test "keepers that are down give the lock to nobody, and that is said; who asked them once does not forget them" {
	hold
	keeper 1
	keeper 2
	on a run -0 mosaik-group -q lock l -- true
	kill "$keeper_1" "$keeper_2"
	ends_with "$keeper_1" 0
	ends_with "$keeper_2" 0
	on a run -69 mosaik-group lock l --try -- touch ran
	[[ "$output" == *"${peers% *}"* ]]
	on a run -124 mosaik-group lock l -W 3 -- touch ran
	peers='' on a run -69 mosaik-group lock l --try -- touch ran
	[[ "$output" == *"tried ${peers% *}"*", from $PWD/hosts/a/"*"/keepers"* ]]
	[ ! -e ran ]
	for option in --forget-keepers -q; do
		peers='' on a run -69 mosaik-group lock l --try "$option" -- true
		[[ $output == *"no lock server is known"* ]]
	done
}

@test "of three keepers one may be down; of two that are down the holder hears, and nobody else gets the lock" {
	hold
	keeper 1
	keeper 2
	keeper 3
	all_vote() { [ "$(on a mosaik-group status --locks -o voters_up,changing | xargs)" = "3 no" ]; }
	eventually all_vote
	locker a
	eventually says 'begin a .*'
	kill -KILL "$keeper_1"
	locker b
	touch a.go
	ends_with "$pid_a" 0
	eventually says 'begin b .*'
	kill -KILL "$keeper_2"
	ends_with "$pid_b" 123
	grep "error\[lost\].*not renewed for 10 s: .*no quorum" b.err
	on c run -124 mosaik-group lock l -W 5 -- ./hold c
	keeper 1
	touch d.go
	locker d
	ends_with "$pid_d" 0 || { cat log; on a mosaik-group status --locks -W 5; on a mosaik-group locks -W 5; false; }
	no_overlap
}

@test "keepers that do not know each other are introduced by who asks them" {
	for n in 1 2 3; do
		peers='' keeper "$n"
		all="${all:-} $(cut -d@ -f2 "keeper.$n")"
	done
	peers=$all
	on a run -0 mosaik-group lock l -W "$(scaled 40)" -- true
	on b run -0 mosaik-group lock l --try -- true
}

@test "keepers that restart know who holds what; keepers without their disks hear it from the holders first" {
	hold
	keeper 1
	locker a
	eventually says 'begin a .*'
	locker b
	eventually waits b
	kill -KILL "$keeper_1"
	keeper 1
	on c run -75 mosaik-group -q lock l --try -W 10 -- true
	kill -KILL "$keeper_1"
	rm -r state.1/mosaik/*/locks-*
	keeper 1
	on c run -75 mosaik-group -q lock l --try -W 20 -- true
	touch a.go b.go
	ends_with "$pid_a" 0
	ends_with "$pid_b" 0
	no_overlap
}

@test "lockers with a port of their own and --expect are the keepers" {
	hold
	peers="$(free_address) $(free_address) $(free_address)"
	for at in $peers; do
		on "keeper$at" background mosaik-group -q -b "$at" lock "l/$at" --expect 3 -- sh -c 'echo up >>kept; exec tail -f /dev/null' </dev/null
	done
	eventually eval '[ "$(wc -l <kept)" = 3 ]'
	locker a
	locker b
	eventually grep -q begin log
	touch a.go b.go
	ends_with "$pid_a" 0
	ends_with "$pid_b" 0
	no_overlap
}

@test "a client that has died before its command started leaves no grace period" {
	keeper 1
	hold
	locker a
	eventually grep -q '^begin a' log
	locker b 0 --grace inf
	eventually waits b
	kill -KILL "$pid_b"
	touch a.go
	ends_with "$pid_a" 0
	on c mosaik-group lock l -W "$(scaled 60)" -- touch second
	[ -e second ]
}

@test "a command that nobody can end keeps the next one waiting, until an operator says that it is over" {
	keeper 1
	on a background mosaik-group -q lock l --grace inf -- bash -c 'trap "" TERM; : >runs; while [ ! -e go ]; do read -r -t 0.05 <> <(:); done'    # poll
	pid_a=$pid
	eventually test -e runs
	on c run -1 mosaik-group declare-dead l
	on b background mosaik-group lock l -- touch second 2>b.err
	pid_b=$pid
	kill -KILL "$pid_a"
	TEST_TIME_FACTOR=3 eventually grep -q "cannot be stopped from here; if it has ended, run 'mosaik-group declare-dead l'" b.err
	[ ! -e second ]
	kill "$pid_b"
	ends_with "$pid_b" 143
	on c run -75 mosaik-group lock l --try -- touch second
	[[ $output == *"may still run"*"declare-dead l"* ]]
	notes_are() { [ "$(on c mosaik-status -j | jq -r '.notes[].note | select(startswith("lock"))')" = "$1" ]; }
	eventually notes_are lock-blocked
	[ -z "$(on c mosaik-group locks)" ]
	on c mosaik-group locks --expired -j | jq -es 'map([.name, .host != null, .waiters, .grace_s]) == [["l", true, 0, null]]'
	on b background mosaik-group lock l -- touch second 2>b.err
	pid_b=$pid
	eventually grep -q "declare-dead" b.err
	on c run -0 mosaik-group declare-dead l
	ends_with "$pid_b" 0
	[ -e second ]
	eventually notes_are ''
	[ -z "$(on c mosaik-group locks --expired)" ]
	touch go
}

@test "a replica with data and a port of its own keeps locks, too" {
	at=$(free_address)
	on a ready mosaik-map -q -b "$at" serve m --data data </dev/null
	served=$pid
	peers=$at
	on b run -0 mosaik-group lock l -- printenv MOSAIK_LOCK_TOKEN
	on c run -0 mosaik-map put m k v
	kill -TERM "$served"
	ends_with "$served" 0
	on b run -69 mosaik-group lock l --try -- true
	on a ready mosaik-map -q -b "$at" serve m --data data </dev/null
	on b run -0 mosaik-group lock l --try -- true
	on c run -0 mosaik-map get m k
}

# A process on a machine that sleeps: by its CLOCK_MONOTONIC, which never goes back, the seconds in the file slept have
# not passed.
sleeper() { LD_PRELOAD=$BATS_TEST_TMPDIR/sleeper.so exec env --default-signal "$@"; }

make_sleeper() {
	cat >sleeper.c <<-'EOF'
		#include <fcntl.h>
		#include <sys/syscall.h>
		#include <time.h>
		#include <unistd.h>
		int clock_gettime(clockid_t clock, struct timespec *now)
		{
			int status = (int)syscall(SYS_clock_gettime, clock, now), fd = clock == CLOCK_MONOTONIC ? open("slept", O_RDONLY) : -1;
			static struct timespec last;
			char digit;

			if (fd >= 0 && read(fd, &digit, 1) == 1)
				now->tv_sec -= digit - '0';
			if (fd >= 0)
				close(fd);
			if (clock == CLOCK_MONOTONIC && (now->tv_sec < last.tv_sec || (now->tv_sec == last.tv_sec && now->tv_nsec < last.tv_nsec)))
				*now = last;
			else if (clock == CLOCK_MONOTONIC)
				last = *now;
			return status;
		}
	EOF
	cc -shared -fPIC -o sleeper.so sleeper.c
}

@test "who sleeps while a renewal is under way runs nothing by it: somebody else may have the lock" {
	make_sleeper
	hold
	keeper 1
	locker a
	eventually says 'begin a .*'
	on b background sleeper mosaik-group -v lock l --grace 1 -- ./hold b </dev/null >/dev/null 2>b.err
	pid_b=$pid
	eventually waits b
	locker c
	eventually waits c
	kill -STOP "$pid_b"
	touch a.go
	ends_with "$pid_a" 0
	kill -STOP "$keeper_1"
	kill -CONT "$pid_b"
	eventually is_asleep "$pid_b"    # it has received the grant, and sent the renewal that starts its lease
	kill -STOP "$pid_b"
	kill -CONT "$keeper_1"
	TEST_TIME_FACTOR=3 eventually says 'begin c .*'
	echo 9 >slept
	kill -CONT "$pid_b"
	eventually has_waiters 1    # it has discarded the reply to that renewal, and queued again
	touch c.go b.go
	ends_with "$pid_c" 0
	ends_with "$pid_b" 0
	no_overlap
	[ "$(awk '{ print $1, $2 }' log | xargs)" = "begin a end a begin c end c begin b end b" ]
}

@test "two that keep their stores in one folder, and locks, too" {
	on a ready mosaik-map -q -b "$(free_address)" serve m --data data </dev/null
	on a ready mosaik-set -q -b "$(free_address)" serve s --data data </dev/null
	[ "$(find data -maxdepth 1 -name 'locks-*' | wc -l)" = 2 ]
}

@test "a lock with a key watches for the end of CMD at once, and not only from its next renewal" {
	needs_strace
	keeper 1
	(umask 077 && printf '%064d\n' 1 >key)
	on a strace -y -o trace -e 'trace=pipe2,read,/^epoll_p?wait' mosaik-group -q lock l -k key -- true
	# The last pipe carries the guardian's reports. The event loop watches it only after a first read.
	awk -F '[(<>]' '$1 == "pipe2" { pipe = $3; first = "" }
		first == "" && ($1 ~ /^epoll/ || ($1 == "read" && $3 == pipe)) { first = $1 }
		END { exit first != "read" }' trace
}
