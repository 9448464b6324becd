# helper.bash - what every bats file of tests/cmd loads.
#
# Each test gets a network and a rendezvous folder of its own; everything listens on loopback. Children started with
# background or ready are killed and reaped by teardown. Nothing sleeps for luck: tests wait on --ready-fd or poll.

bats_require_minimum_version 1.5.0
# shellcheck source=tests/sanitizers.bash
source "${BASH_SOURCE[0]%/*}/../sanitizers.bash"
export MOSAIK_HOST_CONFIG=/dev/null MOSAIK_SERVICE_DIR=/nonexistent # this machine may run the packaged service
export MOSAIK_IN_MEMORY=1 # tests of the documentation and of the defaults unset it

# Seconds that a bounded wait may take, longer under sanitizers and valgrind.
scaled() { echo $(($1 * ${TEST_TIME_FACTOR:-1})); }

# poll_interval [SECONDS]: the pause between two checks of a condition. Tests use it through eventually.
poll_interval() {
	local silence=$BATS_RUN_TMPDIR/silence
	[ -p "$silence" ] || mkfifo "$silence" 2>/dev/null || [ -p "$silence" ]
	read -r -t "${1:-0.02}" <>"$silence" || true # poll
}

# poll_until DEADLINE COMMAND...: repeats COMMAND until it succeeds. Fails once $SECONDS has reached DEADLINE.
# The pause grows from 20 to 250 ms, so that a long wait leaves the CPU to other tests.
poll_until() {
	local poll_ms=20 poll_seconds
	until "${@:2}" >/dev/null 2>&1; do
		[ "$SECONDS" -lt "$1" ] || return 1
		printf -v poll_seconds '0.%03d' "$poll_ms"
		poll_interval "$poll_seconds"
		poll_ms=$((poll_ms < 250 ? poll_ms + 5 : 250))
	done
}

