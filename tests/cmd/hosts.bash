# hosts.bash - several hosts: network namespaces with a bridge between them. In place of helper.bash, which it loads.
load helper

setup() { setup_network; names=(); }
teardown() {
	local verdict=0
	teardown_network || verdict=$?
	for name in "${names[@]}"; do ip netns del "$name"; done
	return "$verdict"
}

# host NAME [NUMBER]: a namespace with the address 10.98.0.NUMBER, which is the name, too, if it is left out; host 1 has the bridge between them
host() {
	local name=mosaik-$$-$1 number=${2:-$1}
	ip netns add "$name" 2>/dev/null || return 1
	names+=("$name")
	if [ "$1" = 1 ]; then
		ip -n "$name" link add eth0 type bridge
	else
		ip -n "${names[0]}" link add "v$number" type veth peer name eth0 netns "$name"
		ip -n "${names[0]}" link set "v$number" master eth0 up
	fi
	ip -n "$name" addr add "10.98.0.$number/24" dev eth0
	ip -n "$name" link set lo up
	ip -n "$name" link set eth0 up
}

# wall NUMBER: the host has a firewall from now on, which lets in only answers
wall() {
	ip netns exec "mosaik-$$-$1" nft -f - <<-'END'
		table ip wall { chain in { type filter hook input priority 0; iifname "eth0" ct state new drop; }; }
	END
}

# gate NUMBER [WORDS]: a translator with the address 10.98.0.NUMBER, and behind it a host of that number, 10.98.NUMBER.2. It lets in only answers. WORDS: of
# nft, for masquerade
gate() {
	local name=mosaik-$$-$1 way=mosaik-$$-gate$1
	host "gate$1" "$1" && ip netns add "$name" || return 1
	names+=("$name")
	ip -n "$way" link add lan type veth peer name eth0 netns "$name"
	ip -n "$way" addr add "10.98.$1.1/24" dev lan
	ip -n "$way" link set lan up
	ip -n "$name" addr add "10.98.$1.2/24" dev eth0
	ip -n "$name" link set lo up
	ip -n "$name" link set eth0 up
	ip -n "$name" route add default via "10.98.$1.1"
	ip netns exec "$way" sh -c 'echo 1 >/proc/sys/net/ipv4/ip_forward'
	ip netns exec "$way" nft -f - <<-END
		table ip nat { chain post { type nat hook postrouting priority 100; oifname "eth0" masquerade ${2:-}; }; }
		table ip filter {
			chain in { type filter hook input priority 0; iifname "eth0" ct state new drop; }
			chain forward { type filter hook forward priority 0; iifname "eth0" ct state new drop; }
		}
	END
}
