#!/usr/bin/env bats
# A user's own network: the user's configuration file, the first start, --detach, `key code` and `access join` with a code.
# tests/run: sanitized
load hosts

# shellcheck disable=SC2034  # used by hosts.bash
setup() { setup_network; names=(); use_own_config; }

# as USER COMMAND...: runs it with a home directory and a host name of its own.
as() {
	mkdir -p "$1"
	env -u XDG_CONFIG_HOME -u XDG_STATE_HOME HOME="$PWD/$1" MOSAIK_RUNTIME_DIR="$PWD/$1/run" MOSAIK_NAME="$1" "${@:2}"
}

# on NUMBER COMMAND...: the same on the host with that number, without any option.
on() { as "h$1" env -u MOSAIK_BIND ip netns exec "mosaik-$$-$1" "${@:2}"; }

# start NUMBER: sets daemon[NUMBER].
start() {
	on "$1" mosaik bootstrap --detach >>address 2>"start$1.err"
	adopt_detached "start$1.err"
	daemon[$1]=$pid
}

has_learned() { [ "$(wc -l <"h$1/.config/mosaik/learned-peers")" = 2 ]; }

# has_three_voters NUMBER: the map, the pool and the lock group have them, and no other node is listed.
has_three_voters() {
	on "$1" mosaik status -q >status.err || return
	[ "$(awk '$3 == "good" && $5 == 3 && $6 == 3' status.err | wc -l)" = 3 ] && [ "$(grep -c ' daemon' status.err)" = 3 ]
}

# works NUMBER: the host sees the last write, and writes again under a lock.
works() {
	local wait
	wait=$(scaled 30)
	[ "$(on "$1" mosaik map get conf round -w "$wait")" = "$round" ]
	round=$((round + 1))
	on "$1" mosaik group lock -q -W "$wait" job -- mosaik map put conf round "$round" -w "$wait"
}

@test "five commands give three hosts that survive the loss of any one, a restart of all, and an empty disk" {
	if ! host 1 || ! host 2 || ! host 3; then skip "needs root and network namespaces"; fi
	local -a daemon
	local round=0 n
	start 1
	for n in 2 3; do
		on 1 mosaik key code | on "$n" mosaik access join 2>"join$n.err"
		start "$n"
	done
	on 3 mosaik map create conf -W "$(scaled 60)"
	on 3 mosaik map put conf round 0
	for n in 1 2 3; do
		eventually has_three_voters "$n"
		eventually has_learned "$n"
		kill -KILL "${daemon[n]}"
		works $((n % 3 + 1))
		works "$n" # a command finds the other daemons without its own
		start "$n"
	done

	eventually has_three_voters 1
	kill "${daemon[@]}"
	for n in 1 2 3; do eventually has_exited "${daemon[n]}"; done
	start 2
	start 3
	works 2 # neither was given the address of the other at its first start
	start 1
	eventually has_three_voters 1

	kill -KILL "${daemon[1]}"
	rm -r h1/.local/state h1/run
	start 1
	works 1
	kill -KILL "${daemon[2]}"
	works 1

	local secret
	secret=$(cat h1/.config/mosaik/mosaik.secret)
	on 1 mosaik catalog peers -j >peers.json
	[ "$(grep -rlF -e "$secret" -e mosaik-code- . | sort | xargs)" = "$(echo ./h[123]/.config/mosaik/mosaik.secret)" ]
	[ -z "$(find h[123]/.config/mosaik h[123]/.local/state/mosaik -maxdepth 1 -perm /007)" ]
	[ "$(stat -c %a h[123]/.config/mosaik/mosaik.secret | sort -u)" = 600 ]
}

@test "the first start creates a network that needs no option, and a later one with an empty disk only joins" {
	local address config=$PWD/a/.config/mosaik
	address=$(free_address)
	run -64 as a mosaik map get conf key
	[[ $output == *"no network given"*"mosaik bootstrap --detach"* ]]
	MOSAIK_BIND=$address as a mosaik bootstrap --detach >token 2>start.err
	adopt_detached start.err
	[[ $(<token) == *"@$address" ]]
	grep -F "'$config/mosaik.secret' and its configuration in '$config/mosaik.conf'" start.err
	grep -F 'notice: started' "$(sed -n "s/.*logs to '\(.*\)';.*/\1/p" start.err)"
	[ "$(ls -A "$config")" = $'mosaik.conf\nmosaik.secret' ]
	as a mosaik stream create events --keep 1M
	echo tea | as a mosaik produce -R events
	[ "$(as a mosaik consume --to end events)" = tea ]
	for command in 'status' 'catalog doctor' 'group lock job -- true'; do
		# shellcheck disable=SC2086
		as a mosaik $command 2>&1 | grep -F "using the network of '$config/mosaik.conf'"
	done
	run -0 as a mosaik bootstrap --detach
	[[ $output == *"already running"*"kill $pid" ]]
	run -78 as a mosaik bootstrap --detach --zone east
	[[ $output == *'error[in-use]'* ]]

	kill "$pid"
	eventually has_exited "$pid"
	rm -r a/.local/state
	MOSAIK_BIND=$address run as a mosaik bootstrap --detach
	adopt_detached - <<<"$output"
	[[ $status = 75 && $output == *'error[not-joined]'*'--expect 1'* ]]
	run -75 as a mosaik bootstrap --detach
	eventually grep 'until this server joins a lock group' a/.local/state/mosaik/*/bootstrap.log
	run ! grep 'the leader is' a/.local/state/mosaik/*/bootstrap.log
	kill "$pid"
	eventually has_exited "$pid"
	MOSAIK_BIND=$address as a mosaik bootstrap --detach --expect 1 >token 2>start.err
	adopt_detached start.err
	as a mosaik map create conf
}

