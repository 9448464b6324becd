#!/usr/bin/env bats
# The stores of one daemon do not wait for each other's syncs.
# tests/run: sanitized
load helper

# While the file "hold" is locked, a sync below a directory with the file "slow" blocks, and creates "blocked" there.
build_slow_library() {
	"${CC:-cc}" -shared -fPIC -o slow.so -xc - <<-'END'
		#include <stdio.h>
		#include <string.h>
		#include <sys/file.h>
		#include <sys/syscall.h>
		#include <unistd.h>
		static int slowly(long call, int fd)
		{
			char link[64], path[4200] = "", *slash;

			snprintf(link, sizeof link, "/proc/self/fd/%d", fd);
			for (long size = readlink(link, path, 4096); size > 0 && (slash = strrchr(path, '/')); *slash = 0) {
				memcpy(slash, "/slow", sizeof "/slow");
				if (access(path, F_OK) != 0)
					continue;
				memcpy(slash, "/blocked", sizeof "/blocked");
				close(creat(path, 0600));
				int hold = open("hold", O_RDONLY);
				flock(hold, LOCK_SH);
				close(hold);
			}
			return syscall(call, fd);
		}
		int fsync(int fd) { return slowly(SYS_fsync, fd); }
		int fdatasync(int fd) { return slowly(SYS_fdatasync, fd); }
	END
}

serve() {
	build_slow_library
	ASAN_OPTIONS=${ASAN_OPTIONS:+$ASAN_OPTIONS:}verify_asan_link_order=0 LD_PRELOAD=$PWD/slow.so \
		ready mosaik-bootstrap -b "${bind:-$(free_address)}" --expect 1 --data data "$@" >address 2>daemon.err
	MOSAIK_WAIT=$(scaled 60)
	export MOSAIK_WAIT
}

@test "every kind is served while the syncs of eight other stores hang" {
	local name directories=() directory
	serve --serve 'map m slow1 slow2 slow3 slow4' --serve 'pqueue q' --serve 'stream s slow1 slow2 slow3 slow4 --keep all'
	use_others() {
		mosaik-map put m k "$1"
		mosaik-pqueue add q 1 "$1"
		mosaik-produce --replicated -m "$1" s
		mosaik-group lock -p "$(head -n 1 address)" -W "$(scaled 60)" l -- true
		[ "$(mosaik-map get m k) $(mosaik-pqueue take q -- cat)" = "$1 $1" ]
		[ "$(mosaik-consume --as g --from begin -c 1 -W "$(scaled 60)" s)" = "$1" ]
	}
	use_others before
	for name in slow{1..4}; do
		mosaik-map put "$name" k v
		mosaik-produce --replicated -m v "$name"
	done
	mapfile -t directories < <(grep -l slow data/*/label | xargs dirname)
	[ "${#directories[@]}" = 8 ]
	exec 8>hold
	flock 8
	for directory in "${directories[@]}"; do touch "$directory/slow"; done
	for name in slow{1..4}; do
		background mosaik-map put "$name" k w
		background mosaik-produce --replicated -m w "$name"
	done 2>writers.err
	for directory in "${directories[@]}"; do eventually test -e "$directory/blocked"; done
	use_others meanwhile
	flock -u 8
	eventually mosaik-map put slow1 k after
}

@test "a trim that overtakes a slow journal does not stop the other stores" {
	serve --serve 'map m' --serve 'stream s --keep all'
	mosaik-produce --replicated -m first s
	local journal=(data/*/journal)
	exec 8>hold
	flock 8
	touch "${journal[0]}/slow"
	mosaik-produce --replicated -m second s
	eventually test -e "${journal[0]}/blocked"
	mosaik-stream trim s end
	mosaik-map put m k v
	flock -u 8
	mosaik-produce --replicated -m third s
	[ "$(mosaik-consume --from begin --to end s)" = third ]
}

@test "a store that is closed on a slow disk does not stop the other stores" {
	local directory
	printf 'serve map %s\n' m removed >conf
	serve --config conf
	mosaik-map put removed k v
	mosaik-map clear removed
	directory=$(grep -l removed data/*/label | xargs dirname)
	exec 8>hold
	flock 8
	touch "$directory/slow"
	echo 'serve map m' >conf
	kill -HUP "$pid"
	eventually test -e "$directory/blocked"
	mosaik-map put m k v -W "$(scaled 20)"
	flock -u 8
	eventually flock -n "$directory/lock" true
}

reports() { mosaik-status | tee status.err | grep "$1"; }

# Makes the syncs of the only stream's journal hang until: flock -u 8
hang_journal() {
	hung=$(echo data/*/journal)
	exec 8>hold
	flock 8
	rm -f "$hung/blocked"
	touch "$hung/slow"
}

others_are_served() {
	eventually test -e "$hung/blocked"
	mosaik-map put m k v -W "$(scaled 20)"
}

@test "a journal that hangs beside an idle Raft log is disk-stalled" {
	serve --serve 'map m' --serve 'stream s --keep all'
	mosaik-produce --replicated -m first s
	hang_journal
	mosaik-produce --replicated -m second s
	others_are_served
	eventually reports "^disk-stalled: "
	grep "stream 's' cannot write" daemon.err
	flock -u 8
	eventually mosaik-status
}

@test "a journal that hangs while it is opened or closed does not stop the other stores" {
	printf 'serve %s\n' 'map m' 'stream s --keep all' >both
	cp both conf
	serve --config conf
	eventually mosaik-stream info s
	hang_journal
	echo 'serve map m' >conf
	kill -HUP "$pid"
	others_are_served
	flock -u 8
	eventually compgen -G "$hung/*/clean"
	hang_journal
	cp both conf
	kill -HUP "$pid"
	others_are_served
	eventually reports "stream 's' is not served: .* waits for its disk"
	flock -u 8
	mosaik-produce --replicated -m first s
}

@test "a drain on a hung disk keeps its deadline, and does not stop the daemon" {
	bind=127.0.0.1:0 serve --serve 'map m' # no lock server, whose last replica would refuse the drain
	eventually mosaik-status m
	exec 8>hold
	flock 8
	touch slow
	ASAN_OPTIONS=${ASAN_OPTIONS:+$ASAN_OPTIONS:}verify_asan_link_order=0 LD_PRELOAD=$PWD/slow.so \
		run -124 mosaik-node drain --force --data data -W "$(scaled 3)"
	test -e blocked
	mosaik-catalog ping -c 1 -W "$(scaled 20)" "$(head -n 1 address)"
	flock -u 8
	mosaik-node resume --data data
	mosaik-map put m k after
}
