#!/usr/bin/env bats
# A replicated stream as a work queue: --keep unfinished and create-group.
# tests/run: sanitized
# shellcheck disable=SC2154  # bats sets $stderr
load helper
load gateway
load pool

has_info() { [ "$(mosaik stream info "${3:-orders}" -o "$1" | xargs)" = "$2" ]; }
has_group() { [ "$(mosaik stream groups orders "$1" -o "$2" | xargs)" = "$3" ]; }
publish() { seq "$@" | mosaik produce --replicated orders; }
take() { mosaik consume --as "$1" -c "$2" "${@:3}" orders | xargs; }

@test "a record stays until every group has finished it, and a failed one until it is dismissed" {
	start h1
	mosaik stream create orders -q --keep unfinished --keep 1G
	has_info keep 'unfinished 1G'
	publish 10
	run -65 --separate-stderr mosaik consume --as biling orders
	[[ $stderr == *"error[no-group]"*"'mosaik stream create-group orders biling'"* ]]
	run -65 --separate-stderr mosaik stream create-group orders billing --from end
	[[ $stderr == *"'mosaik stream trim orders 10'"* ]]
	has_info first,groups '0 0'
	mosaik stream create-group orders billing --attempts 1
	mosaik stream create-group orders audit --prefix 1
	[ "$(take audit 2)" = '1 10' ]
	eventually has_group audit offset 10
	has_info first 0
	ready_before mosaik consume --as billing --arg orders -- test 4 != 2>billing.err
	eventually has_group billing offset,failed '10 1'
	eventually has_info first 3
	mosaik stream dismiss orders billing --all
	eventually has_info first,records '10 0'
	run -65 mosaik stream rewind orders audit 2
	[[ $output == *"error[missed]"*"before offset 10 were deleted"* ]]
}

@test "a group without members passes the records that its filter excludes, also after a restart" {
	start h1
	mosaik stream create orders -q --keep unfinished
	mosaik stream create-group orders nine --prefix 9
	publish 20
	eventually has_group nine offset,backlog,lost '8 1 0'
	eventually has_info first 8
	stop h1
	start h1
	publish 90
	eventually has_group nine offset,backlog '8 3'
	gateway g
	post 200 stream/orders/claim '{"as":"nine"}' '*"data":"9"*'
	[[ $reply != *again* ]]
	post 200 stream/orders/ack "$(lease_of "$reply")"
	[ "$(mosaik consume --as nine -c 2 orders -- sh -c 'echo "$(cat) ${MOSAIK_AGAIN:-0}"' | xargs)" = '9 0 90 0' ]
	eventually has_info records 0
}

@test "at the quota publishers wait, and no record is deleted" {
	start h1
	mosaik stream create orders -q --keep unfinished --quota 64K
	mosaik stream create-group orders billing
	head -c 150000 /dev/urandom | base64 -w 1000 >records
	head -c 75000 /dev/urandom | base64 -w 0 >large && echo >>large
	mosaik produce --replicated orders <large # one record, because the quota could stop a second batch
	background mosaik produce --replicated orders <records 2>producer.err
	eventually grep -q 'quota is reached' producer.err
	has_info first,state '0 full'
	eventually eval "mosaik status | grep \"stream 'orders' .* of its quota.*'mosaik stream edit orders --quota \""
	gateway g
	post 503 stream/orders/append '{"data":"x"}' '*"error":"full"*quota*'
	mosaik consume --as billing -c 201 orders | cmp - <(cat large records)
	eventually has_info records,state '0 open'
}

