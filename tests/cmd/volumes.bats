#!/usr/bin/env bats
# Key files on NFS and on the volumes of Kubernetes.
load helper

@test "a daemon keeps its key and its store after fsGroup has changed the modes of its volume" {
	local daemon=(mosaik-bootstrap --data volume --serve 'map conf --expect 1')
	ready "${daemon[@]}" >before
	mosaik-map put conf a 1 -w "$(scaled 20)"
	kill "$pid"
	status_of "$pid"
	chmod -R g+rw volume
	run -77 "${daemon[@]}"
	find volume -type d -exec chmod g+xs {} +
	ready "${daemon[@]}" >after 2>log
	[ "$(head -c 64 before)" = "$(head -c 64 after)" ]
	[ "$(stat -c %a volume/bootstrap.key)" = 600 ]
	grep 'warning: key file .* was accessible to the group' log
	[ "$(mosaik-map get conf a -w "$(scaled 20)")" = 1 ]
}

@test "a join and a daemon work where only a writer can lock a file" {
	cat >nfs.c <<-'EOF'
		#include <fcntl.h>
		#include <sys/file.h>
		#include <sys/stat.h>
		#include <sys/syscall.h>
		#include <unistd.h>
		int flock(int fd, int operation)
		{
			struct stat about;
			int is_file = fstat(fd, &about) == 0 && S_ISREG(about.st_mode);
			int is_writer = fcntl(fd, F_GETFL) & (O_WRONLY | O_RDWR);

			return syscall(SYS_flock, is_file && !is_writer && (operation & LOCK_EX) ? -1 : fd, operation);
		}
	EOF
	"${CC:-cc}" -shared -fPIC -o nfs.so nfs.c
	unset MOSAIK_NETWORK
	mosaik-key network >net
	mosaik-access init ca --network-file net
	background mosaik-access invite ca laptop --allow all --network-file net >invitation
	eventually test -s invitation
	LD_PRELOAD=$PWD/nfs.so mosaik-access join joined <invitation
	ready env LD_PRELOAD="$PWD/nfs.so" mosaik-bootstrap --network-file joined --data data >address
	run -1 flock -n data/bootstrap.key true
}
