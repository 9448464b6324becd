#!/usr/bin/env bats
# Leases on the records of a consumer group, through mosaik-gateway.
# tests/run: sanitized
# shellcheck disable=SC2154,SC2034  # gateway.bash sets reply, and reads socket
load helper
load collections
load gateway

start() {
	daemon "stream s ${1:---keep 1G}"
	gateway other
	gateway g
}

# claim [MEMBERS]: sets $seqs, and $leases to a member for all records.
claim() {
	post 200 stream/s/claim "{\"as\":\"g\",\"ttl\":3600,\"wait\":$(scaled 30)${1:+,$1}}"
	seqs=$(jq -sr 'map(.seq) | join(" ")' <<<"$reply")
	leases=\"leases\":$(jq -sc 'map(.lease)' <<<"$reply")
}

is_empty() { post 404 stream/s/claim '{"as":"g"}' '*"not-found"*'; }
group_has() { [ "$(mosaik-stream groups s g -o "$1")" = "$2" ]; } # COLUMN VALUE

@test "any gateway renews, releases, fails or acknowledges a lease, and only fail counts an attempt" {
	start '--keep 1G --attempts 2'
	post 200 stream/s/append.lines $'a\nb'
	claim
	[[ $reply == *'"seq":0,"data":"a","try":1,'* ]]
	socket=other
	post 200 stream/s/renew "$(lease_of "$reply")" '{"lease":*,"valid_ms":3420000}'
	post 200 stream/s/release "{$leases}"
	post 410 stream/s/ack "{$leases}" '*"lost"*"applied":"no"*'
	claim
	[[ $reply == *'"seq":0,"data":"a","try":1,'* ]]
	post 200 stream/s/fail "{$leases,\"delay\":0}"
	claim
	[[ $reply == *'"seq":0,"data":"a","try":2,"again":true,'* ]]
	post 200 stream/s/fail "{$leases,\"status\":7,\"error\":\"no disk\"}"
	[ "$(mosaik-stream failed s -j | jq -c '[.status, .last_error]')" = '[7,"no disk"]' ]
	claim
	post 200 stream/s/ack "{$leases}"
	is_empty
	group_has backlog 0
}

@test "a batch is halved until its bad record fails alone, and lost leases are named" {
	start
	seq 0 7 | mosaik-produce --replicated s
	for _ in {1..20}; do
		claim '"count":8'
		if [[ $seqs == *5* ]]; then post 200 stream/s/fail "{$leases,\"reject\":true}"; else post 200 stream/s/ack "{$leases}"; fi
		! group_has backlog 0 || break
	done
	[ "$(mosaik-stream failed s -o offset)" = 5 ]
	seq 2 | mosaik-produce --replicated s
	claim '"count":8'
	post 200 stream/s/release "$(lease_of "$reply")"
	post 410 stream/s/ack "{$leases}" '*"found":?{"index":0}?}'
	group_has backlog 1
}

@test "a claim that gets nothing says why, and an operator ends an extended lease" {
	has_reason() { post 404 stream/s/claim '{"as":"g"}' "*\"reason\":\"$1\"*"; }
	start '--keep 1G --attempts 2 --backoff 1h'
	post 200 stream/s/append.lines a
	post 200 stream/s/claim "{\"as\":\"g\",\"ttl\":600,\"wait\":$(scaled 30)}"
	post 200 stream/s/renew "$(lease_of "$reply" | jq -c '.ttl = 3600')" '*"valid_ms":3420000}'
	extended=$(lease_of "$reply")
	post 200 stream/s/renew "$extended" '*"valid_ms":3420000}'
	has_reason running
	run -64 mosaik-stream retry s g --assume-dead
	mosaik-stream retry s g --assume-dead 0
	post 410 stream/s/ack "$extended"
	claim
	post 200 stream/s/release "{$leases,\"delay\":3600}"
	has_reason delayed
	mosaik-stream retry s g --now
	claim
	[ "$(jq .try <<<"$reply")" = 1 ]
	post 200 stream/s/fail "{$leases}"
	has_reason backoff
	mosaik-stream pause s g
	has_reason on-hold
	mosaik-stream resume s g
	mosaik-stream retry s g --now
	claim
	post 200 stream/s/fail "{$leases}"
	has_reason failed
	mosaik-stream dismiss s g --all
	has_reason empty
}