@test "an interrupted first start can be repeated, but a secret of unknown origin founds nothing" {
	local address config=a/.config/mosaik
	address=$(free_address)
	ready mosaik-bootstrap -q -n other -b "$address" >/dev/null
	run -71 as a mosaik bootstrap --detach -b "$address"
	[[ $output == *'error[bind]'* ]]
	cp "$config/mosaik.secret" secret
	rm "$config/mosaik.conf"
	as a mosaik bootstrap --detach >/dev/null 2>start.err
	adopt_detached start.err
	cmp secret "$config/mosaik.secret"
	as a mosaik map create conf

	install -D -m 600 secret b/.config/mosaik/mosaik.secret
	run -78 as b mosaik bootstrap --detach
	[[ $output == *"mosaik.secret' exists without"* ]]
}

@test "options and variables that name another network keep the user's file from being created or used" {
	local word address
	address=$(free_address)
	for word in "--peer=$address" --data=data --serve='map m' --stdio --no-names; do run -64 as a mosaik bootstrap "$word"; done
	run -78 as a mosaik bootstrap --check
	run -64 as a env RUNTIME_DIRECTORY="$PWD" mosaik bootstrap
	mkdir service && mosaik key network service/network
	run -124 as a env MOSAIK_SERVICE_DIR="$PWD/service" mosaik bootstrap -W 1ms
	[ ! -e a/.config ]

	mkdir -p a/.config/mosaik
	echo 'network own' >a/.config/mosaik/mosaik.conf
	[ "$(as a mosaik catalog -q --no-local me | cut -f 2)" = "$PWD/a/.config/mosaik/mosaik.conf" ]
	[ "$(as a mosaik catalog -q --no-local -n other me | cut -f 2)" = "$(network_hash other)" ]
	for word in NETWORK NETWORK_ID NETWORK_FILE BOOTSTRAP_NETWORK HOST_CONFIG; do
		run -64 as a env "MOSAIK_$word=" mosaik map get conf key
		[[ $output == *"is ignored, because MOSAIK_$word is set"* ]]
		run -64 as a env "MOSAIK_$word=" mosaik bootstrap
		run -78 as a env "MOSAIK_$word=" mosaik access join </dev/null
	done
	: >service/network
	run -64 as a env MOSAIK_SERVICE_DIR="$PWD/service" mosaik map get conf key
	[[ $output == *"this host has a mosaik service"* ]]
}

@test "join reads a wrapped code, refuses a damaged one, and never replaces another network" {
	local address
	address=$(free_address)
	as a mosaik bootstrap --detach -b "$address" >/dev/null 2>start.err
	adopt_detached start.err
	as a mosaik map create conf
	as a mosaik map put conf motd hello
	as a mosaik key code >word
	[ "$(stat -c %a word)" = 600 ]

	run -65 as b mosaik access join < <(head -c 60 word)
	[[ $output != *"$(head -c 30 word)"* && ! -e b/.config ]]
	run -64 as b mosaik access join "$(<word)" </dev/null
	[[ $output != *"$(head -c 30 word)"* ]]
	for _ in 1 2; do fold -w 30 word | sed 's/^/  /' | as b mosaik access join; done
	cmp a/.config/mosaik/mosaik.secret b/.config/mosaik/mosaik.secret
	[ "$(grep -v ' /' b/.config/mosaik/mosaik.conf | xargs)" = "pool require-expect peer $address" ]
	[ "$(as b mosaik map get conf motd)" = hello ]

	as c mosaik access join c/net <word
	[ "$(as c mosaik map get --network-file c/net conf motd)" = hello ]
	[ "$(echo c/net*)" = 'c/net c/net.peers' ]

	mosaik key network >b/.config/mosaik/mosaik.secret
	cp -r b/.config before
	run -78 as b mosaik access join <word
	[[ $output == *"the secret of another network"* ]]
	diff -r before b/.config
}

@test "in a network that enforces certificates, key code points to access invite" {
	mosaik key network >net
	export MOSAIK_NETWORK_FILE=$PWD/net
	mosaik access init ca --enforce
	mosaik access issue ca a --allow all >a.host
	ready mosaik-bootstrap -q --host-file a.host --write-addr address >/dev/null
	run -77 env MOSAIK_HOST_FILE=a.host mosaik key code
	[[ $output == *"mosaik access invite"* && $output != *mosaik-code-* ]]
	run -77 as b mosaik key code -p "$(<address)"
	[[ $output == *"mosaik access invite"* && $output != *mosaik-code-* ]]
}

@test "--detach names the cause if its log is on a full disk" {
	small_disk 16k
	touch disk/bootstrap.log
	run ! dd if=/dev/zero of=disk/filler
	run -74 mosaik bootstrap --detach -n "$(mosaik key network)" --data disk
	[[ $output == *"error[storage]"*bootstrap.log* ]]
}
