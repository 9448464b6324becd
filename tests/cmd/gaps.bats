#!/usr/bin/env bats
# A resource limit counts the gaps of the heap, which no trim returns.
load helper

# Loads rows until the budget is full, and then deletes 11 of every 12 of them.
fill_and_thin() { # VALUE_SIZE
	local status=0
	seq -f "$1-%.0f"$'\t'"$(head -c "$1" /dev/zero | tr '\0' x)" $((50000000 / $1)) |
		mosaik-map load s -w "$(scaled 20)" || status=$?
	[ "$status" = 75 ]
	mosaik-map keys s | awk -v prefix="$1-" 'index($0, prefix) == 1 && NR % 12' >keys
	mosaik-map del s - <keys || [ ! -s keys ]
}

@test "values that outgrow the gaps of the heap are refused under ulimit -d, until the map is cleared" {
	[ -z "$SANITIZED" ] || skip "sanitizers map terabytes"
	ready prlimit --data=$((128 << 20)) mosaik-bootstrap -q --name host --data data --serve 'map s' >/dev/null
	for size in 200 1500 6000 28000 120000; do fill_and_thin $size; done
	mosaik-map clear s
	seq -f "key%.0f"$'\t'"$(printf %01000d 1)" 20000 >rows
	eventually mosaik-map load s <rows
	[ "$(mosaik-map len s)" = 20000 ]
}