@test "failed shows the host, time, error and content, and a delayed record keeps its error" {
	metrics=$(free_address)
	start h1 --metrics "$metrics"
	mosaik stream create orders -q
	mosaik stream create-group orders once --attempts 1
	mosaik stream create-group orders later --backoff 1h
	printf 'a\tb\n' | mosaik produce --replicated orders
	for group in once later; do
		background mosaik consume --name worker7 --as $group --persistent-json orders -- \
			jq --unbuffered -c '{id, ok: false, error: "no disk"}' 2>>workers.err
	done
	cause() { mosaik stream failed orders "$@" -j | jq -e '.host == "worker7" and .last_error == "no disk" and now - .failed_at / 1000 < 600'; }
	lists() { [ -n "$(mosaik stream failed orders "$@")" ]; }
	eventually lists once
	eventually lists later --delayed
	cause once
	cause later --delayed
	[ "$(mosaik stream failed orders --content | cut -f 1,2,5)" = $'once\t0\ta\\tb' ]
	mosaik status -j | jq -e '.backlogs[] | select(.group == "later") | .delayed == 1 and .ready == 0'
	curl -sS --noproxy '*' "$metrics/metrics" | grep '^mosaik_backlog_delayed_records{.*"later".* 1$'
}

@test "--keep-stderr makes the end of stderr the error of a record, and passes all of it on" {
	start h1
	mosaik stream create orders -q
	publish 1
	for group in kept secret; do
		mosaik stream create-group orders $group --attempts 1
		[ $group = kept ] && options=(--keep-stderr) || options=()
		background mosaik consume -q --as $group "${options[@]}" orders -- sh -c 'seq 100000 >&2; exit 4' 2>$group.errors
		eventually has_group $group failed 1
		eventually grep -qx 100000 $group.errors
	done
	cmp <(grep -x '[0-9]*' kept.errors) <(seq 100000)
	mosaik stream failed orders kept -j | jq -e '.status == 4 and (.last_error | contains("99999\n100000"))'
	mosaik stream failed orders secret -j | jq -e '.last_error == null'
}

@test "--keep-stderr gives each failed record its own error, also after a batch" {
	start h1
	mosaik stream create orders -q --attempts 1 --backoff 1ms
	seq 0 7 | mosaik produce --replicated orders
	for group in single batched; do
		[ $group = batched ] && options=(--batch 4) || options=()
		mosaik stream create-group orders $group
		background mosaik consume -q --as $group --keep-stderr "${options[@]}" orders -- \
			sh -c '! grep "[0246]" >&2' 2>$group.errors
	done
	for group in single batched; do
		eventually has_group $group failed 4
		[ "$(mosaik stream failed orders $group -j | jq -r .last_error | xargs)" = '0 2 4 6' ]
	done
}

