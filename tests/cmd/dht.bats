#!/usr/bin/env bats
# Nodes that know nothing but their network's name meet in the DHT of BitTorrent. libtorrent plays the DHT, on loopback.
load helper

# world COUNT: so many nodes at $net.1, $net.2, ...; what they are told in `asked` they answer in `world`
world() {
	local root=$BATS_TEST_DIRNAME/../..
	net=127.$((RANDOM % 250 + 1)).$((RANDOM % 250 + 1))
	export MOSAIK_DHT_ROUTERS="$net.1:6881, $net.2:6881"
	mkfifo asked
	exec 8<>asked
	/usr/bin/python3 -c 'import libtorrent' 2>/dev/null || skip "needs python3-libtorrent"
	background "$root/tests/net/dht_nodes" "$1" "$net" <asked >world 2>world.err
	eventually grep -q ready world
}

# says LINE: that is what they answered last
says() { [ "$(tail -n 1 world)" = "$1" ]; }

@test "nodes with the same name meet in the DHT, and commands find them there" {
	world 9
	MOSAIK_NETWORK=$(mosaik-key network)
	export MOSAIK_NO_LOCAL=1
	background mosaik-consume --discover dht logs >out 2>consumer.err
	[ "$(mosaik-catalog -w "$(scaled 30)" --discover dht peers | wc -l)" = 1 ]
	mosaik-catalog --discover dht doctor >checks
	grep -q '^ok.dht.the DHT sees this host at its own address 127.0.0.1' checks
	grep -q '^ok.dht.1 nodes are announced in the DHT' checks
	grep -q '^ok.member.* answers and knows ' checks
	for _ in {1..20}; do mosaik-catalog --discover dht peers >/dev/null; done # libtorrent would ban 20 lookups
	mosaik-produce -w "$(scaled 30)" --discover mdns,dht -m hello logs
	eventually eval 'diff out <(echo hello)'
	run -69 mosaik-catalog -n "$(mosaik-key network)" --discover dht peers
	[[ $output == *"error[no-peer]: no node of network "*" was found"* ]]
	kill -9 "$pid"
	run -1 mosaik-catalog --discover dht doctor
	grep -q '^warn.dht.* is announced in the DHT but does not answer' <<<"$output"
}

@test "libtorrent reads the items that we store, and we read its own" {
	local items=$MOSAIK_BIN/../tests/net/dht_items seed key
	world 9
	read -r seed key _ < <("$items" "$net.1:6881" alice salt)
	echo "put $seed $key salt theirs" >&8
	eventually says "stored 8"
	[ "$("$items" "$net.2:6881" alice salt)" = "$seed $key 1 theirs" ]
	[ "$("$items" "$net.2:6881" alice other)" = "$seed $key 0 " ]
	"$items" "$net.1:6881" alice salt ours
	echo "get $key salt" >&8
	eventually says ours
}

@test "a silent DHT is reported as no peer, not as a timeout" {
	MOSAIK_NETWORK=$(mosaik-key network)
	MOSAIK_DHT_ROUTERS=$(free_address) run -69 mosaik-catalog --discover dht peers
	[[ $output == *"error[no-peer]"* ]]
}

@test "a name that can be guessed does not get into the DHT" {
	run -64 mosaik-consume -n demo --discover dht logs
	[[ ${lines[0]} == *"--discover dht: the secret of network '$(network_hash demo)' can be guessed"* ]]
	run -64 mosaik-consume --discover mdns,dhd logs
	[[ ${lines[0]} == *"--discover: 'dhd' is not mdns, dht or none"* ]]
	# shellcheck disable=SC2034  # the helper has exported it
	MOSAIK_NETWORK=$(mosaik-key network)
	MOSAIK_DHT_ROUTERS=nowhere run -69 mosaik-catalog --discover dht peers
	[[ $output == *"cannot use the DHT: MOSAIK_DHT_ROUTERS is not a list of HOST:PORT"* ]]
}
