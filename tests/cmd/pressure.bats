#!/usr/bin/env bats
# Slow, stopped and killed peers.
load helper

@test "a stopped consumer stops the producer; memory stays small; on SIGCONT everything arrives" {
	ready mosaik-consume -F raw -e big > >(sha256sum >sum)
	consumer=$pid
	head -c 600000000 /dev/zero | tee >(sha256sum >wanted) | mosaik-produce -F raw big 3>&- 4>&- &
	pipeline=$!
	children+=("$pipeline")
	eventually grown "$consumer"
	kill -STOP "$consumer"
	producer=$(pgrep -P $$ -f "mosaik-produce -F raw big" | head -n 1)
	eventually is_held_back "$producer"
	[ "$(resident_kib "$producer")" -lt 32768 ] || [ -n "$SANITIZED" ]
	[ "$(resident_kib "$consumer")" -lt 32768 ] || [ -n "$SANITIZED" ]
	kill -CONT "$consumer"
	status_of "$pipeline" 120
	[ "$exit_status" = 0 ]
	status_of "$consumer" 120
	[ "$exit_status" = 0 ]
	eventually test -s sum
	eventually test -s wanted
	cmp sum wanted
}

# Some data has passed.
grown() { [ "$(awk '/^wchar/ { print $2 }' "/proc/$1/io")" -gt 50000000 ]; }

# is_held_back PID: it sleeps although its standard input is readable.
is_held_back() { read -r -t 0 <"/proc/$1/fd/0" && is_idle "$1"; }

# is_idle PID: for eventually. The process sleeps, and has not run since the previous call.
is_idle() {
	local before=${switches:-}
	switches=$(grep ctxt_switches "/proc/$1/status")
	is_asleep "$1" && [ "$switches" = "$before" ]
}

@test "a killed producer: consume -e exits 74" {
	mkfifo feed
	exec 8<>feed    # both ends: opening one alone would block
	background mosaik-consume -e s >out
	consumer=$pid
	background mosaik-produce s <feed
	producer=$pid
	echo "before" >&8
	eventually grep -q before out
	kill -KILL "$producer"
	status_of "$consumer" 15
	exec 8>&-
	[ "$exit_status" = 74 ]
	[ "$(cat out)" = before ]
}

@test "a killed consumer: the producer goes on for the others" {
	mkfifo feed
	exec 8<>feed    # both ends: opening one alone would block
	background mosaik-consume -e s >out.1
	survivor=$pid
	background mosaik-consume -e s >out.2
	victim=$pid
	background mosaik-produce --min-consumers 2 s <feed
	producer=$pid
	echo one >&8
	eventually grep -q one out.1
	eventually grep -q one out.2
	kill -KILL "$victim"
	seq 200000 >&8
	exec 8>&-
	status_of "$producer" 40
	[ "$exit_status" = 0 ]
	status_of "$survivor"
	[ "$exit_status" = 0 ]
	cmp out.1 <(echo one; seq 200000)
}

@test "a stopped producer is thought dead, and comes back: its reader misses nothing" {
	mkfifo feed
	exec 8<>feed    # both ends: opening one alone would block
	ready mosaik-bootstrap -b 127.0.0.1:0 >/dev/null
	background mosaik-consume -e s >out
	consumer=$pid
	background mosaik-produce s <feed
	producer=$pid
	echo before >&8
	eventually grep -q before out
	kill -STOP "$producer"
	eventually unlisted
	kill -CONT "$producer"
	eventually mosaik-catalog streams
	seq 1000 >&8
	exec 8>&-
	status_of "$producer"
	[ "$exit_status" = 0 ]
	status_of "$consumer"
	[ "$exit_status" = 0 ]
	cmp out <(echo before; seq 1000)
}

# Somebody answers, and lists no stream.
unlisted() {
	local status=0
	mosaik-catalog streams || status=$?
	[ "$status" = 1 ]
}

@test "a consumer that takes nothing for --max-stall is disconnected: the producer says so and exits 65" {
	mkfifo feed
	exec 8<>feed    # both ends: opening one alone would block
	background mosaik-consume s >out
	consumer=$pid
	background mosaik-produce --max-stall 1s s <feed 2>err
	producer=$pid
	echo one >&8
	eventually grep -q one out
	kill -STOP "$consumer"
	{ head -c 50000000 /dev/zero | tr '\0' '\n' >&8 || true; } 2>/dev/null &
	exec 8>&-
	eventually grep -q "too slow" err
	kill -CONT "$consumer"     # it comes back for the rest, and knows what it missed
	status_of "$producer"
	[ "$exit_status" = 65 ]
}

