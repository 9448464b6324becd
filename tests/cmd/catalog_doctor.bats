#!/usr/bin/env bats
# mosaik-catalog doctor: eight breakages, each named; and a network in which all is well.
load helper

# says LEVEL WHAT [WORDS]: the last run has such a line.
says() {
	grep -q "^$1"$'\t'"$2"$'\t'".*${3:-}" <<<"$output" || { echo "no '$1 $2 ${3:-}' in: $output" >&2; return 1; }
}

@test "doctor: all is well" {
	ready mosaik-bootstrap -b 127.0.0.1:0 >token
	mosaik-key gen key >/dev/null
	run -0 mosaik-catalog doctor -i key -p "$(cat token)"
	says ok key
	says ok rendezvous
	says ok member
	says ok clock
	says ok identity
	run -0 mosaik-catalog -j doctor
	[ "$(jq -r .level <<<"$output" | sort -u)" = ok ]
}

@test "doctor 1: wrong network" {
	ready mosaik-bootstrap -b 127.0.0.1:0 >token
	MOSAIK_NETWORK=other run -1 mosaik-catalog doctor -p "$(cat token)"
	says FAIL network "does not belong to network '$(network_hash other)'"
	says FAIL members
}

@test "doctor 2: wrong key" {
	ready mosaik-bootstrap -b 127.0.0.1:0 >token
	mosaik-key gen key >/dev/null
	run -1 mosaik-catalog doctor -p "$(mosaik-key pub key)@$(cut -d@ -f2 token)"
	says FAIL peer-key "another key"
	says ok member
}

@test "doctor 3: nobody there" {
	run -1 mosaik-catalog doctor
	says FAIL members "no node of network '$(network_hash)'"
	run -1 mosaik-catalog doctor -p 127.0.0.1:9
	says FAIL reach "no process listens.*firewall"
}

@test "doctor 4: UDP swallowed, while others answer" {
	ready mosaik-bootstrap -b 127.0.0.1:0 --no-local >silent
	kill -STOP "$pid"
	ready mosaik-bootstrap -b 127.0.0.1:0 >/dev/null
	run -1 mosaik-catalog doctor -p "$(cat silent)" -W 500ms
	says FAIL udp "$(cut -d@ -f2 silent)"
	says FAIL udp "exec:ssh HOST mosaik-bootstrap --network-file FILE --stdio"
	says ok member
}

# finds LEVEL WHAT WORDS: doctor exits with status 1 and prints such a line.
finds() {
	local status=0

	output=$(mosaik-catalog doctor) || status=$?
	[ "$status" = 1 ] && says "$@"
}

@test "doctor: a node that reaches none of its peers is alone" {
	MOSAIK_NETWORK=other ready mosaik-bootstrap -b 127.0.0.1:0 >stranger
	ready mosaik-bootstrap -b 127.0.0.1:0 -p 127.0.0.1:9 -p "$(cat stranger)" >/dev/null
	eventually finds FAIL alone "its peer 127.0.0.1:9; no process listens"
	eventually finds FAIL alone "its peer $(cut -d@ -f2 stranger); .*another network secret"
}

@test "doctor: the remote end of an exec: command has joined nothing" {
	far="exec:mosaik-bootstrap --no-local --stdio"
	mosaik-catalog doctor -p "$far" >lonely &
	lonely=$!
	run -1 mosaik-catalog doctor -p "$far -p 127.0.0.1:9"
	says FAIL alone "remote end.*127.0.0.1:9; no process listens"
	status_of "$lonely"
	[ "$exit_status" = 1 ]
	grep "^FAIL.alone.*remote end has found no other node" lonely
	ready mosaik-bootstrap -b 127.0.0.1:0 --no-local >token
	run -0 mosaik-catalog doctor -p "$far -p $(cat token)"
}

has_socket() { find "/proc/$1/fd" -lname 'socket:*' | grep -q .; }

