# tests/roots.bash - new Debian systems, for tests/fresh and tests/packages. Each script that reads this says first who it is:
#
#     roots_enter "$0" "$@"     goes on in namespaces of its own, which end with the script, however it ends; $roots: a folder for roots
#     make_root ROOT SUITE [PACKAGE,...]
#     mount_root ROOT
#     copy_gcc ROOT
#     in_root ROOT COMMAND...
#     sh_block PAGE 'WORDS'
#
# FRESH_ROOTS=DIR keeps them there, and uses them again. Needs root, and the mirror that apt uses on this machine.

roots_enter() {
	local self=$1 tool inside='' status=0
	shift
	[ "$(id -u)" = 0 ] || { echo "$self: run it as root" >&2; exit 77; }
	for tool in debootstrap unshare setpriv apt-get; do
		command -v $tool >/dev/null || { echo "$self: missing: $tool" >&2; exit 69; }
	done
	if [ -n "${FRESH_INSIDE:-}" ]; then
		roots=$FRESH_INSIDE
		find_mirror "$self"
		return
	fi
	roots=${FRESH_ROOTS:-$(mktemp -d "${TMPDIR:-/var/tmp}/mosaik-fresh.XXXXXX")}
	mkdir -p "$roots"
	finish() {
		[ -z "$inside" ] || kill -KILL "$inside" 2>/dev/null || true
		wait
		[ -n "${FRESH_ROOTS:-}" ] || rm -rf --one-file-system "$roots"
	}
	trap finish EXIT
	trap 'exit 130' INT TERM HUP
	FRESH_INSIDE=$(realpath "$roots") setpriv --pdeathsig KILL \
		unshare --mount --pid --fork --kill-child --mount-proc "$self" "$@" </dev/null &
	inside=$!
	wait "$inside" || status=$?
	inside=
	exit "$status"
}

# Where apt has Debian from here. Its updates and security fixes are other suites, and incomplete.
find_mirror() {
	mirror=$(apt-get indextargets --format '$(ORIGIN) $(RELEASE) $(REPO_URI)' 'Created-By: Packages' |
		awk '$1 == "Debian" && $2 !~ /-/ && !seen++ { print $3 }')
	[ -n "$mirror" ] || { echo "$1: apt knows no mirror of Debian here (run: apt-get update)" >&2; exit 69; }
	proxy=$(apt-config shell proxy Acquire::http::Proxy)
	proxy=${http_proxy:-$(eval "$proxy"; echo "${proxy#proxy=}")}
}

# A file in it says that it is complete.
make_root() {
	[ ! -e "$1/etc/mosaik-fresh" ] || return 0
	rm -rf --one-file-system "$1"
	echo "== $2: a new root"
	http_proxy=$proxy debootstrap --variant=minbase ${3:+--include="$3"} "$2" "$1" "$mirror" >"$1.log" 2>&1 ||
		{ tail -n 20 "$1.log" >&2; return 1; }
	rm -f "$1.log"
	touch "$1/etc/mosaik-fresh"
}

# Devices, terminals and shared memory of its own, as a container has them.
mount_root() {
	mount --bind "$1" "$1"   # unshare -m works only where / is a mount
	mount -t proc proc "$1/proc"
	mount --rbind /sys "$1/sys"
	mount -t tmpfs -o mode=755 dev "$1/dev"
	mkdir "$1/dev/pts" "$1/dev/shm"
	mount -t devpts -o newinstance,ptmxmode=666,mode=620 devpts "$1/dev/pts"
	mount -t tmpfs -o mode=1777 shm "$1/dev/shm"
	mount -t tmpfs -o mode=755 run "$1/run"
	local name minor major
	while read -r name major minor; do
		mknod -m 666 "$1/dev/$name" c "$major" "$minor"
	done <<-END
		null 1 3
		zero 1 5
		full 1 7
		random 1 8
		urandom 1 9
		tty 5 0
	END
	printf '127.0.0.1 localhost\n::1 localhost\n' >"$1/etc/hosts"
	ln -s pts/ptmx "$1/dev/ptmx"
	ln -s /proc/self/fd "$1/dev/fd"
	for name in stdin:0 stdout:1 stderr:2; do ln -s "/proc/self/fd/${name#*:}" "$1/dev/${name%:*}"; done
}

# ROOT becomes the root of a mount namespace. In a plain chroot, nsenter would leave it, and user namespaces are refused.
in_root() {
	local root=$1
	shift
	# shellcheck disable=SC2016  # for the inner shell
	unshare --mount sh -ec 'cd "$0"; mount -n --move . /; exec chroot . "$@"' "$root" \
		env -i HOME=/root PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin TERM=dumb \
		DEBIAN_FRONTEND=noninteractive ${proxy:+http_proxy="$proxy"} "$@"
}

# Debian's GCC is too old, so ROOT gets a copy of this host's. That must have a prefix of its own, and need only the C library.
copy_gcc() { # ROOT
	local prefix name
	prefix=$(realpath "$(gcc -print-search-dirs | sed -n 's/^install: //p')/../../../..")
	[ "$prefix" != /usr ] || { echo "the gcc in PATH must be installed outside /usr/lib" >&2; return 1; }
	[ -d "$1/opt/compiler" ] || cp -a "$prefix" "$1/opt/compiler"
	for name in gcc cc; do
		printf '#!/bin/sh\nexec /opt/compiler/bin/%s-gcc --sysroot=/ "$@"\n' "$(gcc -dumpmachine)" >"$1/usr/local/bin/$name"
		chmod +x "$1/usr/local/bin/$name"
	done
}

copy_tree() { # ROOT: into /root/mosaik, without what was built
	mkdir -p "$1/root/mosaik"
	find "$1/root/mosaik" -mindepth 1 -maxdepth 1 ! -name build -exec rm -rf {} +
	tar -c --exclude=./build --exclude=./.git . | tar -x -C "$1/root/mosaik"
}

# Prints the commands of the one sh block of PAGE that contains WORDS, one on each line. tests/lint/examples looks for these calls.
sh_block() {
	awk -v words="$2" '
		/^```/ { if (inside && index(block, words)) { found++; printf "%s", block }; inside = $0 == "```sh"; block = ""; next }
		inside { continued = sub(/\\$/, ""); block = block $0 (continued ? "" : "\n") }
		END { exit found != 1 }' "$1" || { echo "$1 must have exactly one sh block with: $2" >&2; return 1; }
}
