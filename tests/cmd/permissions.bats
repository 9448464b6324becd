#!/usr/bin/env bats
# Messages and exit statuses of programs whose host lacks a permission, is revoked or has no certificate.
# tests/run: sanitized
load helper

setup() {
	setup_network
	unset MOSAIK_NETWORK
	mosaik-key network >net
	export MOSAIK_NETWORK_FILE=$PWD/net
	mosaik-access init ca --enforce
	mosaik-access issue ca server --allow all >server.host
	mosaik-access issue ca web1 --allow read:map/conf --allow 'write:stream/lo*' >web1.host
	mosaik-access issue ca laptop --allow all >laptop.host
	mkfifo silence
	address=$(free_address)
}

# on HOST COMMAND...: hosts share no state and no local nodes. A host without a file has no certificate.
on() {
	local host=$1
	shift
	[ ! -e "$host.host" ] || local -x MOSAIK_HOST_FILE=$PWD/$host.host
	MOSAIK_RUNTIME_DIR=$PWD/$host.run XDG_STATE_HOME=$PWD/$host.state "$@"
}

start_server() {
	on server ready mosaik-bootstrap -b "$address" --data data --serve 'map conf --lan --expect 1' >/dev/null 2>daemon.err
	export MOSAIK_PEERS=$address
	on server mosaik-map put conf a 1 -w "$(scaled 20)" -W "$(scaled 20)"
}

# refused TEXT HOST COMMAND...: it exits with status 77 and prints TEXT, although its input never ends.
refused() {
	local text=$1 host=$2
	shift 2
	run on "$host" timeout "$(scaled 20)" "$@" <>silence
	[[ $status = 77 && $output == *"$text"* ]] || { echo "$*: status $status: $output" >&2; return 1; }
}

lacks() { refused "error[not-allowed]: host 'web1' lacks $1" web1 "${@:2}"; }

@test "a host's own certificate stops a command before it reads input or creates data" {
	lacks write:map/conf mosaik-map put conf a -
	lacks write:map/conf mosaik-map txn conf
	lacks write:map/conf mosaik-map put conf a 1 --while -- true
	lacks read:map/other mosaik-map watch other
	lacks write:pqueue/jobs mosaik-pqueue work jobs -- true
	lacks write:group/g mosaik-group propose g -
	lacks serve:map/conf mosaik-map serve conf --reader --data d
	lacks serve:map/conf mosaik-map declare-dead conf server
	lacks serve:group/g mosaik-group join g --data d
	lacks write:locks/all mosaik-group lock g -- touch d
	lacks write:stream/other mosaik-produce other --data d
	lacks work:stream/in mosaik-produce logs --collect in --data d
	lacks peek:stream/logs mosaik-consume logs --peek
	lacks read:stream/logs mosaik-consume logs
	lacks work:stream/logs mosaik-consume logs --as workers
	[ ! -e d ]
	run -77 on web1 mosaik-produce -j <<<'{"stream":"other","data":"x"}'
	printf 'name web1\nserve map conf\n' >conf
	run -78 on web1 mosaik-bootstrap --config conf --check
	[[ $output == *"line 2: host 'web1' lacks serve:map/conf"* ]]
}

@test "a host with few permissions uses them, and its daemon serves nothing else" {
	start_server
	[ "$(on web1 mosaik-map get conf a)" = 1 ]
	on web1 mosaik-backup save saved conf
	lacks write:map/conf mosaik-backup restore saved conf
	lacks serve:map/conf mosaik-node remove server
	on web1 eventually mosaik-status conf
	on server ready mosaik-consume logs -e >out
	on web1 mosaik-produce logs -m hello
	status_of "$pid"
	[ "$(cat out)" = hello ]
	on web1 ready mosaik-bootstrap -b "$(free_address)" --data web1.data --serve 'map conf --lan' >/dev/null 2>web1.err
	eventually grep -F "lacks serve:map/conf" web1.err
	eventually grep -F "runs no lock server" web1.err
	eventually eval "on server mosaik-status | grep -F 'not served: the host certificate does not allow it'"
	on laptop mosaik-group lock g -- true
}

@test "a consumer that only the producer refuses receives nothing and does not count" {
	start_server
	mosaik-access issue ca reader --allow 'read:stream/lo*' >reader.host
	on server ready mosaik-produce "$(mosaik-catalog id stream logs)" -m hello
	refused "error[not-allowed]: host 'reader' lacks read:stream/logs" reader mosaik-consume logs
	[ "$(on laptop mosaik-consume logs -c 1)" = hello ]
}

