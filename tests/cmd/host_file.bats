#!/usr/bin/env bats
# How programs find their host file, store the access policy, and show both.
load helper

setup() {
	setup_network
	unset MOSAIK_NETWORK
	export MOSAIK_NETWORK_FILE=$PWD/net MOSAIK_SERVICE_DIR=$PWD/service
	mosaik-key network net >/dev/null
	mosaik-access init ca --enforce
	mosaik-access issue ca server --allow all >net.host
	mosaik-access issue ca laptop --allow all >laptop.host
}

# on HOST COMMAND...: that host has its own state and rendezvous, and the host file HOST.host if that exists.
on() {
	local host=$1
	shift
	[ -e "$host" ] || cp -p net "$host"
	MOSAIK_NETWORK_FILE=$PWD/$host MOSAIK_RUNTIME_DIR=$PWD/$host.run XDG_STATE_HOME=$PWD/$host.state "$@"
}

# daemon [OPTION...]: sets $address, and $port for HTTP. Without a fixed UDP port, it is no lock server, and is healthy at once.
daemon() {
	port=$(free_address)
	port=${port#*:}
	ready mosaik-bootstrap --metrics "$port" "$@" >address 2>>daemon.err
	address=$(cat address)
}

# answers PATH PATTERN: about the last daemon.
answers() {
	local answer
	answer=$(exec 7<>"/dev/tcp/127.0.0.1/$port" && printf 'GET %s HTTP/1.0\r\n\r\n' "$1" >&7 && cat <&7)
	grep -q -- "$2" <<<"$answer"
}

# Changes only the CA directory, because no node is told.
revoke_offline() { run -69 on offline mosaik-access revoke "${2:-ca}" "$1"; }

@test "a host file that cannot be used stops every program, and --check" {
	cp -p net.host good
	head -n 3 good >net.host
	for command in 'mosaik-catalog peers' 'mosaik-produce logs' 'mosaik-map serve conf' 'mosaik-bootstrap' \
		'mosaik-bootstrap --check' 'mosaik-bootstrap --stdio' 'mosaik-group lock job -- true'; do
		# shellcheck disable=SC2086  # several words
		run -78 $command </dev/null
		[[ $output == *"error[host-file]: host file '$PWD/net.host', line 3: "* ]]
	done
	MOSAIK_HOST_FILE=missing run -78 mosaik-catalog peers
	[[ $output == *"'missing': No such file"* ]]
	MOSAIK_HOST_FILE=good run -78 mosaik-catalog peers -n other
	[[ $output == *"is not for network '$(network_hash other)'"* ]]
	cat ca/policy >net.host
	run -78 mosaik-catalog peers
	[[ $output == *"has no certificate"* ]]
	ln -sf gone net.host
	run -78 mosaik-catalog peers
	chmod 640 good
	MOSAIK_HOST_FILE=$PWD/good run -77 mosaik-catalog peers
	[[ $output == *"error[key-mode]"* ]]
	CREDENTIALS_DIRECTORY=$PWD MOSAIK_HOST_FILE=$PWD/good run -69 mosaik-catalog peers
}

@test "the peers file runs no command, and must not be writable by other users" {
	printf '127.0.0.1:1\n exec:touch ran\n' >net.peers
	chmod 600 net.peers
	run -78 mosaik-catalog peers -W 1
	[[ $output == *"must not contain exec:"* && ! -e ran ]]
	echo '127.0.0.1:1 # not exec:' >net.peers
	mosaik-bootstrap --check
	for mode in 620 602; do
		chmod $mode net.peers
		run -78 mosaik-catalog peers -W 1
		[[ $output == *"other users can change it"* ]]
	done
}

@test "without its host file, a host starts only after the files that the message names are deleted" {
	daemon --data data
	eventually compgen -G 'data/access-*.policy'
	kill "$pid"
	status_of "$pid"
	mv net.host kept.host
	for command in 'mosaik-produce logs' 'mosaik-map serve conf' 'mosaik-bootstrap --check'; do
		# shellcheck disable=SC2086  # several words
		run -78 on lost $command --data data </dev/null
		[[ $output == *"requires a host file"*"delete 'data/access-"* ]]
	done
	run -78 mosaik-bootstrap --data data
	grep -o "[^']*\.policy" <<<"$output" >named
	read -r stored <named
	sed -i '$s/....$//' "$stored"
	MOSAIK_HOST_FILE=kept.host run -78 mosaik-catalog peers
	[[ $output == *"error[stored-policy]"*"'$stored'"* ]]
	xargs -d '\n' rm <named
	daemon --data data
	run -0 mosaik-status -j
	[[ $output != *'"access"'* ]]
	run ! compgen -G 'data/access-*.policy'
}

@test "a policy that one command finds in its host file reaches the other processes of the user" {
	daemon --data data
	on laptop ready mosaik-bootstrap -p "$address" >/dev/null 2>laptop.err
	eventually answers /metrics '^mosaik_neighbours 1$'
	revoke_offline laptop
	mosaik-access init foreign
	cat ca/policy foreign/policy >>net.host
	run -69 mosaik-catalog peers --no-local
	[[ $output == *"policy 1 of CA "*" is ignored: this host has no certificate from that CA"* ]]
	eventually grep -q 'adopted policy 2 of CA' daemon.err
	eventually grep -q "refused host 'laptop' (serial 2) at 127.0.0.1:.*: peer-revoked" daemon.err
	eventually grep -q 'policy 2 of CA' data/access-*.policy
	eventually answers /metrics '^mosaik_access_stored_policy_version{ca="[0-9a-f]*"} 2$'
	answers /metrics '^mosaik_access_refusals_sent_total [1-9]'
	run -1 on laptop mosaik-catalog doctor -p "$address"
	[[ $output == *$'FAIL\taccess\t'*revoked* ]]
	run -1 on stranger mosaik-catalog doctor -p "$address"
	[[ $output == *$'FAIL\taccess\t'*no-certificate* ]]
	[ "$(grep -c "notice: refused host 'laptop'" daemon.err)" = 1 ]
}

@test "a revocation applies although it cannot be stored, and status shows that until it can" {
	touch state
	daemon
	run -69 mosaik-access revoke ca laptop -p "$address" -W "$(scaled 5)"
	run -77 on laptop mosaik-catalog peers -p "$address"
	eventually grep -q 'warning.*cannot store the access policy' daemon.err
	cp -p net.host admin.host
	run -1 on admin mosaik-status -p "$address"
	[[ $output == *"fault: "*"cannot store the access policy"*"note: policy-unstored: "* ]]
	rm state
	eventually on admin mosaik-status -p "$address"
	run -0 on admin mosaik-status -j -p "$address"
	[[ $output == *'"mode":"enforcing","policy":2,"this_host":"server","serial":1}'* ]]
	run -0 on admin mosaik-catalog doctor -p "$address"
	[[ $output == *"is enforcing; this host is 'server' (serial 1)"* ]]
}

@test "status and doctor show a policy from a restored CA, and an appended one is refused" {
	mosaik-access issue ca spare --allow all >spare.host
	cp -a ca restored
	revoke_offline spare
	revoke_offline laptop restored
	cp -p net.host admin.host
	cat ca/policy >>net.host
	cat restored/policy ca/policy >>admin.host
	daemon
	run -1 on admin mosaik-status -p "$address"
	[[ $output == *"is ignored: it conflicts"*"policy-conflict: "* ]]
	run -1 on admin mosaik-catalog doctor -p "$address"
	[[ $output == *$'warn\taccess\t'*conflicts* ]]
}

@test "a daemon that is refused says so, and keeps running" {
	daemon
	on stranger daemon -p "$address"
	eventually answers /health '^no-certificate: '
	answers /health ' 503 '
	answers /metrics '^mosaik_access_refusals_received_total [1-9]'
	eventually grep -q 'refused by a peer: no-certificate' daemon.err
	run -1 on stranger mosaik-status
	[[ $output == *"fault: "*"no-certificate: "* ]]
}

@test "the service publishes only the host file that its configuration names" {
	mkdir service
	printf 'network %s\nhost-file net.host\n' "$(cat net)" >conf
	unset MOSAIK_NETWORK_FILE
	RUNTIME_DIRECTORY=$PWD/service daemon --config conf --users-host-file laptop.host
	[ "$(stat -c %a service/network.host)" = 640 ]
	run -0 mosaik-status -j
	[[ $output == *'"this_host":"laptop"'* ]]
	kill "$pid"
	status_of "$pid"
	RUNTIME_DIRECTORY=$PWD/service daemon --config conf
	[ ! -e service/network.host ]
	XDG_STATE_HOME=$PWD/user run -77 mosaik-catalog peers
	run -78 mosaik-bootstrap --config conf --users-host-file net --check
}

@test "a child command and the remote end of a tunnel find their host files" {
	daemon
	MOSAIK_HOST_FILE=laptop.host run -0 mosaik-catalog announce -t job -- sh -c 'cd / && mosaik-status -j'
	[[ $output == *'"this_host":"laptop"'* ]]
	run -0 on laptop mosaik-status -j --no-local -p "exec:mosaik-bootstrap --network-file $PWD/net -p $address --stdio"
}

@test "the sample of a stored policy still revokes a host that its host files admit" {
	tar --no-same-owner -xzf "$BATS_TEST_DIRNAME/../stores/access-1.tar.gz"
	echo stored >net
	mv server.host net.host
	daemon --data data
	run -0 mosaik-status -j
	run -77 on laptop mosaik-catalog peers -p "$address"
	[[ $output == *"error[revoked]"* ]]
	run -77 on stranger mosaik-catalog peers -p "$address"
}
