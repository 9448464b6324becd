#!/usr/bin/env bats
# Core dumps would contain the network secret and the keys, so the programs write none. Their commands still may.
load helper

setup() {
	setup_network
	[ "$(ulimit -H -c)" = unlimited ] || skip "needs an unlimited hard limit for core dumps"
	ulimit -S -c unlimited
}

# crash COMMAND...: aborts it when it is ready, and prints whether the kernel dumped its core.
crash() {
	python3 - "$@" 3>&- <<-'END'
		import os, signal, subprocess, sys
		reader, writer = os.pipe()
		child = subprocess.Popen(sys.argv[1:], stdin=subprocess.PIPE, stdout=subprocess.DEVNULL, pass_fds=[writer],
		                         env=dict(os.environ, MOSAIK_READY_FD=str(writer)))
		os.close(writer)
		assert os.read(reader, 1)
		child.send_signal(signal.SIGABRT)
		status = os.waitpid(child.pid, 0)[1]
		assert os.WTERMSIG(status) == signal.SIGABRT
		print("dumped" if os.WCOREDUMP(status) else "none")
	END
}

@test "a program that crashes writes no core dump" {
	[ -z "$SANITIZED" ] || skip "sanitizers disable core dumps themselves"
	[ "$(crash bash -c 'echo >&"$MOSAIK_READY_FD"; read -r')" = dumped ] || skip "this host writes no core dumps"
	echo "network $MOSAIK_NETWORK" >conf
	[ "$(crash mosaik-bootstrap -q --config conf)" = none ]
	[ "$(crash mosaik consume -q logs)" = none ]
	[ "$(crash mosaik-map -q serve conf --lan)" = none ]
}

@test "with a hard limit of 0, a dump for a core_pattern handler has no memory" {
	ulimit -c 0
	ready mosaik-consume -q logs
	[ "$(cat "/proc/$pid/coredump_filter")" = 00000000 ]
}

@test "commands keep the caller's limit for core dumps" {
	[ -z "$SANITIZED" ] || skip "sanitizers change the limit"
	start_lock_server
	ulimit -S -c 2048
	[ "$(mosaik group -q lock job -- bash -c 'ulimit -c')" = 2048 ]
	ready_before mosaik consume -q -c 1 logs -- bash -c 'ulimit -c >limit'
	mosaik-produce -q -m record logs
	status_of "$pid"
	[ "$(cat limit)" = 2048 ]
}
