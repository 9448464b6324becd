#!/usr/bin/env bats
# Publishing by an application's own numbers. Replica N has the data directory dN.
# tests/run: sanitized
# shellcheck disable=SC2154  # helper.bash sets pid and exit_status
load helper
load gateway

replica() { # N [OPTION...]
	background mosaik-stream serve orders --keep all --lan --keep-vote --data "d$1" "${@:2}" 2>>"$1.err"
	replicas[$1]=$pid
}

stop() { kill "${replicas[$1]}" && status_of "${replicas[$1]}"; }
rows() { printf '{"id":%s}\n' "$@"; }
relay() { mosaik-produce --replicated --as outbox --number-by id -w "$(scaled 60)" orders "$@"; }
stream() { mosaik-stream "$1" orders -w "$(scaled 60)" -W "$(scaled 60)" "${@:2}"; }
backup() { mosaik-backup "$@" -w "$(scaled 60)"; }
read_all() { mosaik-consume --from begin --to end -w "$(scaled 60)" -W "$(scaled 60)" orders; }
has_rows() { cmp <(read_all) <(rows "$@"); }
has_mark() { [ "$(stream mark outbox)" = "$1" ]; }
has_begun() { [ "$(stream mark outbox)" -gt 0 ]; }
has_stored_all() { has_stored "$(stream status -o committed)" "d$1" mosaik-stream recover orders --lan; }
odd_rows() { seq -f '{"id":%.0f}' 1 2 "$1"; }

@test "only records above the mark are stored, with exact numbers" {
	replica 1 --expect 1
	has_mark 0
	run -0 relay < <(rows 3 7)
	[ -z "$output" ]
	run -0 relay < <(rows 3 5 7 9223372036854775806)
	[[ $output == *"skipped 3 records"* ]]
	rows 9223372036854775806 9223372036854775807 | relay
	MOSAIK_AS=outbox mosaik-produce --replicated orders -m '{"id":1}'
	mosaik-produce --replicated --as other --number-by id orders -m '{"id":2}'
	has_rows 3 7 9223372036854775806 9223372036854775807 1 2
	stream trim end
	[ "$(stream mark outbox -j)" = '{"mark":9223372036854775807,"mark_str":"9223372036854775807"}' ]
	stream reset-mark other
	run -1 stream reset-mark other
	[ "$(stream marks -j)" = '{"publisher":"outbox","mark":9223372036854775807,"mark_str":"9223372036854775807"}' ]
	[ "$(stream marks)" = $'outbox\t9223372036854775807' ]
	stream reset-mark outbox 3
	rows 3 7 | relay
	has_rows 7
}

@test "a faulty record stops the input, and the corrected input loses nothing" {
	replica 1 --expect 1
	rows 1 5 3 >unsorted
	run -65 relay <unsorted
	[[ $output == *"record 3: 'id' is 3 after 5"* ]]
	run -65 relay < <(rows 3 && printf '{"id":5,"text":"cu')
	[[ $output == *"record 2 is not one complete JSON object"* ]]
	run -65 relay -m '{"ID":5}'
	[[ $output == *"record 1 has no field 'id'"* ]]
	rows 1 3 5 | relay
	has_rows 1 3 5
}

@test "options that cannot work are refused" {
	for options in '--data d' '--file f' '--collect s' --enqueue '-F raw' '--on-long cut' --as= --number-by=; do
		# shellcheck disable=SC2086
		run -64 relay $options </dev/null
	done
	MOSAIK_AS=outbox run -64 mosaik-produce --replicated --number-by id orders
	run -64 mosaik-produce --as outbox --number-by id orders
	run -64 stream reset-mark outbox 9223372036854775808
}

@test "a publisher stops if the mark has fallen, before or during its run" {
	replica 1 --expect 1
	mkfifo input
	has_mark 0
	background mosaik-produce --replicated --as outbox --number-by id orders <>input 2>relay.err
	rows 1 2 >input
	eventually has_mark 2
	stream reset-mark outbox 1
	rows 3 >input
	status_of "$pid"
	[ "$exit_status" = 75 ]
	grep 'error\[mismatch\].* is only 1' relay.err
	run -75 relay --after-mark 2 -m '{"id":3}'
	has_rows 1 2
}

resumes_exactly() { # ROWS TO ADD
	local mark
	mark=$(stream mark outbox)
	cmp <(read_all) <(odd_rows "$mark")
	odd_rows $((mark + 2 * $1)) | relay
	cmp <(read_all) <(odd_rows $((mark + 2 * $1)))
}

# Creates the database and the scripts of the manual.
type_recipe() {
	sed -En '/^\$ (sqlite3 shop.db|cat >relay|cat >renumber) /,/^END/p' "$BATS_TEST_DIRNAME/../../man/mosaik-stream.1" |
		sed 's/^\$ //; s/\\e$/\\/; s/ events / orders /' | sh -e
}

@test "mosaik-stream(1), Relay an outbox: a restored database fails until its new rows are renumbered" {
	add() { for event; do sqlite3 shop.db "INSERT INTO outbox (event) VALUES ('$event')"; done; }
	type_recipe
	replica 1 --expect 1
	sh ./relay
	cp shop.db saved.db
	add a b
	sh ./relay
	cp saved.db shop.db
	for event in c d e; do    # their ids are below, at and above the mark
		add $event
		run -65 sh ./relay
	done
	sh ./renumber
	sh ./relay
	sqlite3 shop.db 'DELETE FROM outbox'
	sh ./relay
	add f
	sh ./relay
	[ "$(read_all | jq -r .event | xargs)" = 'ordered paid a b c d e f' ]
}