@test "an interrupted producer ends its stream: the consumer has everything that was accepted" {
	mkfifo feed
	exec 8<>feed    # both ends: opening one alone would block
	background mosaik-consume -e s >out
	consumer=$pid
	background mosaik-produce s <feed
	producer=$pid
	echo accepted >&8
	eventually grep -q accepted out
	kill -INT "$producer"
	status_of "$producer"
	[ "$exit_status" = 130 ]
	exec 8>&-
	status_of "$consumer"
	[ "$exit_status" = 0 ]
}

# uptime_ms PID FILE: the process's own clock, from the statistics that it writes to FILE.
uptime_ms() {
	local seconds before
	before=$(grep -c ' stats records=' "$2") || true
	has_new_totals() { [ "$(grep -c ' stats records=.* seconds=' "$1")" -gt "$before" ]; }
	request_stats "$1"
	eventually has_new_totals "$2" || return
	seconds=$(sed -n 's/.* stats records=.* seconds=\([0-9.]*\).*/\1/p' "$2" | tail -n 1)
	echo $((10#${seconds/./}))
}

# timer_has_expired PID FILE MILLISECONDS: waits until any timer of that length that the process has started is due.
timer_has_expired() {
	local started
	started=$(uptime_ms "$1" "$2")
	uptime_exceeds() { [ "$(uptime_ms "$1" "$2")" -gt "$3" ]; }
	eventually uptime_exceeds "$1" "$2" $((started + $3))
}

@test "by default, the only consumer may pause for longer than the stall limit" {
	seq 100000 >input
	mkfifo pager
	background mosaik-consume -e s 1<>pager
	ready mosaik-produce s <input 2>err
	eventually says "$pid" err 'state=ended.* lag=0'
	for _ in 1 2 3 4 5; do timer_has_expired "$pid" err 7600; done    # 30 s, which can be noticed a quarter late
	head -n 100000 pager | cmp - input
	status_of "$pid"
	[ "$exit_status" = 0 ]
}

# says PID FILE WORD: its statistics say so.
says() { request_stats "$1" && grep -q "$3" "$2"; }

@test "who waits for the first record rests, also when -w has passed" {
	mkfifo feed
	exec 8<>feed
	ready mosaik-produce s <feed 2>err
	producer=$pid
	background mosaik-consume -w 1s s >out 2>consumer.err
	eventually says "$producer" err consumers=1
	timer_has_expired "$pid" consumer.err 1000
	eventually is_idle "$pid"
}

@test "who waits for a command to end rests, also when --for has passed" {
	mkfifo feed gate
	exec 8<>feed
	echo one >&8
	ready mosaik-produce s <feed
	background mosaik-consume --for "$(scaled 3)" s -- sh -c 'touch began; read -r line <gate' 2>consumer.err
	consumer=$pid
	eventually test -e began
	timer_has_expired "$consumer" consumer.err "$(scaled 3000)"
	eventually is_idle "$consumer"
	echo go >gate
	status_of "$consumer"
	[ "$exit_status" = 0 ]
}

@test "who waits for a consumer rests, also when the rate would allow the next record" {
	mkfifo feed
	exec 8<>feed
	background mosaik-produce --rate 5/s s <feed 2>err
	producer=$pid
	seq 1000 >&8
	mosaik-consume -c 1 s
	eventually grep -q "waiting for one" err
	timer_has_expired "$producer" err 200
	eventually is_idle "$producer"
}

@test "stdout that takes nothing, or little: -W and --for still count" {
	mkfifo stuck slow
	exec 6<>slow 7<>stuck
	ready mosaik-produce --min-consumers 2 --on-slow drop s < <(yes)
	ready mosaik-consume -W "$(scaled 4)" s >stuck 2>err
	stuck=$pid
	background mosaik-consume --for "$(scaled 3)" s >slow
	while IFS= read -r -N 65536 _; do :; done <&6 3>&- &    # far slower than they come
	children+=($!)
	status_of "$pid"
	[ "$exit_status" = 0 ]
	status_of "$stuck"
	[ "$exit_status" = 124 ]
	grep -q 'error\[deadline\]' err
}

@test "a command that takes longer than --idle: what came meanwhile is not left out" {
	mkfifo feed gate.one gate.two gate.three
	exec 8<>feed
	echo one >&8
	ready mosaik-produce s <feed 2>err
	producer=$pid
	# shellcheck disable=SC2016
	background mosaik-consume --idle "$(scaled 2)" s -- sh -c 'read -r x; touch "began.$x"; read -r go <"gate.$x"; echo "$x" >>out' \
		2>consumer.err
	consumer=$pid
	eventually test -e began.one
	echo two >&8
	eventually says "$producer" err records=2    # a batch each: one is in hand, the next waits
	echo three >&8
	timer_has_expired "$consumer" consumer.err "$(scaled 2000)"
	for x in one two three; do echo go >"gate.$x"; done 3>&- &
	children+=($!)
	status_of "$consumer"
	[ "$exit_status" = 0 ]
	cmp out <(printf 'one\ntwo\nthree\n')
}

@test "a slow reader of --undelivered gets everything, and holds the producer back" {
	mkfifo aside
	exec 7<>aside
	background mosaik-produce --min-consumers 0 --undelivered aside s < <(seq 2000000)
	producer=$pid
	eventually is_held_back "$producer"
	[ "$(resident_kib "$producer")" -lt 32768 ] || [ -n "$SANITIZED" ]
	cat aside >got 3>&- 7>&- &
	children+=($!)
	status_of "$producer"
	[ "$exit_status" = 0 ]
	exec 7>&-
	status_of "${children[-1]}"
	cmp got <(seq 2000000)
}

# stopped N: nodes that live, and answer nobody.
stopped() {
	local i
	for ((i = 0; i < $1; i++)); do
		ready mosaik-consume other >/dev/null </dev/null
		kill -STOP "$pid"
	done
}

@test "nodes that are stopped are in nobody's way: others of the host are asked, and met" {
	mkfifo feed
	exec 8<>feed
	stopped 4    # some before and some behind it, in whichever order a folder is read
	ready mosaik-produce s <feed
	stopped 4
	for _ in 1 2 3; do
		mosaik-catalog -W 4 streams
	done
	echo one >&8
	[ "$(mosaik-consume -c 1 -W "$(scaled 30)" s)" = one ]
}

@test "a closed stdout or stdin is an error, not another file" {
	background mosaik-produce s <<<"record"
	run -74 sh -c "mosaik-consume -e s >&-"
	background mosaik-consume t
	run -74 sh -c "mosaik-produce t <&-"
	run -74 sh -c "mosaik-catalog id stream s >&-"
}

@test "a full disk: exit 74 and a word about it" {
	[ -e /dev/full ] || skip "no /dev/full"
	background mosaik-produce s <<<"record"
	run -74 sh -c "mosaik-consume -e s >/dev/full"
}

# A cable between two namespaces: hosts $near (10.9.0.1) and $far (10.9.0.2).
two_hosts() {
	mkfifo asleep
	background unshare -n cat <>asleep
	near=$pid
	background unshare -n cat <>asleep
	far=$pid
	for pid in "$near" "$far"; do eventually is_elsewhere "$pid"; done
	nsenter -t "$near" -n ip link add cable type veth peer name cable netns "$far"
	nsenter -t "$near" -n ip addr add 10.9.0.1/24 dev cable
	nsenter -t "$far" -n ip addr add 10.9.0.2/24 dev cable
	for pid in "$near" "$far"; do nsenter -t "$pid" -n ip link set cable up; done
	unset MOSAIK_BIND
	export MOSAIK_NO_LOCAL=1
}

is_elsewhere() { [ "$(readlink "/proc/$1/ns/net")" != "$(readlink /proc/self/ns/net)" ]; }

@test "behind a shaper whose queue holds less than we send at once: at its rate, with little processor time" {
	unshare -n tc qdisc add dev lo root tbf rate 1mbit burst 2kb latency 10ms 2>/dev/null || skip "needs root, unshare -n, and a kernel with tbf"
	two_hosts
	nsenter -t "$near" -n tc qdisc add dev cable root tbf rate 40mbit burst 64kb limit 30000
	ready nsenter -t "$far" -n mosaik-consume -q -e -F raw -b 10.9.0.2:7000 s >out
	local consumer=$pid TIMEFORMAT=%P
	head -c 12000000 /dev/zero >in
	{ time nsenter -t "$near" -n mosaik-produce -q -W "$(scaled 30)" -F raw -p 10.9.0.2:7000 s <in 3>&- 4>&-; } 2>share
	status_of "$consumer"
	[ "$exit_status" = 0 ]
	cmp in out
	echo "percent of a processor: $(cat share)"
	[ "$(cut -d. -f1 share)" -lt 50 ] || [ -n "$SANITIZED" ]
}