@test "doctor: a node of this host that exits during its probe is no fault" {
	ready mosaik-bootstrap -b 127.0.0.1:0 >/dev/null
	leaving=$pid
	kill -STOP "$leaving"
	background mosaik-catalog doctor >checks
	eventually has_socket "$pid"
	kill -KILL "$leaving"
	status_of "$pid"
	output=$(cat checks)
	says FAIL members "no node of network .* is known"
	[ "$(grep -c ^FAIL checks)" = 1 ]
}

# A process whose wall clock is 100 s ahead, or by the seconds given to make_ahead.
ahead() { LD_PRELOAD=$BATS_TEST_TMPDIR/ahead.so exec "$@"; }

make_ahead() {
	cat >ahead.c <<-'EOF'
		#include <sys/syscall.h>
		#include <time.h>
		#include <unistd.h>
		int clock_gettime(clockid_t clock, struct timespec *now)
		{
			int status = (int)syscall(SYS_clock_gettime, clock, now);

			if (clock == CLOCK_REALTIME)
				now->tv_sec += SECONDS;
			return status;
		}
	EOF
	${CC:-cc} -D_GNU_SOURCE -DSECONDS="${1:-100}" -shared -fPIC -o ahead.so ahead.c
}

@test "doctor 5: a skewed clock, theirs and ours" {
	make_ahead
	ready mosaik-bootstrap -b 127.0.0.1:0 >/dev/null
	ready ahead mosaik-bootstrap -b 127.0.0.1:0 >skewed
	run -1 mosaik-catalog doctor
	says FAIL clock "$(cut -d@ -f1 skewed) is \(99\|100\) s ahead"
	kill "$pid"
	status_of "$pid"
	ready mosaik-bootstrap -b 127.0.0.1:0 >/dev/null
	mosaik-catalog wait --peers 2
	run -1 ahead mosaik-catalog doctor
	says FAIL clock "this host is [0-9]* s ahead of"
}

@test "doctor: the uptime confirms a skew that the age of an entry could explain" {
	make_ahead -15
	ready ahead mosaik-bootstrap -b 127.0.0.1:0 >skewed
	run -1 mosaik-catalog doctor
	says FAIL clock "$(cut -d@ -f1 skewed) is 1[4-7] s behind"
}

@test "doctor: the port of -b may be in use" {
	ready mosaik-bootstrap -b 127.0.0.1:0 >token
	run -0 mosaik-catalog doctor -b "$(cut -d@ -f2 token)"
	says ok bind "is in use"
	says ok member
}

@test "doctor 6: one identity, two processes" {
	mosaik-key gen key >/dev/null
	ready mosaik-bootstrap -b 127.0.0.1:0 --no-local -i key >one
	run -1 mosaik-catalog doctor -i key -p "$(cat one)"
	says warn identity "in use by a live node"
	ready mosaik-bootstrap -b 127.0.0.1:0 --no-local -i key >two
	run -1 mosaik-catalog doctor -p "$(cat one)" -p "$(cat two)"
	says FAIL identity "$(cut -d@ -f1 one) runs twice"
}

@test "doctor 7: an unreadable key" {
	ready mosaik-bootstrap -b 127.0.0.1:0 >/dev/null
	mosaik-key gen key >/dev/null
	chmod 644 key
	run -1 mosaik-catalog doctor -i key
	says FAIL key "is readable by other users"
	says ok member
	run -1 mosaik-catalog doctor -i missing
	says FAIL key "No such file"
	echo nonsense >text
	chmod 600 text
	run -1 mosaik-catalog doctor -i text
	says FAIL key "not a key file"
}

@test "doctor 8: a stale rendezvous file, and a folder that is not safe" {
	ready mosaik-bootstrap -b 127.0.0.1:0 >dead
	kill -KILL "$pid"
	wait "$pid" || true
	ready mosaik-consume s >/dev/null
	# The newcomer looked around and cleaned up: the dead one's file comes back, as from before a crash.
	id=$(cut -d@ -f1 dead)
	cp dead "$(find run -mindepth 1 -type d)/$id"
	run -1 mosaik-catalog doctor
	says warn rendezvous "1 stale files in .*$id"
	run -0 mosaik-catalog doctor
	chmod 777 run
	run -1 mosaik-catalog doctor
	says FAIL rendezvous "has an unsafe owner or mode"
}
