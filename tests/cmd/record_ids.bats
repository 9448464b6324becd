#!/usr/bin/env bats
# Publishing once by the ids of records. Replica N has the data directory dN.
# tests/run: sanitized
# shellcheck disable=SC2154  # helper.bash sets pid
load helper
load gateway

replica() { # N [OPTION...]
	background mosaik-stream serve orders --keep all --lan --keep-vote --data "d$1" "${@:2}" 2>>"$1.err"
}

rows() { printf '{"id":%s}\n' "$@"; }
publish() { mosaik-produce --replicated --id-by id -w "$(scaled 60)" orders "$@"; }
stream() { mosaik-stream "$1" orders -w "$(scaled 60)" -W "$(scaled 60)" "${@:2}"; }
read_all() { mosaik-consume --from begin --to end -w "$(scaled 60)" -W "$(scaled 60)" orders; }
has_rows() { cmp <(read_all) <(rows "$@"); }
keyed() { get "$1" "$2" -H "Idempotency-Key: $3" --data-binary "$4"; } # STATUS ROUTE KEY BODY

@test "a record whose id the stream has is skipped, also after a restart" {
	replica 1 --expect 1
	run -0 publish < <(rows 7 '"b"' 3)
	[ -z "$output" ]
	run -0 publish < <(rows 1 '"7"' 2 2 '"b"')
	[[ $output == *"skipped 3 records"* ]]
	kill "$pid"
	status_of "$pid"
	replica 1
	run -0 publish < <(rows 3 2 1)
	[[ $output == *"skipped 3 records"* ]]
	mosaik-produce --replicated orders -m '{"id":1}'
	has_rows 7 '"b"' 3 1 2 1
	[ "$(stream info -o dedup)" = 10m ]
}

@test "many batches with scattered duplicates keep their order" {
	replica 1 --expect 1
	awk 'BEGIN { for (i = 1; i <= 60000; i++) printf "{\"id\":%d}\n", i % 7 ? i : int(i * 0.9) }' >input
	awk 'NR % 1000 == 0' input | publish
	run -0 publish <input
	awk 'NR % 1000 == 0' input | cat - input | awk '!seen[$0]++' >expected
	read_all | cmp - expected
	[[ $output == *"skipped $((60060 - $(wc -l <expected))) records"* ]]
}

@test "a record without an id stops the input, and options that cannot work are refused" {
	replica 1 --expect 1
	run -65 publish < <(rows 1 null 2)
	[[ $output == *"error[record-id]"*"record 2: 'id' must be"* ]]
	run -65 publish < <(printf '{"id":2,"text":"cu')
	rows 1 2 | publish
	has_rows 1 2
	for wrong in '-F raw' '--data spool' '--as a --number-by id' '--on-long cut' --id-by=; do
		# shellcheck disable=SC2086  # several words
		run -64 publish $wrong </dev/null
	done
}

stores_again() { publish -m '{"id":1}' && has_rows 1 1; }

@test "an id is forgotten after --dedup" {
	replica 1 --expect 1
	publish -m '{"id":1}'
	run -64 stream edit --dedup 500ms
	[[ $output == *"from 1s to 3650d"* ]]
	stream edit --dedup 1s
	eventually stores_again
}

@test "the gateway takes an id, a field or a key" {
	replica 1 --expect 1
	rows 1 | publish
	gateway g
	post 200 stream/orders/append '{"data":"x","id":1}' '{"added":0,"next":1,"skipped":1}'
	post 200 stream/orders/append "$(rows 2 1 2 3 | jq -Rn '{id_by: "id", records: [inputs]}')" \
		'{"offset":1,"added":2,"next":3,"skipped":2}'
	post 200 stream/orders/append '{"records":["a","b"],"id":"p"}' '{"offset":3,"added":2,"next":5,"skipped":0}'
	post 200 stream/orders/append '{"records":["a","b"],"id":"p"}' '{"added":0,"next":5,"skipped":2}'
	post 400 stream/orders/append '{"records":["{\"id\":9}","{}"],"id_by":"id"}' '*"record-id"*record 2*'
	for wrong in '"id":""' '"id":true' '"id_by":""' '"id":1,"id_by":"id"' '"id":1,"as":"a","number_by":"id"'; do
		post 400 stream/orders/append "{\"data\":\"x\",$wrong}" '*"usage"*'
	done
	for _ in 1 2; do
		keyed 200 stream/orders/append.raw k one
		keyed 200 stream/orders/append.raw k two
		keyed 200 stream/orders/append.raw other one
		keyed 200 stream/orders/append k '{"data":"three"}'
		keyed 200 stream/orders/append.lines k $'four\nfive'
	done
	[ "$reply" = '{"added":0,"next":11,"skipped":2}' ]
	post 200 stream/orders/append '{"records":["c","d"],"id":1}' '{"offset":11,"added":2,"next":13,"skipped":0}'
	[ "$(read_all | tail -n +4 | xargs)" = 'a b one two one three four five c d' ]
}

@test "each part of a large body is stored once" {
	replica 1 --expect 1
	stream info >/dev/null
	gateway g
	yes "$(printf %0999d 0)" | head -n 2500 >body
	keyed 200 stream/orders/append.lines k @body
	[ "$reply" = '{"offset":0,"added":2500,"next":2500,"skipped":0}' ]
	keyed 200 stream/orders/append.lines k @body
	[ "$reply" = '{"added":0,"next":2500,"skipped":2500}' ]
}

refuses_another_body() {
	keyed 200 pqueue/jobs/add.raw k one
	[ "$reply" = '{"added":false,"key":"k"}' ]
	keyed 409 pqueue/jobs/add.raw k two
	[ "$(jq -r '.error + " " + .applied' <<<"$reply")" = 'exists no' ]
}

@test "the key of add and add.raw names the job, and one body" {
	background mosaik-pqueue serve jobs --lan --expect 1 --data q 2>q.err
	mosaik-pqueue len jobs -w "$(scaled 60)"
	gateway g
	keyed 200 pqueue/jobs/add.raw k one
	[ "$reply" = '{"added":true,"key":"k"}' ]
	refuses_another_body
	[ "$(mosaik-pqueue ls jobs -o key,value)" = $'k\tone' ]
	mosaik-pqueue edit jobs --keep-done 1h -w "$(scaled 60)"
	post 200 pqueue/jobs/claim '{"ttl":"1h"}'
	post 200 pqueue/jobs/ack "$(lease_of "$reply")"
	refuses_another_body
	for added in true false; do
		keyed 200 pqueue/jobs/add j '{"value":"three","delay":"1h"}'
		[ "$reply" = "{\"added\":$added,\"key\":\"j\"}" ]
	done
	keyed 409 pqueue/jobs/add j '{"value":"four"}'
}

@test "the stored sample has its ids, and its backup does not" {
	tar -xzf "$BATS_TEST_DIRNAME/../stores/ids-1.tar.gz"
	use_sample_network stored
	replica 1 -i key1
	rows '"early"' '"late"' '"new"' | publish
	has_rows '"late"' '"new"'
	[ "$(stream info -o dedup)" = 3650d ]
	kill "$pid"
	status_of "$pid"
	replica 2 --expect 1
	mosaik-backup restore ids.mosaik --all -w "$(scaled 60)"
	rows '"late"' | publish
	has_rows '"late"' '"late"'
}
