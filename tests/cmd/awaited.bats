#!/usr/bin/env bats
# Who waits for others that will not come by themselves is told so after some seconds: once, with the reason, the addresses
# that were tried, and what to type.
load hosts

# tells NAME TEXT: NAME.err says it, once
tells() {
	eventually grep -F -- "$2" "$1.err" && [ "$(grep -cF -- "$2" "$1.err")" = 1 ]
}

@test "who waits on one host: nobody is known, one is missing, a peer of -p says nothing" {
	local net=$MOSAIK_NETWORK alone="no other node of network"
	mkfifo silence
	background mosaik-consume -n "$net-1" logs 2>consumer.err
	background mosaik-consume -n "$net-7" --last 10 logs 2>last.err
	background mosaik-produce -n "$net-2" logs <>silence 2>producer.err
	background mosaik-map -n "$net-3" serve conf --expect 3 <>silence 2>map.err
	background mosaik-group -n "$net-4" join book --expect 3 <>silence 2>group.err
	background mosaik-consume -q -n "$net-5" logs 2>quiet.err
	background mosaik-map -n "$net-6" get conf motd -w inf 2>asker.err
	background mosaik-set serve online --expect 3 <>silence 2>one.err
	background mosaik-set serve online --expect 3 <>silence 2>two.err
	ready mosaik-bootstrap --no-local --write-addr token >printed
	kill -STOP "$pid"
	address=$(cut -d @ -f 2 token)
	background mosaik-consume --no-local -p "$address" logs 2>dialler.err
	tells consumer "still waiting for a producer of stream 'logs': $alone '$(network_hash "$net-1")' is known; this node is reachable only from this host (-b)"
	tells last "--keep 1G --follow STREAM' retains records"
	tells producer "still waiting for a consumer of stream 'logs': $alone '$(network_hash "$net-2")' is known"
	tells map "still waiting for members of map 'conf': $alone '$(network_hash "$net-3")' is known"
	tells group "still waiting for members of group 'book': $alone '$(network_hash "$net-4")' is known"
	tells asker "still waiting: no node of network '$(network_hash "$net-6")' was found"
	tells one "still waiting for members of set 'online': found 2 of 3 (--expect)"
	tells two "still waiting for members of set 'online': found 2 of 3 (--expect)"
	tells dialler "the peer at $address does not answer: start mosaik-bootstrap there, or allow UDP in its firewall"
	run ! grep "still waiting" dialler.err
	[ ! -s quiet.err ]
}

# on NUMBER PORT COMMAND...: for background and ready, since it takes the place of the shell
on() { exec ip netns exec "mosaik-$$-$1" env MOSAIK_BIND="10.98.0.$1:$2" MOSAIK_RUNTIME_DIR="$PWD/run$1" "${@:3}"; }

# drop FROM TO: what is sent is lost, and nobody is told
drop() { ip -n "mosaik-$$-$1" neigh replace "10.98.0.$2" lladdr 02:00:00:00:00:99 nud permanent dev eth0; }

@test "who waits behind a firewall: those who do not answer are named, and what others have to type" {
	[ "$(id -u)" = 0 ] && command -v ip >/dev/null && host 1 || skip "needs root and ip netns"
	host 2
	host 3
	drop 2 3
	drop 3 2
	mkfifo silence
	background on 3 0 mosaik-consume -n "$MOSAIK_NETWORK-other" logs 2>alone.err
	ready on 1 6677 mosaik-bootstrap --no-relay >printed
	export MOSAIK_PEERS=10.98.0.1:6677
	background on 2 6678 mosaik-produce logs <>silence 2>producer.err
	background on 3 0 mosaik-consume logs 2>consumer.err
	tells consumer "still waiting for a producer of stream 'logs': no answer from 10.98.0.2:6678; there is no relay: if a firewall"
	tells producer "still waiting for a consumer of stream 'logs': no answer from 10.98.0.3:"
	tells alone "; on other hosts use -p "
	words=$(sed -n 's/.* on other hosts use //p' alone.err)
	# shellcheck disable=SC2086
	[ "$(on 1 0 mosaik-catalog -n "$MOSAIK_NETWORK-other" $words -j peers | grep -c 10.98.0.3)" = 1 ]
}