@test "order by key holds between a lease and a command, and an expired lease counts an attempt" {
	start
	printf '{"user":"%s"}\n' ann ann bob | mosaik-produce --replicated s
	claim '"order_by":"user"'
	[ "$seqs" = 0 ]
	[ "$(mosaik-consume s --as g --order-by user -c 1 -- cat)" = '{"user":"bob"}' ]
	is_empty
	post 409 stream/s/claim '{"as":"g","order_by":"name"}' '*"mismatch"*'
	post 200 stream/s/ack "{$leases}"
	post 200 stream/s/claim "{\"as\":\"g\",\"ttl\":1,\"wait\":$(scaled 30)}" '*"seq":1,*"try":1,*'
	expired=$(lease_of "$reply")
	claim
	[[ $reply == *'"seq":1,'*'"try":2,'* ]]
	post 410 stream/s/renew "$expired"
}

@test "a claim waits for a record, and one whose caller has left costs no attempt" {
	start
	post_later stream/s/claim '{"as":"g","wait":600,"ttl":3600,"from":"end","prefix":"a"}' >left
	eventually group_has members 1
	kill -KILL "$pid"
	post 200 stream/s/append.lines $'b\na'
	claim
	[[ $reply == *'"seq":1,"data":"a","try":1,'* ]]
}

# shellcheck disable=SC2154
@test "a waiting claim gets no record while its gateway is frozen" {
	start
	post_later stream/s/claim '{"as":"g","wait":600,"ttl":3600}' >frozen
	eventually group_has members 1
	kill -STOP "$pid_g"
	socket=other
	post 200 stream/s/append.raw a
	claim
	[[ $reply == *'"seq":0,"data":"a","try":1,'* ]]
}

# shellcheck disable=SC2154
@test "a lease survives the death of its gateway and a restart of the stream, but no rewind" {
	start
	post 200 stream/s/append.lines $'a\nb'
	claim '"count":2'
	first=$(lease_of "$reply")
	kill -KILL "$pid_g" "$pid_daemon"
	daemon 'stream s --keep 1G'
	gateway later
	is_empty
	post 200 stream/s/ack "$first"
	mosaik-stream rewind s g begin
	post 410 stream/s/renew "{$leases}" '*"found":?{"index":0},{"index":1}?}'
	claim
	[ "$seqs" = 0 ]
}

@test "a work queue lets no claim create a group, and a hold stops claims" {
	start '--keep unfinished'
	post 200 stream/s/append.raw a
	post 404 stream/s/claim '{"as":"g"}' '*"no-group"*create-group*'
	mosaik-stream create-group s g
	mosaik-stream pause s g
	is_empty
	mosaik-stream resume s g
	claim
	for body in '{}' '{"lease":"x"}' '{"leases":[1]}' "{$leases,\"lease\":\"x\"}"; do post 400 stream/s/ack "$body"; done
	post 200 stream/s/ack "{$leases}"
	post 200 stream/s/info '' '{"first":1,"next":1,*'
}

@test "a claim that commits after its timeout is taken back, and costs no attempt" {
	local n peers=() addresses=()
	for n in 0 1 2; do
		addresses+=("$(free_address)")
		ready mosaik-bootstrap -q -b "${addresses[n]}" --data "d$n" --name "d$n" --serve 'stream s --keep 1G --expect 3' >/dev/null
		peers+=("$pid")
	done
	mosaik-stream create-group s g -w "$(scaled 60)"
	mosaik-produce --replicated s -m a
	gateway patient
	leader=$(mosaik-stream members s -j | jq -r 'select(.role == "leader") | .host[1:]')
	gateway g -W 1 --no-local -p "${addresses[leader]}"
	eventually post 404 stream/s/claim '{"as":"empty","from":"end"}'
	unset 'peers[leader]'
	kill -STOP "${peers[@]}"
	run post 200 stream/s/claim '{"as":"g","ttl":3600,"wait":0.1}'
	get 200 ../metrics
	kill -CONT "${peers[@]}"
	[ "$status" = 1 ]
	grep -x 'mosaik_gateway_open_requests 1' <<<"$reply" # it counts until it is taken back
	socket=patient claim
	[[ $reply == *'"seq":0,"data":"a","try":1,'* ]]
}

