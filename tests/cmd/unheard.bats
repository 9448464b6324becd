#!/usr/bin/env bats
# A daemon whose packets to the other daemons are dropped. Daemon N has the address 127.0.0.N in one network namespace.
load hosts

# on N COMMAND...: for background and ready, since it takes the place of the shell
on() {
	exec ip netns exec "mosaik-$$-1" env MOSAIK_BIND="127.0.0.$1:0" MOSAIK_RUNTIME_DIR="$PWD/run$1" \
		MOSAIK_PEERS='127.0.0.1:6677 127.0.0.2:6677 127.0.0.3:6677' "${@:2}"
}

follower() { (on 9 mosaik-map members conf -o role,host) | awk '$1 == "voter" { print $2; exit }'; }
is_healthy() { (on 9 mosaik-map status conf -o voters_up,confirmed) | grep -qx $'3\tyes'; }

health_is() { # N STATUS TEXT
	(on 9 bash -c "exec 7<>/dev/tcp/127.0.0.$1/9464 && printf 'GET /health HTTP/1.0\r\n\r\n' >&7 && cat <&7") >answer
	grep "^HTTP/1.[01] $2 " answer && grep -x "$3" answer
}

@test "a daemon that its leader does not hear fails /health, and the clients on its host use the others" {
	local n
	command -v nft >/dev/null && host 1 || skip "needs root and nft"
	echo 'serve map conf --expect 3' >conf
	for n in 1 2 3; do
		ready on "$n" mosaik-bootstrap --config conf --data "$n" --name "$n" -b "127.0.0.$n:6677" \
			--metrics "127.0.0.$n:9464" >/dev/null 2>"$n.err"
	done
	eventually is_healthy
	n=$(follower)
	eventually health_is "$n" 200 ok
	(on 9 nft -f -) <<-END
		table ip cut {
			chain in { type filter hook input priority 0; ip saddr 127.0.0.$n udp sport 6677 udp dport 6677 drop; }
		}
	END
	eventually health_is "$n" 503 "map 'conf' cannot reach its leader"
	for value in 1 2 3; do (on "$n" mosaik-map put conf k "$value"); done
	[ "$(on "$n" mosaik-map get conf k)" = 3 ]
}
