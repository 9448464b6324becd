#!/usr/bin/env bats
# Each test fills one part of the memory account with far more than the margin of the audit. A daemon that did not count
# that part would abort. tests/sim/mutants/memory has such daemons.
load helper

setup_daemon() { # STORE
	MOSAIK_TEST_AUDIT=1 ready mosaik-bootstrap -q --name host --data data --memory-limit 4G --serve "$1" >/dev/null
}
rows() { seq -f "$1%.0f"$'\t'"$(printf "%0100000d" "$3")" "$2"; } # PREFIX COUNT VALUE
metric() { mosaik-catalog metrics host | sed -n "s/^mosaik_memory_$1_bytes //p"; }
holds() { [ "$(metric "$1")" -gt $(($2 << 20)) ]; } # PART MIB

@test "the account has the payloads of logs and histories" {
	setup_daemon 'map a b c'
	for store in a b c; do
		rows key 100 1 | sed 's/^key[0-9]*/key/' | mosaik-map load "$store" -w "$(scaled 30)"
	done
	holds payloads 25
}

@test "the account has the entries that a stalled dump retains" {
	setup_daemon 'map s'
	rows key 400 1 | mosaik-map load s -w "$(scaled 30)"
	mosaik-map dump s -w "$(scaled 60)" | {
		read -r
		rows key 400 2 | mosaik-map load s -w "$(scaled 30)"
		holds views 25
		[ "$(wc -l)" = 399 ]
	}
}

@test "the account has the records that an ordered group reads ahead" {
	setup_daemon 'stream s --keep all'
	seq -f '{"key":1,"n":%.0f,"text":"'"$(printf '%020000d' 0)"'"}' 2000 | mosaik-produce --replicated s -w "$(scaled 30)"
	mkfifo never
	background mosaik-consume -q s --as group --from begin --order-by key -P 2 -- cat never
	eventually holds records 25
}

# The overwrites pass the readers' share of the full budget, so the daemon ends both dumps at once, and frees their entries in steps.
@test "the account has the entries of two dumps that are ended for lack of memory" {
	short_rows() { seq -f "key%.0f"$'\t'"$(printf "%01000d" "$2")" "$1"; } # COUNT VALUE
	MOSAIK_TEST_AUDIT=1 ready mosaik-bootstrap -q --name host --data data --memory-limit 256M --serve 'map s' >/dev/null
	short_rows 60000 1 | mosaik-map load s -w "$(scaled 60)"
	mosaik-map dump s -w "$(scaled 60)" 2>/dev/null | {
		read -r
		mosaik-map dump s -w "$(scaled 60)" 2>/dev/null | {
			read -r
			short_rows 55000 2 | mosaik-map load s -w "$(scaled 60)"
			holds views 50
			short_rows 20000 3 | sed 's/^/new/' | mosaik-map load s -w "$(scaled 60)"
			[ "$(metric views)" -lt $((50 << 20)) ]
		}
	}
	[ "$(mosaik-map len s)" = 80000 ]
}
