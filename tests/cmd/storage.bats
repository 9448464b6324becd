#!/usr/bin/env bats
# What is on the disk stays there, whatever stands in the way of reading it; and what was deleted is given back.
load helper
load collections

# A store with alice in it that nobody uses: the replica has ended.
filled() {
	replicas map bank a -- --data d
	mosaik-map put bank alice 17
	kill -TERM "$pid_a"
	status_of "$pid_a"
	[ "$exit_status" = 0 ]
}
# intact: nothing was moved, and alice is there; nobody speaks of damage
intact() {
	[ -z "$(find d -name 'damaged-*')" ]
	replicas map bank a -- --data d
	[ "$(mosaik-map get bank alice)" = 17 ]
	run ! grep -q damaged a.err
}
start() { "$@" mosaik-map -q --lan serve bank --data d </dev/null; }

@test "under a limit of memory a store is left alone, and is whole afterwards" {
	[ -z "$SANITIZED" ] || skip "a sanitizer maps more memory than that"
	filled
	run -71 start prlimit --as=800000000
	[[ $output = *"cannot open 'd': Cannot allocate memory"* ]]
	intact
}

@test "with LMDB 1.0 or its pre-release, a store is neither quarantined nor created" {
	filled
	for version in '1, 0, 0' '0, 9, 90'; do
		cc -shared -fPIC -o lmdb.so -x c - <<-END
			static const int version[] = {$version};
			char *mdb_version(int *a, int *b, int *c) { *a = version[0], *b = version[1], *c = version[2]; return ""; }
			int mdb_env_open(void) { return -30793; } /* MDB_INVALID */
		END
		run -78 start env LD_PRELOAD="$PWD/lmdb.so"
		[[ $output == *"cannot open 'd'"*"install LMDB 0.9"* ]]
		LD_PRELOAD=$PWD/lmdb.so run -78 mosaik-map --lan recover bank --data d --from-survivors
		LD_PRELOAD=$PWD/lmdb.so run -78 mosaik-stream serve new --keep all --data new
	done
	intact
}

@test "a store that somebody else restored is left alone" {
	[ "$(id -u)" = 0 ] || skip "needs root, to be somebody else"
	filled
	chmod 755 "$BATS_TEST_TMPDIR" d
	find d -type f -exec chmod 600 {} +
	find d -mindepth 1 -type d -exec chmod 755 {} +
	copy_programs mosaik-map
	for owner in 0 65534; do         # of the key: it cannot be read, or only the rest cannot
		chown "$owner" d/*.key
		run -74 start env LD_LIBRARY_PATH=lib/mosaik MOSAIK_RUNTIME_DIR="$BATS_TEST_TMPDIR/other" setpriv --reuid=65534 --clear-groups
		[[ $output = *"cannot open 'd': Permission denied"* ]]
	done
	chown 0 d/*.key
	intact
}

@test "another identity's data is left alone" {
	filled
	cp -r d before
	mosaik-key gen other.key >/dev/null
	run -78 start env MOSAIK_IDENTITY=other.key
	[[ $output = *"the data in 'd' belongs to another node key"* ]]
	diff -r before d
	intact
}

# A file system that refuses this CALL, if it is for a file: flock, as NFS without its lock service, or mmap, as some in user space.
refuses() { start env LD_PRELOAD="$BATS_TEST_TMPDIR/$1.so"; }

make_refusals() {
	cat >flock.c <<-'EOF'
		#include <errno.h>
		int flock(int fd, int what) { (void)fd, (void)what; errno = ENOLCK; return -1; }
	EOF
	cat >mmap.c <<-'EOF'
		#include <errno.h>
		#include <sys/mman.h>
		#include <sys/syscall.h>
		#include <unistd.h>
		void *mmap(void *at, size_t size, int use, int flags, int fd, off_t from)
		{
			if (fd < 0 || !(flags & MAP_SHARED))
				return (void *)syscall(SYS_mmap, at, size, use, flags, fd, from);
			errno = ENODEV;
			return MAP_FAILED;
		}
	EOF
	for call in flock mmap; do ${CC:-cc} -D_GNU_SOURCE -shared -fPIC -o $call.so $call.c; done
}

@test "a file system that cannot hold a store is named as the reason" {
	make_refusals
	filled
	run -74 refuses flock
	[[ $output = *"the file system of 'd' does not support file locks"* ]]
	run -74 refuses mmap
	[[ $output = *"the file system of 'd' cannot map files"* ]]
	intact
}

@test "Ctrl-C ends a program that is still looking through its data" {
	filled
	cat >look.c <<-'EOF'
		#include <fcntl.h>
		#include <stdarg.h>
		#include <sys/prctl.h>
		#include <sys/syscall.h>
		#include <unistd.h>
		int prctl(int what, ...)     /* the process that looks through the data says so first, and then takes for ever */
		{
			unsigned long value;
			va_list rest;

			va_start(rest, what);
			value = va_arg(rest, unsigned long);
			va_end(rest);
			syscall(SYS_prctl, what, value, 0, 0, 0);
			if (what == PR_SET_PDEATHSIG)
				close(open("looking", O_CREAT | O_WRONLY, 0600));
			while (what == PR_SET_PDEATHSIG)
				pause();
			return 0;
		}
	EOF
	${CC:-cc} -D_GNU_SOURCE -shared -fPIC -o look.so look.c
	background env LD_PRELOAD="$PWD/look.so" mosaik-map -q --lan serve bank --data d <>silence
	eventually test -e looking
	looker=$(pgrep -P "$pid")
	kill -INT "$pid"
	status_of "$pid" 5
	[ "$exit_status" = 0 ]
	gone() { ! kill -0 "$looker"; }
	eventually gone
	intact
}