@test "mosaik-stream(1), Relay an outbox: a pruned outbox leaves a new stream empty for the restore" {
	type_recipe
	replica 1 --expect 1
	sh ./relay
	backup save all.mosaik
	sqlite3 shop.db "DELETE FROM outbox; INSERT INTO outbox (key) VALUES ('bob')"
	stop 1
	replica 2 --expect 1
	run -75 sh ./relay
	backup restore all.mosaik --all
	sh ./relay
	cmp <(read_all | jq .id) <(seq 3)
	sqlite3 shop.db "INSERT INTO outbox (id) VALUES (4), (5); DELETE FROM outbox WHERE id <= 4"
	run -75 sh ./relay
	stream reset-mark outbox 4
	sh ./relay
	has_mark 5
}

@test "the mark fits the records after a backup under load, a repair, a recovery and a restore" {
	for n in 1 2 3; do replica $n --expect 3; done
	eventually has_voter_set 3 stream status
	odd_rows 999999 >table
	background mosaik-produce --replicated --as outbox --number-by id --rate 1000 orders <table
	eventually has_begun
	backup save all.mosaik
	kill -KILL "$pid"
	eventually has_stored_all 3
	kill -KILL "${replicas[2]}" "${replicas[3]}"
	rm -f d2/*/journal/*/0*
	replica 2
	odd_rows $(($(stream mark outbox) + 20000)) | relay
	resumes_exactly 10
	lost=$(stream mark outbox)
	kill -KILL "${replicas[1]}" "${replicas[2]}"
	mosaik-stream recover orders --lan --data d3 --from-survivors
	replica 3
	run -75 relay --after-mark "$lost" </dev/null
	resumes_exactly 10
	stop 3
	replica 4 --expect 1
	backup restore all.mosaik --all
	has_begun
	resumes_exactly 10
}

@test "the gateway shares the mark" {
	replica 1 --expect 1
	rows 2 | relay
	gateway g
	append() { post "$1" stream/orders/append "$(rows "${@:4}" | jq -Rn "{as: \"outbox\", number_by: \"id\", records: [inputs]} + $2")" "$3"; }
	append 200 {} '{"offset":1,"added":2,"next":3,"skipped":1,"mark":8,"mark_str":"8"}' 2 4 8
	append 200 {} '{"added":0,"next":3,"skipped":2,"mark":8,"mark_str":"8"}' 4 8
	append 400 {} '*"number"*record 3*' 9 11 10
	append 409 '{after_mark: 9}' '*"mismatch"*"mark":8*' 10
	for wrong in '{as: null}' '{as: ""}' '{number_by: null}' '{number_by: ""}' '{publisher: "p", number: 0, after: 0}'; do
		append 400 "$wrong" '*"usage"*' 10
	done
	for wrong in '""' '"-1"' '"8.5"' '"9223372036854775808"'; do
		append 400 "{after_mark: $wrong}" '*"usage"*' 10
	done
	append 409 '{after_mark: "9"}' '*"mismatch"*"mark_str":"8"*' 10
	append 200 '{after_mark: 8}' '*' 9223372036854775807
	append 200 '{after_mark: "9223372036854775807"}' '*"skipped":1,*' 10
	post 200 stream/orders/mark '{"as":"outbox"}' '{"mark":9223372036854775807,"mark_str":"9223372036854775807"}'
	has_rows 2 4 8 9223372036854775807
}

@test "a host with only the permission write can relay, but not reset a mark" {
	unset MOSAIK_NETWORK
	mosaik-key network >net
	export MOSAIK_NETWORK_FILE=$PWD/net
	mosaik-access init ca --enforce
	for verb in serve write read; do mosaik-access issue ca $verb --allow $verb:stream/orders >$verb.host; done
	MOSAIK_HOST_FILE=serve.host replica 1 --expect 1
	export MOSAIK_HOST_FILE=write.host
	relay -m '{"id":4}'
	has_mark 4
	run -77 stream reset-mark outbox
	gateway g
	post 200 stream/orders/mark '{"as":"outbox"}' '{"mark":4,"mark_str":"4"}'
	MOSAIK_HOST_FILE=read.host has_mark 4
	MOSAIK_HOST_FILE=read.host run -77 relay -m '{"id":5}'
	MOSAIK_HOST_FILE=serve.host stream reset-mark outbox
}

has_sample() {
	[ "$(stream marks | sort | xargs)" = 'early 7 late 9223372036854775807 set 5' ]
	has_rows 9223372036854775807
}

@test "the stored sample opens" {
	tar -xzf "$BATS_TEST_DIRNAME/../stores/marks-1.tar.gz"
	use_sample_network stored
	replica 1 -i key1
	has_sample
}

all_good() { [ "$(mosaik-catalog groups -o health | grep -c good)" = "$1" ]; }

@test "a backup with marks needs no end-upgrade on the data of 0.5" {
	tar -xzf "$BATS_TEST_DIRNAME/../stores/gate-2.tar.gz" closed conf key
	tar -xzf "$BATS_TEST_DIRNAME/../stores/marks-1.tar.gz" marks.mosaik
	use_sample_network stored
	MOSAIK_PEERS=$(free_address)
	export MOSAIK_PEERS
	ready mosaik-bootstrap -b "$MOSAIK_PEERS" --data closed --config conf >/dev/null 2>daemon.err
	eventually all_good 9
	replica 1 --expect 1
	eventually all_good 10
	backup restore marks.mosaik --all
	has_sample
}