@test "producers that refuse a consumer do not end it while another one serves it" {
	local consumer
	start_server
	mosaik-access issue ca reader --allow 'read:stream/lo*' >reader.host
	on server ready mosaik-produce logs <>silence
	on reader ready mosaik-consume logs -c 2 >out 2>consume.err
	consumer=$pid
	echo first >silence
	eventually grep first out
	for count in 1 2; do
		on server ready mosaik-produce "$(mosaik-catalog id stream logs)" -m unread
		eventually awk -v count="$count" '/lacks the permission/ { count-- } END { exit count != 0 }' consume.err
		kill "$pid"
		status_of "$pid"
	done
	echo second >silence
	status_of "$consumer"
	[ "$exit_status" = 0 ]
}

@test "of two certificates, the one that the member trusts decides, and a refused write has a known outcome" {
	start_server
	mosaik-access init other --enforce
	mosaik-access issue other web1 --allow all >>web1.host
	refused "error[not-allowed]" web1 mosaik-map put conf a 2
	mosaik-access issue other laptop --allow read:map/conf >>laptop.host
	on laptop mosaik-map put conf a 3
}

@test "a revoked daemon says why it cannot be drained" {
	start_server
	on laptop run mosaik-access revoke ca server
	eventually grep -F 'adopted policy 2' daemon.err
	run -75 on server mosaik-node drain --data data --force
	[[ $output == *"certificate is revoked"*"mosaik node remove"* ]]
}

@test "no lock is granted while the daemon is refused, or reaches no peer" {
	mosaik-access issue ca web2 --allow write:locks/all >web2.host
	on web2 ready mosaik-bootstrap -p "$address" >/dev/null 2>web2.err
	run -69 on web2 mosaik-group lock g --try -- touch ran
	kill "$pid"
	status_of "$pid"
	start_server
	on server mosaik-access revoke ca web2
	on web2 ready mosaik-bootstrap >/dev/null 2>web2.err
	unset MOSAIK_PEERS
	refused "error[revoked]" web2 mosaik-group lock g -- touch ran
	[ ! -e ran ]
}

@test "every program of a host without a certificate says so" {
	start_server
	for command in 'map get conf a -w 1m' 'map watch conf' 'catalog peers' 'catalog watch' status 'backup save saved' \
		'node remove server' 'group lock g -- touch ran' 'consume logs' 'produce logs' 'map serve conf --lan'; do
		# shellcheck disable=SC2086  # the words of a command
		refused "error[no-certificate]" stranger mosaik-$command
	done
	on stranger ready mosaik-bootstrap -b "$(free_address)" >/dev/null 2>stranger.err
	eventually grep -F 'this host has no host file; retrying' stranger.err
	unset MOSAIK_PEERS
	refused "error[no-certificate]" stranger mosaik-map get conf a
	refused "error[no-certificate]" stranger mosaik-consume logs
	refused "error[no-certificate]" stranger mosaik-group lock g -- touch ran
	[ ! -e ran ]
}

@test "a client names the cause if it refuses its only peer" {
	on stranger ready mosaik-bootstrap -b "$address" >/dev/null 2>daemon.err
	refused "error[peer-uncertified]" laptop mosaik-map watch conf -p "$address"
	refused "error[peer-uncertified]" laptop mosaik-consume logs -p "$address" -w 1
}

# shellcheck disable=SC2016  # expanded by the commands
@test "a revocation ends the running programs of a host, and their commands" {
	local running=() name
	start_server
	on laptop background mosaik-map watch conf >watch.out 2>watch.err
	running+=("$pid")
	on laptop background mosaik-map put conf b 1 --while -- sh -c 'echo $$ >leased; exec cat silence' 2>lease.err
	running+=("$pid")
	on laptop background mosaik-group lock g -- sh -c 'echo $$ >locked; exec cat silence' 2>lock.err
	running+=("$pid")
	on laptop background mosaik-consume logs -- sh -c 'echo $$ >busy; exec cat silence' 2>consume.err
	running+=("$pid")
	on server background mosaik-produce logs -m hello 2>sender.err
	on laptop ready mosaik-produce other <>silence 2>produce.err
	running+=("$pid")
	on laptop ready mosaik-map serve own --lan 2>serve.err
	running+=("$pid")
	eventually test -s leased -a -s locked -a -s busy
	on server run mosaik-access revoke ca laptop
	for pid in "${running[@]}"; do
		status_of "$pid"
		[ "$exit_status" = 77 ]
	done
	grep 'error\[lost\]' lock.err
	for name in watch lease lock consume produce serve; do grep -F 'error[revoked]' "$name.err"; done
	for name in leased locked busy; do run ! kill -0 "$(cat "$name")"; done
	refused "error[revoked]" laptop mosaik-map get conf a
}