@test "a bootstrap node keeps its id where there are no locks" {
	make_refusals
	ready mosaik-bootstrap >first 2>bootstrap.err
	kill -TERM "$pid"
	status_of "$pid"
	ready env LD_PRELOAD="$BATS_TEST_TMPDIR/flock.so" mosaik-bootstrap >second 2>bootstrap.err
	[ "$(cut -d@ -f1 second)" = "$(cut -d@ -f1 first)" ]
	grep -q "has no locks" bootstrap.err
}

@test "damage is told at every start, until somebody has looked" {
	filled
	truncate -s 12288 d/*/data.mdb
	for _ in 1 2; do
		: >a.err
		replica map bank a --data d
		eventually grep -q 'is quarantined' a.err
		aside=$(find d -name 'damaged-*')
		grep -q "damaged and is quarantined in '$aside'" a.err
		kill -TERM "$pid_a"
		status_of "$pid_a"
	done
	mv "$aside" seen
	: >a.err
	replicas map bank a -- --data d
	run ! grep -q damaged a.err
}

@test "what was cleared is given back to the disk, and the next start does not read it" {
	replicas map big a -- --data d
	seq 300000 | awk '{ printf "{\"key\":\"%d\",\"value\":\"%064d\"}\n", $1, $1 }' | mosaik-map load big -q
	[ "$(du -m d/*/data.mdb | cut -f1)" -gt 20 ]
	mosaik-map clear big
	small() { [ "$(du -m d/*/data.mdb | cut -f1)" -lt 8 ]; }
	eventually small
	mosaik-map put big one 1
	crash a
	replicas map big a -- --data d
	[ "$(mosaik-map dump big)" = '{"key":"one","value":"1"}' ]
	small
}

@test "a replica returns its memory after a bulk deletion" {
	[ -z "$SANITIZED" ] || skip "sanitizers keep freed memory"
	ready mosaik-map -q --lan serve big --expect 1 --data d </dev/null
	local replica=$pid
	seq 300000 | awk '{ printf "{\"key\":\"%d\",\"value\":\"\"}\n", $1 }' | mosaik-map load big -q
	seq 300000 | mosaik-map del big -
	[ "$(mosaik-map len big)" = 0 ]
	is_small() { [ "$(awk '/^RssAnon/ { print $2 }' "/proc/$replica/status")" -lt $((40 * 1024)) ]; }
	eventually is_small
}

@test "a parent that ignores how its children end changes nothing" {
	env --ignore-signal=CHLD true 2>/dev/null || skip "needs env --ignore-signal"
	filled
	ready env --ignore-signal=CHLD mosaik-map -q --lan serve bank --data d </dev/null
	[ "$(mosaik-map get bank alice -w "$(scaled 10)")" = 17 ]
	start_lock_server
	run -3 timeout "$(scaled 20)" env --ignore-signal=CHLD mosaik-group lock alone -- sh -c 'exit 3'
}