# is_running PID: it is a live process of this test. Process ids wrap around within a minute on a busy machine, so the id of a
# child that has exited may now belong to another test.
is_running() {
	local stat
	read -r stat 2>/dev/null <"/proc/$1/stat" && [[ ${stat##*) } != Z* ]] || return
	[[ ${stat##*) } == ?" $$ "* ]] || grep -qszxF "BATS_RUN_TMPDIR=$BATS_RUN_TMPDIR" "/proc/$1/environ"
}

is_not_running() { ! is_running "$1"; }

# has_exited PID: all of its threads have ended. One that is still in a sync keeps the ports and locks of the process.
has_exited() {
	local stat threads=("/proc/$1/task"/*)
	read -r stat 2>/dev/null <"/proc/$1/stat" || return 0
	[[ ${stat##*) } == Z* && ${#threads[@]} -le 1 ]]
}

# kill -KILL returns only when the processes have exited, so that a test can restart them at once.
kill() {
	local victim
	builtin kill "$@" || return
	[[ $1 == -KILL || $1 == -9 ]] || return 0
	for victim in "${@:2}"; do eventually has_exited "$victim" || return; done
}

# is_asleep PID: its main thread is blocked, so it has handled all input that it is willing to read. A process that only lacks
# CPU time is runnable, not asleep.
is_asleep() {
	local stat
	read -r stat <"/proc/$1/stat" && [[ ${stat##*) } == S* ]]
}

# bats records the call stack before every command, which costs more than most commands. This records it only after a failure.
trace_failures_only() {
	local -a on_debug on_error
	eval "on_debug=($(trap -p DEBUG)) on_error=($(trap -p ERR))"
	[ ${#on_debug[@]} -gt 0 ] && [ ${#on_error[@]} -gt 0 ] || return 0
	trap - DEBUG
	# The handler of bats expects two recordings, and the status of the failed command.
	# shellcheck disable=SC2064  # the handlers are expanded now
	trap "failure_status=\$?; ${on_debug[2]}; ${on_debug[2]}; (exit \$failure_status) && :; ${on_error[2]}" ERR
}

setup_network() {
	trace_failures_only
	export MOSAIK_NETWORK="test-$BATS_SUITE_TEST_NUMBER-$$-$RANDOM"
	export MOSAIK_RUNTIME_DIR="$BATS_TEST_TMPDIR/run" XDG_STATE_HOME="$BATS_TEST_TMPDIR/state"
	export XDG_CONFIG_HOME="$BATS_TEST_TMPDIR/config"
	export MOSAIK_BIND="${MOSAIK_BIND:-127.0.0.1:0}"
	children=()
	[ -z "${SANITIZER_LOG:-}" ] || sanitizers_report_to "$SANITIZER_LOG.test-$BATS_SUITE_TEST_NUMBER"
	cd "$BATS_TEST_TMPDIR" || return 1
}

# copy_programs NAME...: copies programs into ./bin, and their library, if this build has one, into ./lib. All users can run them.
copy_programs() {
	install -D -t bin "${@/#/$MOSAIK_BIN/}"
	[ ! -d "$MOSAIK_BIN/../lib/mosaik" ] || install -D -t lib/mosaik "$MOSAIK_BIN"/../lib/mosaik/*
}

# network_hash [SECRET]: prints the name that messages give a network.
network_hash() { mosaik-catalog -q -n "${1:-$MOSAIK_NETWORK}" --no-local me | cut -f 2; }

# use_sample_network SECRET: joins the network of a stored sample, and waits until no other test is in it. A node's Unix socket is
# named after the secret and its key, so two tests that run one sample would reach each other's nodes.
use_sample_network() {
	unset MOSAIK_NETWORK_FILE
	export MOSAIK_NETWORK=$1
	exec {sample_lock}>"${TEST_PORTS:-$BATS_RUN_TMPDIR}/network.$1"
	flock "$sample_lock"
}

# stop_programs: ends the children that run a program of this build with SIGTERM, so that the sanitizers check their shutdown.
# Returns after 5 s at the latest, because a program may rightly wait for a peer that the test has frozen.
stop_programs() {
	local child programs=() deadline=$((SECONDS + 5))
	for child in "${children[@]}"; do
		if is_running "$child" && [[ $(readlink "/proc/$child/exe") == "${MOSAIK_BIN%/bin}"/* ]]; then programs+=("$child"); fi
	done
	# SIGCONT comes first. During the exit it would cancel the SIGSTOP that the leak check waits for.
	kill -CONT "${programs[@]}" 2>/dev/null || true
	kill -TERM "${programs[@]}" 2>/dev/null || true
	for child in "${programs[@]}"; do
		poll_until "$deadline" is_not_running "$child" || true
	done
}

# What the children of a failed test had to say is the first thing one wants to read.
teardown_network() {
	local file
	if [ -z "${BATS_TEST_COMPLETED:-}" ]; then
		for file in *.err; do
			[ ! -s "$file" ] || { echo "--- the end of $file:" && tail -n 10 "$file"; }
		done
	fi
	[ -z "${SANITIZED:-}" ] || stop_programs
	for child in "${children[@]}"; do
		is_running "$child" || continue
		kill -CONT "$child" 2>/dev/null || true
		builtin kill -KILL "$child" 2>/dev/null || true
		wait "$child" 2>/dev/null || true
	done
	[ -z "${sample_lock:-}" ] || flock -u "$sample_lock" # a grandchild may still have the descriptor
	[ -z "${SANITIZER_LOG:-}" ] || ! sanitizers_take_reports "$SANITIZER_LOG"
}

setup() { setup_network; }
teardown() { teardown_network; }

# background COMMAND...: runs it; its pid is in $pid. Descriptor 8 is the test's own end of a FIFO.
background() {
	"$@" <&0 3>&- 4>&- 8>&- &
	pid=$!
	children+=("$pid")
}

# ready COMMAND...: the same, and returns when it has written its newline to --ready-fd. Redirections of the call apply.
ready() {
	local fifo="$BATS_TEST_TMPDIR/ready.$RANDOM.$RANDOM"
	mkfifo "$fifo"
	"$@" --ready-fd 9 9>"$fifo" <&0 3>&- 4>&- 8>&- &
	pid=$!
	children+=("$pid")
	read -r -t "$(scaled 60)" <"$fifo" || { echo "not ready: $*" >&2; return 1; }
	rm -f "$fifo"
}

# ready_before COMMAND...: as ready, for what has a command behind its options.
ready_before() {
	local fifo="$BATS_TEST_TMPDIR/ready.$RANDOM.$RANDOM"
	mkfifo "$fifo"
	MOSAIK_READY_FD=9 "$@" 9>"$fifo" <&0 3>&- 4>&- 8>&- &
	pid=$!
	children+=("$pid")
	read -r -t "$(scaled 60)" _ <"$fifo" || { echo "not ready: $*" >&2; return 1; }
}

# use_own_config: from now on nothing names a network, so the programs use the user's configuration file. It skips the test
# where they would use the machine's service instead.
use_own_config() {
	[[ ! -e /etc/mosaik && ! -e /var/lib/mosaik ]] || skip "this machine has the packaged service"
	unset MOSAIK_NETWORK MOSAIK_HOST_CONFIG
}

# adopt_detached FILE...: the files have the messages of `bootstrap --detach`. Teardown ends these daemons; $pid is the last.
adopt_detached() {
	local found
	mapfile -t found < <(grep -aho 'to stop it, run: kill [0-9]*' "$@" | tr -dc '0-9\n')
	[ ${#found[@]} -gt 0 ] || return
	children+=("${found[@]}")
	pid=${found[-1]}
}

# status_of PID: waits for a child of this shell, bounded, and sets $exit_status.
status_of() {
	if ! poll_until $((SECONDS + $(scaled "${2:-40}"))) is_not_running "$1"; then
		echo "still running: $(ps -o args= -p "$1")" >&2
		return 1
	fi
	exit_status=0
	# shellcheck disable=SC2034  # used by the tests
	wait "$1" || exit_status=$?
}

# eventually COMMAND...: until it succeeds, bounded.
eventually() {
	poll_until $((SECONDS + $(scaled 40))) "$@" && return 0
	echo "never true: $*" >&2
	return 1
}

# remove_in_use DIRECTORY: a running program may create a file in it meanwhile, which makes a single rm fail.
remove_in_use() { [ -d "$1" ] && eventually rm -rf "$1"; }

# has_voter_set COUNT STATUS_COMMAND...: a quorum confirms that the group has COUNT voters, that all are up, and that no change is
# under way. Wait for this before you stop a voter. The output of `members` is not enough, because it may be uncommitted.
has_voter_set() {
	local answer
	answer=$("${@:2}" -o voters,voters_up,changing) && [ "$answer" = "$1"$'\t'"$1"$'\t'no ]
}

# copy_running DIRECTORY COPY: fails if the process renames a file during the copy, so call it with `eventually`.
copy_running() { rm -rf "$2" && cp -a "$1" "$2"; }

# has_stored VERSION DIRECTORY RECOVER_COMMAND...: the data directory would have that version after a kill. A read does not show
# this, because a member may apply a committed entry before its own disk has it.
has_stored() {
	copy_running "$2" stored.copy || return
	[[ $("${@:3}" --data stored.copy 2>&1) == *"is at version $1 here"* ]]
}

# Prints an address whose port is free for UDP and TCP. The kernel chooses its own ports above 32768. The port stays reserved
# for the whole run, because a test may bind it late, or again after a restart.
free_address() {
	local port reserved=${TEST_PORTS:-$BATS_RUN_TMPDIR}
	for _ in {1..100}; do
		port=$((20000 + RANDOM % 12000))
		if mkdir "$reserved/port.$port" 2>/dev/null && [ -z "$(ss -Htuan "sport = :$port")" ]; then
			echo "127.0.0.1:$port"
			return
		fi
	done
	echo "cannot reserve a port in $reserved" >&2
	return 1
}

# start_lock_server: a daemon that grants locks after a pause of about 6 s. Exports its address as MOSAIK_PEERS.
start_lock_server() {
	local address
	address=$(free_address)
	ready mosaik-bootstrap -q --expect 1 -b "$address" >/dev/null
	export MOSAIK_PEERS=$address
	mosaik-group lock first -W "$(scaled 60)" -- true
}

now_ms() { date +%s%3N; }
# Only for a test whose subject is a timer.
has_passed() { (($(now_ms) > $1)); } # TIME_MS

# request_stats PID...: sends SIGUSR1. It would end a program that has just been started, so this first waits for the handler.
request_stats() {
	local program
	for program; do
		eventually catches_usr1 "$program" && kill -USR1 "$program" || return
	done
}

catches_usr1() { # PID
	local status
	[[ $(</proc/"$1"/comm) == mosaik* ]] && status=$(<"/proc/$1/status") || return
	[[ $status =~ SigCgt:[[:space:]]*([0-9a-f]+) ]] && ((16#${BASH_REMATCH[1]} & 0x200))
}

# Builds hold.so for LD_PRELOAD. Background syncs of the program then wait while the test has a flock on the file "hold".
build_hold_library() {
	"${CC:-cc}" -shared -fPIC -o hold.so -xc - <<-'END'
		#include <sys/file.h>
		#include <sys/syscall.h>
		#include <unistd.h>
		int fdatasync(int fd)
		{
			int hold = open("hold", O_RDONLY);

			if (syscall(SYS_gettid) != getpid())
				flock(hold, LOCK_SH);
			close(hold);
			return syscall(SYS_fdatasync, fd);
		}
	END
}

# LeakSanitizer needs to start a process and to trace the program.
without_leak_check() { export ASAN_OPTIONS=${ASAN_OPTIONS:+$ASAN_OPTIONS:}detect_leaks=0; }

needs_strace() {
	strace -o /dev/null true 2>/dev/null || skip "needs strace and permission to trace"
	without_leak_check
}

resident_kib() { awk '/^VmHWM/ { print $2 }' "/proc/$1/status"; }

# small_disk SIZE: puts the data directory on a tmpfs, which is also reachable as "disk". The mount ends with the test.
small_disk() {
	unshare -rm true 2>/dev/null || skip "needs a mount namespace (unshare -rm)"
	mkdir mountpoint
	mkfifo hold
	background unshare -rm sh -c "mount -t tmpfs -o size=$1,mode=700 mosaik mountpoint && echo yes >mounted || echo no >mounted
		exec cat hold" 2>mount.err
	eventually test -s mounted
	[ "$(cat mounted)" = yes ] || skip "cannot mount a tmpfs: $(head -n 1 mount.err)"
	ln -s "/proc/$pid/root$PWD/mountpoint" disk
	mkdir -m 700 disk/d
	ln -s disk/d d
}
