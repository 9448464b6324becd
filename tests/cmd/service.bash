# service.bash - hosts with the users, files and modes of the package. Load it in place of helper.bash. It needs root.
#
# Each host has its own network, /etc, /run, /tmp and /var/lib. start_service stands in for systemd, without the sandbox;
# tests/packages runs the real one.
load hosts

package=$BATS_TEST_DIRNAME/../../cmd/package
declare -gA namespace daemon

unit_value() { sed -n "s/^$1=//p" "$package/debian/mosaik.service"; } # SETTING

# install_host NAME NUMBER: its files are below the directory NAME.
install_host() {
	local name=$1
	host "$2" || return
	(umask 022 && mkdir -p "$name"/{etc/mosaik,run/bin,lib/{alice,root},tmp})
	chmod 1777 "$name/tmp"
	chown 1000:1000 "$name/lib/alice" || return
	printf '%s:x:%s::/var/lib/%s:/bin/sh\n' root 0:0 root mosaik 900:900 mosaik alice 1000:1000 alice >"$name/etc/passwd"
	printf '%s\n' root:x:0: mosaik:x:900:alice alice:x:1000: >"$name/etc/group"
	printf '10.98.0.%s %s.example.org\n' 1 a 2 b 3 c 4 d >"$name/etc/hosts"
	printf '%s: files\n' passwd group hosts >"$name/etc/nsswitch.conf"
	chmod 644 "$name"/etc/{passwd,group,hosts,nsswitch.conf}
	install -m 640 -g 900 "$package/mosaik.conf" "$name/etc/mosaik"
	# shellcheck disable=SC2016  # for the inner shell
	background ip netns exec "mosaik-$$-$2" unshare --mount --uts --propagation private sh -ec '
		hostname "$1"
		for directory in /etc /run /var/lib; do mount -nc --bind "$1/${directory##*/}" $directory; done
		mount -n --bind "$MOSAIK_BIN" /run/bin
		mount -n --bind -o X-mount.mkdir "$MOSAIK_BIN/../lib" /run/lib
		mount -nc --bind "$1/tmp" /tmp
		touch "$1/ready"
		exec tail -f /dev/null' sh "$name"
	namespace[$name]=$pid
	eventually test -e "$name/ready"
}

# become USER@HOST [VARIABLE=VALUE...] COMMAND...: replaces the calling shell, so use it through `as` or `background`.
become() {
	local user=${1%@*}
	exec nsenter -t "${namespace[${1#*@}]}" -m -n -u setpriv --reuid "$user" --regid "$user" --init-groups \
		env -i -C "/var/lib/$user" PATH=/run/bin:/usr/bin:/bin HOME="/var/lib/$user" BATS_RUN_TMPDIR="$BATS_RUN_TMPDIR" \
		ASAN_OPTIONS="${ASAN_OPTIONS:-}" UBSAN_OPTIONS="${UBSAN_OPTIONS:-}" TSAN_OPTIONS="${TSAN_OPTIONS:-}" "${@:2}"
}

as() { (become "$@"); }

start_service() { # HOST
	local environment
	read -ra environment < <(unit_value Environment)
	install -d -o 900 -g 900 -m "$(unit_value StateDirectoryMode)" "$1/lib/mosaik"
	install -d -o 900 -g 900 -m "$(unit_value RuntimeDirectoryMode)" "$1/run/mosaik"
	ready_before become "$(unit_value User)@$1" "${environment[@]}" RUNTIME_DIRECTORY=/run/mosaik STATE_DIRECTORY=/var/lib/mosaik \
		MOSAIK_READY_FD=9 sh -c "umask $(unit_value UMask); exec $(unit_value ExecStart | sed s,^/usr/bin/,,)" >/dev/null 2>>"$1.err"
	daemon[$1]=$pid
}

stop_service() { # HOST [SIGNAL]
	kill -"${2:-TERM}" "${daemon[$1]}"
	status_of "${daemon[$1]}"
	rm -r "$1/run/mosaik"
}
