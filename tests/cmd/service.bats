#!/usr/bin/env bats
# The life of a cluster with access control, by the steps of mosaik-operations(7).
load service
load ../roots

read_manual() {
	cd "$BATS_TEST_DIRNAME/../.." || return
	invite=$(sh_block man/mosaik-operations.7.md 'access invite')
	join=$(sh_block man/mosaik-operations.7.md 'join --service' | grep -v ^systemctl)
	recover=$(sh_block man/mosaik-recovery.7.md '--from-survivors')
	config=$(sed -n '/^```ini/,/^```$/{/^```$/q;/^```/!p}' man/mosaik-operations.7.md)
	cd "$BATS_TEST_TMPDIR" || return
}

enrol() { # HOST [OPTION OF INVITE...]
	as root@a sh -c "${invite/ d / $1 } -W $patience ${*:2}" | as "root@$1" sh -c "umask 077; $join -W $patience"
	[ "$(as "root@$1" sh -c 'cd /etc/mosaik && stat -c "%n %U:%G %a" *' | xargs)" = \
		'mosaik.conf root:mosaik 640 network root:mosaik 640 network.host mosaik:mosaik 600 users.host root:mosaik 640' ]
}

deploy() {
	as root@a sh -ec 'mosaik key network net; mosaik access init ca --enforce --network-file net'
	for name in a b c; do
		echo "$config" >$name/etc/mosaik/mosaik.conf
		enrol $name --network-file net 2>join.err
		grep 'is ready' join.err
	done
	for name in a b c; do start_service $name; done
	run -77 as alice@a mosaik map create conf
	as root@a env MOSAIK_HOST_FILE=/etc/mosaik/network.host mosaik map create conf -W "$patience"
	as alice@a mosaik map put conf motd hello -w "$patience"
	eventually has_three_voters
}

has_three_voters() { [ "$(as alice@a mosaik catalog groups -o up | xargs)" = '3 3 3' ]; }
holder_is() { [ "$(as alice@a mosaik group locks -o certified_host)" = "$1" ]; }
has_written() { [ "$(wc -l <written)" -ge "$1" ]; }

add_fourth_host() {
	run -77 as alice@d mosaik access join --service </dev/null
	echo 'bogus 1' >>d/etc/mosaik/mosaik.conf
	enrol d 2>join.err
	grep 'will not start until you correct' join.err
	as root@d sed -i /^bogus/d /etc/mosaik/mosaik.conf
	start_service d
	[ "$(as alice@d mosaik map get conf motd -w "$patience")" = hello ]
	run -77 as alice@d mosaik set serve other -W "$patience"
	run ! as alice@d cat /etc/mosaik/network.host
}

stop_under_load() {
	mkfifo -m 666 b/tmp/release
	background become alice@b mosaik group lock job -w "$patience" -- cat /tmp/release 2>holder.err
	holder=$pid
	eventually holder_is b
	# shellcheck disable=SC2016  # for the inner shell
	background become alice@b sh -ec 'for n in $(seq 100000); do
		[ ! -e /tmp/enough ] || break; mosaik map put conf "k$n" x -w "$0"; echo "k$n"; done' "$patience" >written 2>writer.err
	writer=$pid
	eventually has_written 3
	stop_service b
	eventually has_written $(($(wc -l <written) + 3))
	touch b/tmp/enough
	status_of "$writer"
	[ "$exit_status" = 0 ]
	for user in root@b alice@c; do run -75 as $user mosaik group lock job --try -w "$patience" -- true; done
	is_running "$holder"
	echo >b/tmp/release
	status_of "$holder"
	[ "$exit_status" = 0 ]
	token=$(as alice@b mosaik group lock job -W "$patience" -- printenv MOSAIK_LOCK_TOKEN)
	run -0 --separate-stderr as root@b sh -c "$recover -o name,state"
	[ "$(sort <<<"$output")" = $'all\thas-quorum\nconf\thas-quorum' ]
	start_service b
}

revoke_fourth_host() {
	run -0 as root@a mosaik access revoke ca d -W "$patience"
	[[ $output == *'revoked d, serial 7'*'revoked d, serial 8'* && $output != *'still valid'* ]]
	run -77 as alice@d mosaik map put conf motd stolen
	stop_service d
	run -77 as root@d mosaik map put conf motd stolen
	run as root@a mosaik node remove d # which may have left every group already
	[ "$status" != 77 ]
	rm d/etc/mosaik/*.host
	install -D d/etc/mosaik/network d/run/mosaik/network # as while the service runs
	enrol d 2>join.err
	grep 'systemctl restart' join.err
}

lose_two_hosts() {
	for name in b c; do stop_service $name KILL; done
	run -78 as root@a sh -c "$recover"
	stop_service a
	run -74 as alice@a sh -c "$recover"
	run -64 as root@a sh -c 'mosaik node recover -i /var/lib/mosaik/*/bootstrap.key'
	[[ $output == *recoverable* ]]
	as root@a sh -c "$recover"
	[ -z "$(find a/lib/mosaik ! -uid 900)" ]
	start_service a
	[ "$(as alice@a mosaik map get conf motd -w "$patience")" = hello ]
	rm -r {b,c}/lib/mosaik
	for name in b c; do start_service $name; done
	[ "$(as alice@c mosaik group lock job -W "$patience" -- printenv MOSAIK_LOCK_TOKEN)" -gt "$token" ]
	as alice@c mosaik map keys conf -w "$patience" | grep -vx motd | sort | diff - <(sort written)
}

@test "deploy, invite a host, stop a daemon under load, revoke, and recover from the loss of two hosts" {
	unshare --mount --net true 2>/dev/null && install_host a 1 || skip "needs root and namespaces"
	install_host b 2
	install_host c 3
	install_host d 4
	patience=$(scaled 40)
	read_manual
	deploy
	add_fourth_host
	stop_under_load
	revoke_fourth_host
	lose_two_hosts
}

@test "a code sets up the service for a user's own network, and the service hides a user's file" {
	unshare --mount --net true 2>/dev/null && install_host a 1 || skip "needs root and namespaces"
	install_host b 2
	rm -r a/etc/mosaik
	as alice@a mosaik bootstrap --detach >/dev/null 2>start.err
	adopt_detached start.err
	as alice@a mosaik map create conf
	as alice@a mosaik map put conf motd hello
	as alice@b sh -c 'mkdir -p .config/mosaik && echo network other >.config/mosaik/mosaik.conf'
	as alice@a mosaik key code | as root@b mosaik access join --service 2>join.err
	grep 'is ready' join.err
	[ "$(stat -c '%u:%g %a' b/etc/mosaik/* | xargs)" = '0:900 640 0:900 640' ]
	[ "$(as alice@b mosaik map get conf motd)" = hello ]
	start_service b
	eventually grep '@10.98.0.1:6677' b/lib/mosaik/learned-peers
}
