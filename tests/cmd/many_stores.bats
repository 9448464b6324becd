#!/usr/bin/env bats
# Daemons with more stores than their log or their limits have room for.
load helper

# are_led COUNT
are_led() { [ "$(mosaik status -j | jq '[.stores[] | select(.health == "good")] | length')" = "$1" ]; }

@test "a lost host is logged for three stores, and counted for the others" {
	for n in 1 2 3; do
		ready mosaik-bootstrap -b 127.0.0.1:0 --name "web$n" --data "data$n" --serve "map $(echo m{1..8}) --expect 3 --lan" \
			>/dev/null 2>"web$n.err"
	done
	eventually are_led 8
	kill -KILL "$pid"
	counts_five() { [ "$(awk '/ more stores?: voter web3 .* is lost: / { sum += $4 } END { print sum }' web1.err)" = 5 ]; }
	eventually counts_five
	[ "$(grep -c "warning: map 'm[1-8]': voter web3 .* is lost: " web1.err)" = 3 ]
}

@test "a daemon raises its soft limit on open files by enough for its stores" {
	local lines=()
	for n in {1..10}; do lines+=(--serve "stream s$n --keep 1M --expect 1"); done
	ready prlimit --nofile=48: mosaik-bootstrap -b 127.0.0.1:0 --data data "${lines[@]}" >/dev/null 2>daemon.err
	eventually are_led 10
	run -1 grep 'Too many open files' daemon.err
}

@test "a store that gets no descriptor has a fault that names the limit" {
	ready prlimit --nofile=128 mosaik-bootstrap -b 127.0.0.1:0 --write-addr address --data data \
		--serve "map $(echo m{1..40}) --expect 1" >/dev/null 2>daemon.err
	names_limit() { mosaik status --no-local -p "$(cat address)" | grep "cannot open its files: Too many open files. Raise ulimit -n"; }
	eventually names_limit
}
