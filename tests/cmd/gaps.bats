#!/usr/bin/env bats
# A resource limit counts the gaps of the heap, which no trim returns.
load helper

rows() { # VALUE_SIZE
	awk -v size="$1" 'BEGIN { for (value = "x"; length(value) < size;) value = value value
		for (n = 0; n < 1e8 / size; n++) print size "-" n "\t" substr(value, 1, size) }'
}

# Loads rows until the budget is full, and then deletes 11 of every 12 of them.
fill_and_thin() { # VALUE_SIZE
	local status=0
	rows "$1" | mosaik-map load s -w "$(scaled 20)" || status=$?
	[ "$status" = 75 ]
	mosaik-map keys s | awk -v prefix="$1-" 'index($0, prefix) == 1 && NR % 12' >keys
	mosaik-map del s - <keys || [ ! -s keys ]
}

load_refill() { mosaik-map load s <refill; }

@test "ulimit -d sets the budget, and deletes make room although the heap does not shrink" {
	[ -z "$SANITIZED" ] || skip "sanitizers map terabytes"
	ready prlimit --data=$((192 << 20)) mosaik-bootstrap -q --name host --data data --serve 'map s' >/dev/null
	for size in 6000 1500 200; do fill_and_thin $size; done
	mosaik-map clear s
	rows 1000 | head -n 20000 >refill
	eventually load_refill
	[ "$(mosaik-map len s)" = 20000 ]
}