@test "a signal stops a consumer and a watch whose command has filled an unread stderr" {
	start h1
	mosaik stream create orders -q
	publish 1
	mosaik map create m -q
	mosaik map put m k v
	is_full() { python3 -c 'import select, sys; sys.exit(bool(select.select([], [3], [], 0)[1]))' 3<>"$1"; }
	readers=()
	for reader in 'consume --as a orders' 'consume --as b --keep-stderr orders' 'map watch m --initial'; do
		pipe=errors${#readers[@]}
		mkfifo "$pipe"
		# shellcheck disable=SC2086  # it is a list of words
		background mosaik $reader -- sh -c 'head -c 1000000 /dev/zero >&2' 2<>"$pipe"
		readers+=("$pid")
		eventually is_full "$pipe"
	done
	kill "${readers[@]}"
	for reader in "${readers[@]}"; do
		status_of "$reader"
		[ "$exit_status" = 143 ]
	done
}

@test "an edit deletes finished records only with --force, and the last group leaves the rest" {
	start h1
	mosaik stream create orders -q
	publish 10
	mosaik stream create-group orders fast --from 8
	mosaik stream create-group orders slow --from 3
	run -65 --separate-stderr mosaik stream edit orders --keep unfinished
	[[ $stderr == *"the 3 records"*"--force"* ]]
	gateway open --allow-create
	post 409 stream/orders/edit '{"keep":"unfinished"}' '*"not-empty"*'
	has_info first,keep '0 all'
	mosaik stream keep orders unfinished 7d 1G --force
	eventually has_info first,keep '3 unfinished 7d 1G'
	run -65 mosaik stream edit orders --keep 30d --keep 2G
	mosaik stream edit orders --keep unfinished --force
	mosaik stream delete-group orders slow
	has_info first 8
	mosaik stream delete-group orders fast
	has_info first,records '8 2'
	run -64 mosaik stream edit orders --keep unfinished --keep all
	run -64 mosaik produce --data spool --keep unfinished other </dev/null
}

@test "create-group can be repeated, and refuses a group that differs" {
	start h1
	mosaik stream create orders -q
	local options=(--where kind=sale --order-by user --attempts 20 --backoff 10s..1h)
	mosaik stream create-group orders billing "${options[@]}"
	echo '{"kind":"sale","user":1}' | mosaik produce --replicated orders
	mosaik stream create-group orders billing "${options[@]}" --from end
	has_group billing offset,order,field,attempts '0 key user 20'
	run -65 mosaik stream create-group orders billing --where kind=sale --if-absent
	run -65 mosaik stream create-group orders billing --order-by user --if-absent
	run -65 --separate-stderr mosaik stream create-group orders billing "${options[@]}" --attempts 3
	[[ $stderr == *"'mosaik stream edit orders --as billing'"* ]]
	mosaik stream create-group orders billing "${options[@]}" --attempts 3 --if-absent
	run -65 mosaik stream create-group orders late --from 2
	run -64 mosaik stream create-group orders both --ordered --order-by user
	run -64 mosaik consume --as billing --where kind=sale orders -- cat
	run -0 mosaik consume --as billing --where kind=sale --order-by user -c 1 orders -- cat
	[ "$output" = '{"kind":"sale","user":1}' ]
}

@test "a backup keeps the retention, and the records of its slowest group" {
	start h1
	gateway open --allow-create
	post 200 stream/orders/create '{"keep":"unfinished","keep_bytes":1048576}'
	has_info keep 'unfinished 1M'
	publish 10
	mosaik stream create-group orders slow
	mosaik stream create-group orders fast --from end
	[ "$(take slow 4)" = '1 2 3 4' ]
	eventually has_info first 4
	mosaik backup save saved orders
	[ "$(mosaik backup list saved -o keep)" = 'unfinished 1M' ]
	mosaik backup restore saved orders --into copy --create
	has_info first,next,groups,keep '4 10 2 unfinished 1M' copy
	[ "$(mosaik consume --as slow -c 6 copy | xargs)" = '5 6 7 8 9 10' ]
	eventually has_info records 0 copy
}

@test "a served stream starts with the retention of its replicas" {
	local host
	for host in a b c; do background mosaik stream serve orders --data "$host" --expect 3 --keep unfinished --lan; done
	eventually has_info keep,state 'unfinished open'
}

@test "a collector names the command that creates its group" {
	start h1
	mosaik stream create orders -q --keep unfinished
	publish 3
	background mosaik produce --collect orders --data copy --keep 1M copy 2>collect.err
	eventually grep -q create-group collect.err
	mosaik stream create-group orders "$(grep -oE '[0-9a-f]{64}' collect.err | head -n 1)"
	eventually has_info first 3
}

@test "the stored retention opens from a log and the registry" {
	tar -xzf "$BATS_TEST_DIRNAME/../stores/unfinished-1.tar.gz" --no-same-owner
	use_sample_network stored
	start h1
	eventually has_info first,next,keep '2 5 unfinished 1M'
	[ "$(take billing 3)" = '3 4 5' ]
	eventually has_info records 0
}

# UNFINISHED_MIB sets that size, for a large run.
@test "the disk space stays under a fixed size while ten times as much passes through" {
	[ -z "$SANITIZED" ] || skip 'it measures only the disk'
	local limit=${UNFINISHED_MIB:-64} group round used
	start h1
	mosaik stream create orders -q --keep unfinished
	for group in billing audit; do mosaik stream create-group orders "$group"; done
	for group in billing audit; do ready mosaik consume --as "$group" orders >/dev/null; done
	head -c $((limit * 1024 * 1024 * 3 / 32)) /dev/urandom | base64 -w 8191 >eighth
	for round in {1..80}; do
		mosaik produce --replicated orders <eighth
		used=$(du -sm --exclude=reserve h1 | cut -f 1)
		echo "round $round: $used MiB"
		((used <= limit))
		eventually has_info records 0
	done
}
