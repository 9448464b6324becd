#!/usr/bin/env bats
# Commands that arrive while the stores of a daemon still wait to be opened.
# shellcheck disable=SC2154  # bats and helper.bash set variables
load helper

# While the file "hold" is locked, this library blocks the threads that open stores.
setup_file() {
	"${CC:-cc}" -D_GNU_SOURCE -shared -fPIC -o "$BATS_FILE_TMPDIR/hold.so" -xc - <<-'END'
		#include <sys/file.h>
		#include <sys/syscall.h>
		#include <unistd.h>
		int flock(int fd, int operation)
		{
			if (gettid() != getpid())
				syscall(SYS_flock, open("hold", O_RDONLY), LOCK_SH);
			return syscall(SYS_flock, fd, operation);
		}
	END
}

is_waiting() { mosaik-status | grep -F "map '$1' is not served: it is being opened"; }

# Restarts a daemon with 20 maps, and holds it before it has opened any.
setup() {
	setup_network
	printf 'serve map s%s --expect 1 --lan\n' {1..20} >conf
	ready mosaik-bootstrap -b 127.0.0.1:0 --data d --config conf >/dev/null 2>first.err
	for name in s19 s20; do mosaik-map put "$name" k v -w "$(scaled 40)"; done
	kill "$pid"
	status_of "$pid"
	exec 8>hold
	flock 8
	background env LD_PRELOAD="$BATS_FILE_TMPDIR/hold.so" mosaik-bootstrap -b 127.0.0.1:0 --data d --config conf \
		>/dev/null 2>daemon.err
	daemon=$pid
	eventually is_waiting s20
}

has_value() { [ "$(mosaik-map get "$1" k -w "$(scaled 40)")" = v ]; }

@test "a backup is incomplete, and drop is refused, until the stores are open" {
	ready mosaik-map serve other --expect 1 --lan </dev/null 2>other.err
	mosaik-map put other k v -w "$(scaled 40)"
	run -69 mosaik-backup save all.bk
	[[ $output == *"map 's20' is not served: it is being opened"* ]]
	run -75 mosaik-map drop s20 --data d
	flock -u 8
	has_value s20
	eventually mosaik-backup save all.bk
	run -78 mosaik-map drop unknown --data d
}

@test "a backup includes the stores that are opened after its first search" {
	grep -qs "[a-z]" "/proc/$daemon"/task/*/wchan || skip "the kernel does not show where a process waits"
	ready mosaik-map serve other --expect 1 --lan </dev/null 2>other.err
	mosaik-map put other k v -w "$(scaled 40)"
	mkfifo output
	background mosaik-backup save output -w "$(scaled 40)"
	eventually grep -qE 'wait_for_partner|fifo_open' "/proc/$pid/wchan"
	flock -u 8
	for name in s{1..20}; do mosaik-map len "$name" -w "$(scaled 40)"; done
	cat output >all.bk
	status_of "$pid"
	[ "$exit_status" = 0 ]
	[ "$(mosaik-backup list -j all.bk | wc -l)" = 21 ]
}

@test "a backup reports that its second search has failed" {
	grep -qs "[a-z]" "/proc/$daemon"/task/*/wchan || skip "the kernel does not show where a process waits"
	ready mosaik-map -n second serve other --expect 1 --lan </dev/null 2>other.err
	replica=$pid
	mosaik-map -n second put other k v -w "$(scaled 40)"
	mkfifo output
	background mosaik-backup -n second save output 2>backup.err
	eventually grep -qE 'wait_for_partner|fifo_open' "/proc/$pid/wchan"
	kill "$replica"
	status_of "$replica"
	cat output >all.bk
	status_of "$pid"
	[ "$exit_status" = 69 ]
	grep 'error.no-answer.*may lack stores' backup.err
}

@test "a reload neither removes a last replica nor changes its types" {
	sed -i 's/s20/added/; s/s19/& -T str:u64/' conf
	kill -HUP "$daemon"
	eventually is_waiting added
	run -75 mosaik-map drop s19 --data d
	flock -u 8
	eventually grep -F "map 's20' is still served" daemon.err
	eventually grep -F "map 's19' keeps its current options" daemon.err
	has_value s19
	has_value s20
}
