#!/usr/bin/env bats
# Compressed batches of a replicated stream. Replica N has the data directory dN.
# tests/run: main
# tests/run: sanitized
# shellcheck disable=SC2154  # helper.bash sets pid and exit_status
load helper
load gateway

replica() { # N [OPTION...]
	background mosaik-stream serve orders --keep all --lan --keep-vote --data "d$1" "${@:2}" 2>>"$1.err"
	replicas[$1]=$pid
}

stop() { kill "${replicas[$1]}" && status_of "${replicas[$1]}"; }
lines() { seq -f '{"id":%.0f,"text":"the same words in every line"}' "$@"; }
publish() { mosaik-produce --replicated -w "$(scaled 60)" orders "$@"; }
stream() { mosaik-stream "$1" orders -w "$(scaled 60)" -W "$(scaled 60)" "${@:2}"; }
backup() { mosaik-backup "$@" -w "$(scaled 60)"; }
consume() { mosaik-consume -W "$(scaled 60)" orders "$@"; }
has_lines() { consume --from begin --to end --strict | cmp - <(lines "$@"); }
has_next() { [ "$(stream info -o next)" = "$1" ]; }
has_voters() { [ "$(stream status -o voters,voters_up | xargs)" = "$1 $1" ]; }
has_journal() { mosaik-stream dump --archive "$(echo "d$1"/*/journal)" | cmp - <(lines "${@:2}"); } # N SEQ_ARGUMENT...
all_good() { [ "$(mosaik-catalog groups -o health | grep -c good)" = "$1" ]; }

# growth COMMAND...: prints the bytes that the command adds to the stream.
growth() {
	local before
	before=$(stream info -o bytes)
	"$@" >&2 && echo $(($(stream info -o bytes) - before))
}

@test "every kind of reader gets the records of compressed and plain batches" {
	replica 1 --expect 1
	[ "$(lines 20000 | growth publish)" -lt 100000 ]
	[ "$(lines 20001 30000 | growth publish --no-compress)" -gt 500000 ]
	[ "$(lines 30001 40000 | growth publish --as outbox --number-by id)" -lt 50000 ]
	has_lines 40000
	consume --from 777 --to 33333 --strict | cmp - <(lines 778 33333)
	consume --from begin --to end --prefix '{"id":399,' | cmp - <(lines 399 399)
	consume --as billing -c 40000 | cmp - <(lines 40000)
	lines 40001 40010 | publish
	stop 1
	has_journal 1 40010
	replica 1
	has_lines 40010
	stream trim 12345
	has_lines 12346 40010
	gateway g
	post 200 stream/orders/read '{"from":19998,"count":4}'
	jq -r .data <<<"$reply" | cmp - <(lines 19999 20002)
	post 200 stream/orders/read '{"from":19998,"count":5000}'
	jq -r .data <<<"$reply" | cmp - <(lines 19999 24998)
	consume --from begin --to end --where 'id~*0007' | cmp - <(lines 20007 10000 40007)
	consume --from begin --to end --where 'text~*same*' | cmp - <(lines 12346 40010)
	printf '%s\n' '{"text":"qu\u006frum"}' '{"quorum":1,"text":"other"}' | publish
	[ "$(consume --from begin --to end --where 'text~*quorum*')" = '{"text":"qu\u006frum"}' ]
}

@test "the gateway compresses a batch unless the request forbids it, and resends a partly stored one" {
	replica 1 --expect 1
	gateway g
	append() { post 200 stream/orders/append "$(lines "$1" "$2" | jq -Rnc "{records: [inputs]} + $3")" "${4-*}"; }
	[ "$(growth append 1 500 '{}')" -lt 5000 ]
	[ "$(growth append 501 1000 '{no_compress: true}')" -gt 20000 ]
	append 1001 1100 '{publisher: "p", number: 0, after: 0}'
	append 1001 1500 '{publisher: "p", number: 0, after: 0}' '*"added":400*'
	has_lines 1500
}

