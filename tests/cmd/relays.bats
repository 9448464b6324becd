#!/usr/bin/env bats
# Pairs of hosts that only a relay can connect, although neither lists one. tests/soak/worlds has many more placements.
# tests/run: sanitized
load hosts

# on NUMBER PORT COMMAND...: replaces the shell, so use it with background, ready or a subshell
on() { exec ip netns exec "mosaik-$$-$1" env MOSAIK_BIND="*:$2" MOSAIK_RUNTIME_DIR="$PWD/run$1" XDG_STATE_HOME="$PWD/state$1" "${@:3}"; }

need_hosts() { [ "$(id -u)" = 0 ] && command -v ip nft >/dev/null && host 1 || skip "needs root, ip netns and nft"; }

# forward NUMBER: the NAT forwards port 6677 to the host behind it
forward() {
	ip netns exec "mosaik-$$-gate$1" nft -f - <<-END
		table ip nat { chain pre { type nat hook prerouting priority -100; iifname "eth0" udp dport 6677 dnat to 10.98.$1.2; }; }
		insert rule ip filter forward ct status dnat accept
	END
}

# has_homes FILE COUNT: the node with this log has chosen that many home relays
has_homes() { [ "$(grep -c 'relay: home-chosen' "$1")" = "$2" ]; }

@test "a dual-stack relay connects an IPv4-only client with an IPv6-only replica, and two such nodes" {
	need_hosts
	host 2
	host 3
	ip -n "mosaik-$$-3" addr del 10.98.0.3/24 dev eth0
	for number in 1 3; do ip -n "mosaik-$$-$number" addr add "fd98::$number/64" dev eth0 nodad || skip "needs IPv6"; done
	ready on 1 6677 mosaik-bootstrap -q >token
	ready on 3 6677 mosaik-bootstrap -q --no-relay -p '[fd98::1]:6677' --serve 'map conf' >token 2>replica.err
	export MOSAIK_PEERS=10.98.0.1:6677
	(on 2 0 mosaik-map put conf key value -w "$(scaled 20)")
	[ "$(on 2 0 mosaik-map get conf key)" = value ]
	background on 3 0 mosaik-consume -p '[fd98::1]:6677' logs >out 2>consumer.err
	(on 2 0 mosaik-produce -w "$(scaled 20)" -m hello logs)
	eventually grep -qx hello out
}

@test "the audit line of a relayed client names the relay" {
	need_hosts
	gate 2
	gate 3
	mosaik-access init ca
	for name in server client; do mosaik-access issue ca $name --allow all >$name.host; done
	export MOSAIK_HOST_FILE=$PWD/server.host MOSAIK_PEERS=10.98.0.1:6677
	ready on 1 6677 mosaik-bootstrap -q >token
	ready on 2 6677 mosaik-bootstrap --no-relay --serve 'map conf --lan' >/dev/null 2>replica.err
	(MOSAIK_HOST_FILE=$PWD/client.host on 3 0 mosaik-map put conf key value -w "$(scaled 30)")
	eventually grep "admitted host 'client' .* at relay:$(cut -c-10 token)" replica.err
}

@test "a relay behind a forwarded port connects a client outside with a replica in its LAN" {
	need_hosts
	gate 2
	forward 2
	ready on 2 6677 mosaik-bootstrap -q --advertise 10.98.0.2:6677 >token
	background on 2 0 mosaik-map serve conf >served 2>replica.err
	(on 2 0 mosaik-map put conf key value -w "$(scaled 20)")
	ip -n "mosaik-$$-1" route add 10.98.2.0/24 via 10.98.0.2 # the NAT drops these packets, so the address is silent
	[ "$(on 1 0 mosaik-map -p 10.98.0.2:6677 get conf key -w "$(scaled 20)")" = value ]
}

