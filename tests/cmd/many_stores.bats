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
