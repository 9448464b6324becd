#!/usr/bin/env bats
# The host's configuration file as the default of its commands, and its effect on locks.
# tests/run: sanitized
load helper

setup() {
	setup_network
	unset MOSAIK_NETWORK
	export MOSAIK_HOST_CONFIG=$PWD/conf MOSAIK_SERVICE_DIR=$PWD/service
	mosaik-key network net >/dev/null
	own=$(free_address) other=$(free_address)
	printf '%s\n' "network-file $PWD/net" "bind $own" >conf
}

# start_other [OPTION...]: the daemon of another host.
start_other() {
	MOSAIK_RUNTIME_DIR=$PWD/other.run ready mosaik-bootstrap --network-file net --no-local --data other -b "$other" \
		--name other "$@" >/dev/null 2>other.err
}

start_service() {
	mkdir -p service
	RUNTIME_DIRECTORY=$PWD/service MOSAIK_RUNTIME_DIR=$PWD/service.run ready mosaik-bootstrap --config conf >/dev/null 2>service.err
}

lists_other() { "$@" mosaik-catalog peers -o host | grep -qx other; }

@test "clients, members and locks use the peers while the daemon is stopped" {
	echo "peer $other" >>conf
	start_other --serve 'map conf --lan'
	mosaik-map put conf key value -w "$(scaled 30)"
	[ "$(mosaik-map -n "$(cat net)" get conf key)" = value ]
	run -69 mosaik-map -n another get conf key
	run -69 mosaik-map -p "$own" get conf key
	background mosaik-consume -q logs
	mosaik-catalog wait --consumers logs --no-local -p "$other" -W "$(scaled 30)"
	# The inner client has another host lock, so only the lock server can refuse it.
	run -75 mosaik-group lock backup -W "$(scaled 60)" -- \
		env MOSAIK_RUNTIME_DIR="$PWD/second" mosaik-group lock backup --try -- true
	[[ $output == *"another client holds the lock"* ]]
	# A peer that is no lock server is not remembered.
	ready mosaik-consume -q -b "$own" logs
	mosaik-catalog wait --consumers logs --no-local -p "$own" -W "$(scaled 30)"
	mosaik-group lock backup -p "$own" -W "$(scaled 60)" -- true
	run -1 grep -w "$own" "$MOSAIK_RUNTIME_DIR"/*/keepers
}

@test "commands survive the files of a killed daemon, and an inherited path to files that are gone" {
	echo "peer $other" >>conf
	start_other
	start_service
	kill -KILL "$pid"
	status_of "$pid"
	lists_other
	rm -r service
	lists_other env MOSAIK_NETWORK_FILE="$PWD/service/network"
}

@test "commands skip the lines that they cannot use, and name a secret that they cannot read" {
	start_other
	printf '%s\r\n' $'\xef\xbb\xbf[section]' 'new-option 1' 'serve "' 'peer no address' 'peer exec:touch ran' 'discover magic' \
		'identity /missing' "bind $own" "network = $(cat net)" "peer $other" >conf
	run -0 mosaik-catalog peers -o host
	[ "$output" = other ]
	[ ! -e ran ]
	run -64 mosaik-bootstrap
	echo "network-file $PWD/missing" >conf
	run -64 mosaik-catalog peers
	[[ $output == *"no network given"*"'$PWD/missing' of '$PWD/conf': No such file"* ]]
	run -69 mosaik-group --network-file net lock backup --try -- true
	[[ $output == *"no lock server is known"*"'$PWD/missing' of '$PWD/conf': No such file"* ]]
	printf '%s\n' "network-file $PWD/net" "bind $own" "peer $other # comment" >conf
	run -69 mosaik-catalog peers
	[[ $output == *"the peer in line 3 is invalid"* ]]
	kill "$pid"
	status_of "$pid"
	run -78 mosaik-node recover --data other --from-survivors
	[[ $output == *"the peer in line 3 is invalid"* ]]
}

@test "local nodes are found although no peer of the file is up" {
	printf 'peer %s\n' "$other" "$(free_address)" "$(free_address)" >>conf
	run -69 mosaik-catalog peers
	[[ $output == *"tried $other, "*"$own, from $PWD/conf"* ]]
	ready mosaik-consume -q --name other logs
	lists_other
}

@test "commands present the users' host file, and not the daemon's" {
	mosaik-access init ca --enforce
	mosaik-access issue ca server --allow all >net.host
	mosaik-access issue ca users --allow all >users.host
	chmod 640 users.host
	printf '%s\n' "peer $other" "users-host-file $PWD/users.host" >>conf
	start_other
	presents() { [ "$(mosaik-status -j "${@:2}" | jq -r '.access[0].this_host')" = "$1" ]; }
	presents users
	presents users -n "$(cat net)"
	presents server --network-file "$PWD/net"
	if chown 12345 net.host 2>/dev/null; then presents users --network-file "$PWD/net"; fi
	rm users.host
	run -78 mosaik-status
	[[ $output == *"cannot read host file '$PWD/users.host'"* ]]
	run mosaik-node remove nobody # presents the daemon's file
	[[ $status != 7[78] && $output == *"'nobody'"* ]]
}

@test "without peer lines, a lock waits for the daemon, but not in another network" {
	for option in -q --no-local --forget-keepers; do
		run -69 mosaik-group lock backup --try "$option" -- touch ran
		[[ $output == *"error[no-keeper]: '$PWD/conf' names this network"* ]]
	done
	run -69 mosaik-group declare-dead backup
	run -124 mosaik-group lock backup -W 0.5 -- touch ran
	run -69 mosaik-group -n another lock backup -W 0.5 -- touch ran
	background mosaik-group lock backup -- touch ran 2>lock.err
	eventually grep -q 'still waiting' lock.err
	[ ! -e ran ]
	start_service
	eventually test -e ran
}

@test "a command that is a lock server does not bootstrap the lock group of a configured host" {
	run -124 mosaik-group lock backup --expect 1 -b "$other" -W 9 -- true # a new lock group would grant after 6 s
	start_service
	mosaik-group lock backup --expect 1 -b "$other" -W "$(scaled 60)" -- true
}

@test "a daemon does not bootstrap the lock group while its only peer is silent" {
	echo "peer $other" >>conf
	start_service
	run -124 mosaik-group lock backup -W 9 -- true
	MOSAIK_RUNTIME_DIR=$PWD/other.run ready mosaik-consume -q -b "$other" -p "$own" logs # no lock server
	mosaik-group lock backup -W "$(scaled 60)" -- true
}

@test "a daemon whose only peer is itself bootstraps the lock group" {
	echo "peer localhost:${own#*:}" >>conf
	start_service
	mosaik-group lock backup -W "$(scaled 60)" -- true
}

# outsider COMMAND...: sees ./etc as /etc and ./state as /var/lib, and has no privilege that overrides a file's mode.
outsider() {
	unshare -rm sh -c 'mount --bind state /var/lib && mount --bind etc /etc &&
		exec env -u MOSAIK_HOST_CONFIG XDG_STATE_HOME="$PWD/own" setpriv --bounding-set=-all --inh-caps=-all "$@"' - "$@"
}

@test "a user who cannot read the file bootstraps a lock group only outside the service's network" {
	mkdir -p etc/mosaik state
	install -m 0 conf etc/mosaik/mosaik.conf
	outsider true || skip "needs user and mount namespaces"
	lock_in() { outsider mosaik-group -n "$1" lock backup --no-local --expect 1 -b "$(free_address)" "${2:---try}" -- true; }
	is_granted_in() { lock_in "$1" --timeout="$(scaled 60)"; }
	postinst() {
		chmod 600 etc/mosaik/mosaik.conf
		sed "/adduser --\|chown/d; s,/etc/,etc/,g" "$BATS_TEST_DIRNAME/../../cmd/package/debian/mosaik.postinst" | sh -s configure 0.3
		chmod 0 etc/mosaik/mosaik.conf
	}
	postinst
	run -69 lock_in another
	install -m 0 "$BATS_TEST_DIRNAME/../../cmd/package/mosaik.conf" etc/mosaik
	postinst
	touch -d 2026-01-01 etc/mosaik/mosaik.conf # an edit
	run -69 lock_in another
	postinst
	is_granted_in another
	touch etc/mosaik/network
	run -69 lock_in sample

	echo sample >net
	umask 077
	start_service
	kill "$pid"
	status_of "$pid"
	rm -r service etc/mosaik/network
	[ "$(stat -c %a state/mosaik/.network-hash)" = 644 ]
	cmp state/mosaik/.network-hash "$BATS_TEST_DIRNAME/../stores/network-hash-1"
	run -69 lock_in sample
	is_granted_in another
	rm -f etc/mosaik/mosaik.conf
	run -69 lock_in sample
	for text in '' 'network "sample"'; do
		printf %s "$text" >etc/mosaik/mosaik.conf
		run -69 lock_in sample
	done
}

@test "the file's network does not keep issue from using the CA of another network" {
	mosaik-key network second >/dev/null
	mosaik-access init ca --network-file second
	mosaik-access issue ca web --allow all >web.host
	[ -s web.host ]
	run -78 mosaik-access issue ca db --allow all --network-file net
	start_service
	mosaik-access issue ca db --allow all >db.host
}

@test "issue leaves the users' host file readable, and a broken credential file is a fault of the daemon" {
	echo "users-host-file $PWD/users.host" >>conf
	mosaik-access init ca
	for name in net users; do mosaik-access issue ca a --allow all >$name.host; done
	[ "$(stat -c %a net.host users.host | xargs)" = '600 640' ]
	start_service
	: >net.host
	eventually eval 'mosaik-status | grep "restart would fail"'
}

@test "another secret in the network file is a fault of the daemon" {
	start_service
	echo another >net
	eventually eval 'mosaik-status | grep "restart would leave this network"'
}

@test "root ignores the HOME and XDG_STATE_HOME of another user, unless it already has data there" {
	mkdir home root
	chown 1000:1000 home && unshare --mount true || skip "needs root"
	echo "root:x:0:0::$PWD/root:/bin/sh" >passwd
	with_sudo() {
		exec unshare --mount sh -c 'mount --bind passwd /etc/passwd && exec "$@"' sh env -u XDG_STATE_HOME HOME="$PWD/home" "$@"
	}
	mosaik-access init ca
	mosaik-access issue ca a --allow all >net.host
	start_other
	for variable in A=B XDG_STATE_HOME="$PWD/home/state"; do
		(with_sudo "$variable" mosaik-catalog peers --network-file net -p "$other")
		ready with_sudo "$variable" mosaik-bootstrap -n another >token 2>daemon.err
		kill "$pid" && status_of "$pid"
		[ -z "$(ls -A home)" ]
	done
	mv root/.local home
	chown 1000 home/.local{,/state,/state/mosaik{,/*}} # as earlier versions left it
	ready with_sudo mosaik-bootstrap -n another >again 2>daemon.err
	[ "$(cut -d@ -f1 again)" = "$(cut -d@ -f1 token)" ]
	grep 'belongs to another user' daemon.err
}

@test "a full runtime directory does not prevent a lock" {
	mkdir full
	with_full() { # MOUNT_OPTION OPTION...
		MOSAIK_RUNTIME_DIR=$PWD/full/run unshare -rm sh -c \
			'mount -t tmpfs -o "size=4k,$0" none full && echo >full/filler && exec mosaik-group lock l "$@" -- true' "$@"
	}
	unshare -rm true || skip "needs user and mount namespaces"
	start_other
	for inodes in 2 100; do
		with_full nr_inodes=$inodes -p "$other" -W "$(scaled 60)"
	done
}