@test "relays with --advertise behind NATs list no relay, and serve as home relays" {
	need_hosts
	for number in 2 3 4; do gate "$number"; done
	export MOSAIK_PEERS="10.98.0.2:6677 10.98.0.3:6677"
	for number in 2 3; do
		forward "$number"
		ready on "$number" 6677 mosaik-bootstrap -vv --advertise "10.98.0.$number:6677" >token 2>"relay$number.err"
	done
	background on 4 0 mosaik-produce -vv -w "$(scaled 60)" -m hello logs 2>producer.err
	eventually has_homes producer.err 2
	[ "$(on 1 0 mosaik-consume -w "$(scaled 20)" -c 1 logs)" = hello ]
	has_homes relay2.err 0
	has_homes relay3.err 0
}

@test "a stream with -e survives the crash and restart of its only relay" {
	need_hosts
	for number in 2 3; do gate "$number" random; done
	ready on 1 6677 mosaik-bootstrap -q >token
	relay=$pid
	export MOSAIK_PEERS=10.98.0.1:6677
	mkfifo lines
	background on 3 0 mosaik-consume -vv -e logs >out 2>consumer.err
	consumer=$pid
	exec 8<>lines
	background on 2 0 mosaik-produce logs <lines 2>producer.err
	echo 1 >&8
	eventually grep -qx 1 out
	kill -KILL "$relay"
	status_of "$relay"
	echo 2 >&8
	eventually grep -Eq 'net: redial .*alpn=/mosaik/streams|source-lost' consumer.err
	ready on 1 6677 mosaik-bootstrap -q >token
	exec 8>&-
	status_of "$consumer"
	[ "$exit_status" = 0 ]
	diff out <(seq 2)
	[ "$(grep -c 'source-lost' consumer.err)" = 0 ]
}

@test "a node and a client behind a tunnel use a relay" {
	need_hosts
	for number in 2 3 4; do host "$number"; done
	ip -n "mosaik-$$-3" addr del 10.98.0.3/24 dev eth0
	for number in 1 3; do ip -n "mosaik-$$-$number" addr add "fd98::$number/64" dev eth0 nodad || skip "needs IPv6"; done
	ip -n "mosaik-$$-4" link del eth0
	ready on 1 6677 mosaik-bootstrap -q >token
	ready on 3 6677 mosaik-bootstrap -q --no-relay -p '[fd98::1]:6677' --serve 'map conf' >token 2>replica.err
	far="exec:ip netns exec mosaik-$$-2 env MOSAIK_RUNTIME_DIR=$PWD/run2 mosaik-bootstrap -p 10.98.0.1:6677 --stdio"
	(on 4 0 mosaik-map -p "$far" put conf key value -w "$(scaled 20)")
	background on 4 0 mosaik-produce -vv -p "$far" -w "$(scaled 60)" -m hello logs 2>producer.err
	producer=$pid
	eventually has_homes producer.err 1
	[ "$(on 3 0 mosaik-consume -p '[fd98::1]:6677' -W "$(scaled 20)" -e logs)" = hello ]
	status_of "$producer"
	[ "$exit_status" = 0 ]
}

@test "the revocation of a relay reaches a node that has no other path" {
	need_hosts
	gate 2 random
	gate 3 random
	mosaik-access init ca --enforce
	for name in relay node; do mosaik-access issue ca "$name" --allow all >"$name.host"; done
	export MOSAIK_PEERS=10.98.0.1:6677
	MOSAIK_HOST_FILE=relay.host ready on 1 6677 mosaik-bootstrap >token 2>relay.err
	MOSAIK_HOST_FILE=node.host background on 2 0 mosaik-consume -vv logs 2>node.err
	eventually has_homes node.err 1
	is_listed() { [ "$(on 3 0 mosaik-access hosts ca -o sync | xargs)" = "current current" ]; }
	eventually is_listed
	# The node drops its relay before it can confirm.
	run -69 on 3 0 mosaik-access revoke ca relay -W "$(scaled 2)"
	[[ $output == *"of host 'node' "* ]]
	eventually grep -rq '^# mosaik policy 2 ' state2
}