@test "the stored sample keeps its lease, and its lost member" {
	use_sample_network claimed
	tar -xzf "$BATS_TEST_DIRNAME/../stores/claimed-1.tar.gz" --no-same-owner
	ready mosaik-stream serve s --keep all --expect 1 --lan --data d
	gateway g
	post 200 stream/s/claim "{\"as\":\"http\",\"count\":2,\"wait\":$(scaled 30)}"
	[ "$(jq .seq <<<"$reply")" = 1 ]
	post 200 stream/s/renew "$(lease_of "$(<lease)")"
	post 200 stream/s/pause '{"as":"cli"}' '{"running":1}'
	mosaik-stream pause s cli --assume-dead -w "$(scaled 30)"
}

leased_sample() { # DIRECTORY
	use_sample_network leased
	tar -xzf "$BATS_TEST_DIRNAME/../stores/leased-1.tar.gz" --no-same-owner
	ready mosaik-stream serve s --keep all --expect 1 --lan --data "$1"
	gateway g
	leases=\"leases\":$(jq -sc 'map(.lease)' leases)
}

# The stream has every record and both groups of the sample, and a claim gets these offsets with their first try.
has_leased_sample() { # OFFSETS
	post 200 stream/s/claim "{\"as\":\"http\",\"count\":9,\"ttl\":3600,\"wait\":$(scaled 30)}"
	[ "$(jq -r 'select(.try == 1).seq' <<<"$reply" | xargs)" = "$1" ]
	[ "$(mosaik-consume --from begin --to end s | jq -r .k | xargs)" = 'a a b c d' ]
	[ "$(mosaik-stream groups s -o group,offset,failed,lost,order | sort | xargs)" = 'failing 1 1 0 none http 1 0 0 key' ]
}

@test "the replica of version 0.8 keeps its leases; dismiss alone keeps its failed record" {
	leased_sample d
	has_leased_sample '3 4'
	post 200 stream/s/ack "{$leases}"
	post 200 stream/s/dismiss '{"as":"failing"}' '{"count":0,"lost":0}'
	[ "$(mosaik-stream failed s -o offset)" = 0 ]
}

@test "the backup of version 0.8 is restored without its leases" {
	leased_sample empty
	mosaik-stream info s -w "$(scaled 30)"
	mosaik-backup restore leased.mosaik s
	has_leased_sample '1 2 3 4'
	post 410 stream/s/ack "{$leases}"
}

@test "a lease survives recover" {
	leased_sample d
	has_leased_sample '3 4'
	kill "$pid_g" "${children[0]}"
	status_of "${children[0]}"
	mosaik-stream recover s --lan --data d --from-survivors
	ready mosaik-stream serve s --keep all --expect 1 --lan --data d
	gateway later
	post 200 stream/s/ack "{$leases}"
}

@test "a stored group and a stored queue know the failures of their batches, and the host of a lost member" {
	use_sample_network shared
	tar -xzf "$BATS_TEST_DIRNAME/../stores/shared-1.tar.gz" --no-same-owner
	ready mosaik-stream serve s --keep all --attempts 2 --expect 1 --lan --data stream
	ready mosaik-pqueue serve s --attempts 2 --expect 1 --lan --data queue
	gateway g
	for store in 'stream/s {"as":"http"}' 'pqueue/s {}'; do
		for try in 2 3; do
			post 200 "${store% *}/claim" "$(jq -c ".wait = $(scaled 30)" <<<"${store#* }")" "*\"try\":$try,*"
			post 200 "${store% *}/fail" "$(lease_of "$reply" | jq -c '.delay = 0')"
		done
	done
	[ "$(mosaik-stream failed s http -o offset) $(mosaik-pqueue ls s --failed -o key)" = '0 a' ]
	run -124 mosaik-stream pause s cli -w 1 -W "$(scaled 60)"
	[[ $output == *web7* ]]
}

@test "a stored log with patches of a group gives its failed records, their errors and its offset" {
	use_sample_network patched
	tar -xzf "$BATS_TEST_DIRNAME/../stores/patched-1.tar.gz" --no-same-owner
	ready mosaik-stream serve s --keep all --attempts 1 --expect 1 --lan --data stream
	gateway g
	claim
	[ "$seqs" = 22 ]
	[ "$(mosaik-stream failed s g -o offset | xargs)" = "$(echo {0..19} 21)" ]
	[ "$(mosaik-stream failed s g -j | jq -sc 'last | [.status, .last_error]')" = '[7,"no disk"]' ]
}