@test "a damaged and an empty replica get compressed batches from the others" {
	for n in 1 2 3; do replica $n --expect 3; done
	eventually has_voters 3
	lines 100000 | publish
	eventually has_journal 1 100000
	printf damage | dd of="$(echo d1/*/journal/*/00000000000000000000)" bs=1 seek=20000 conv=notrunc status=none
	replica 4 --expect 3
	eventually has_journal 1 100000
	eventually has_journal 4 100000
	[ "$(du -sb d[14]/*/journal/*/0* | awk '{ sum += $1 } END { print sum }')" -lt 1000000 ]
}

@test "a backup keeps the batches compressed, so its restore fits the same retention" {
	replica 1 --expect 1
	lines 100000 | publish -q
	stream trim 5
	backup save all.mosaik
	[ "$(stat -c %s all.mosaik)" -lt 600000 ]
	stop 1
	MOSAIK_NETWORK=$MOSAIK_NETWORK-new
	background mosaik-stream serve orders --keep 1M --lan --expect 1 --data d2
	backup restore all.mosaik --all
	has_lines 6 100000
}

@test "a restore compresses plain records, and warns only if the stored size exceeds the retention" {
	replica 1 --expect 1
	stream keep 7d 1G
	lines 50000 | publish --no-compress
	backup save all.mosaik
	[ "$(mosaik-backup list all.mosaik -o keep)" = '7d 1G' ]
	[ "$(mosaik-backup list all.mosaik | awk -F '\t' '{ print NF }')" = 9 ]
	stop 1
	MOSAIK_NETWORK=$MOSAIK_NETWORK-new
	background mosaik-stream serve orders --keep 1M --lan --expect 1 --data d2
	background mosaik-stream serve small --keep 10K --lan --expect 1 --data d3
	run -0 backup restore all.mosaik --all
	[[ $output != *retention* ]]
	has_lines 50000
	[ "$(stream info -o bytes)" -lt 500000 ]
	run -0 backup restore all.mosaik orders --into small
	[[ $output =~ now\ deletes\ about\ ([0-9]+) ]]
	starts_at() { [ "$(mosaik-stream info small -o first)" = "$1" ]; }
	eventually starts_at "${BASH_REMATCH[1]}"
}

@test "a followed file is compressed, and a crash of its publisher repeats no line" {
	replica 1 --expect 1
	lines 5000 >log
	background mosaik-produce --replicated --data spool --file log orders
	eventually has_next 5000
	lines 5001 60000 >>log
	kill -KILL "$pid"
	background mosaik-produce --replicated --data spool --file log orders
	eventually has_next 60000
	has_lines 60000
	[ "$(stream info -o bytes)" -lt 1000000 ]
}

@test "batches are compressed before the end of an upgrade from 0.5" {
	tar -xzf "$BATS_TEST_DIRNAME/../stores/gate-2.tar.gz" closed conf key
	tar -xzf "$BATS_TEST_DIRNAME/../stores/compressed-1.tar.gz" unnumbered.mosaik
	use_sample_network stored
	MOSAIK_PEERS=$(free_address)
	export MOSAIK_PEERS
	ready mosaik-bootstrap -b "$MOSAIK_PEERS" --data closed --config conf >/dev/null 2>daemon.err
	eventually all_good 9
	replica 1 --expect 1
	eventually all_good 10
	backup restore unnumbered.mosaik --all
	stream keep all
	[ "$(lines 1001 11000 | growth publish)" -lt 50000 ]
	has_lines 11000
}

@test "the stored sample opens, and its backup is restored" {
	tar -xzf "$BATS_TEST_DIRNAME/../stores/compressed-1.tar.gz"
	use_sample_network stored
	[ "$(head -n 1 d1/*/journal/*/00000000000000000000)" = 'mosaik stream 4' ]
	has_journal 1 3000
	replica 1 -i key1
	has_lines 3000
	stop 1
	setup_network
	replica 2 --expect 1
	backup restore compressed.mosaik --all
	has_lines 3000
}
