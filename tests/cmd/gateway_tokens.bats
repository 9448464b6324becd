#!/usr/bin/env bats
# The tokens of mosaik-gateway: names, reloads, limits, the permission add, and signed webhooks.
# tests/run: sanitized
load helper
load collections
load gateway

ONE=abcdefgh000000000000000000000001 TWO=abcdefgh000000000000000000000002 THREE=abcdefgh000000000000000000000003

tokens() { (umask 077 && printf '%s\n' "$@" >tokens); } # LINE...
as() { get "$2" "$3" -H "Authorization: Bearer $1" --data-binary "${4:-}" "${@:5}"; } # TOKEN STATUS ROUTE [BODY [OPTION...]]
as_later() { background curl -sN --unix-socket "$socket" -H "Authorization: Bearer $1" -d "$3" "localhost/v1/$2"; }
shows() { get 200 ../metrics -H "Authorization: Bearer $1" && grep -qx "mosaik_gateway_$2" <<<"$reply"; } # TOKEN METRIC
has_reloaded() { [ "$(grep -c 'reloaded\|previous tokens' g.err)" = "$1" ]; } # COUNT
signature() { openssl dgst -sha256 -hmac "$1" -r "$2" | cut -d ' ' -f 1; } # SECRET FILE
records() { mosaik-consume "$1" --from begin --to end; }

# reload LINE...: replaces the tokens of the gateway g, and waits until it has read them.
reload() {
	tokens "$@"
	kill -HUP "$pid_g"
	eventually has_reloaded $((++reloads))
}

# signed SECRET STATUS ROUTE FILE [OPTION...]
signed() { get "$2" "$3" --data-binary "@$4" -H "X-Hub-Signature-256: sha256=$(signature "$1" "$4")" "${@:5}"; }

@test "a line that looks like a comment grants nothing" {
	for line in "//$ONE all" "--$ONE all" "$ONE # read:map/conf" "$ONE name=ops"; do
		tokens '# the tokens' "$line"
		run -78 mosaik-gateway --check --token-file tokens
		[[ $output == *'line 2, word '* && $output != *0000* ]]
	done
	tokens '# the token' "$ONE "
	run -0 mosaik-gateway --check --token-file tokens
	[ -z "$output" ]
}

@test "the log has the token's name, the address and the keys, but no token or value" {
	daemon 'map m'
	tokens "$ONE name=deploy all" "$TWO read:map/m"
	ready mosaik-gateway --listen 127.0.0.1:0 --token-file tokens --log-requests -W "$(scaled 30)" >url 2>g.err
	send() { curl -s -o /dev/null -H "Authorization: Bearer $1" -d "$3" "$(<url)/v1/map/m/$2"; }
	send $ONE put '{"key":"a\nb","value":"hidden"}'
	send $ONE txn '{"steps":[{"op":"absent","key":"c"},{"op":"put","key":"d","value":"hidden"},{"op":"del","key_b64":"/w=="}]}'
	send $TWO get '{"keys":["d","e"]}'
	send $THREE get '{"key":"f"}'
	eventually grep -q 'put status=200 .* from=127.0.0.1:[0-9]* token=deploy key="a\\nb"$' g.err
	eventually grep -q 'txn status=200 .* token=deploy key="d" key_b64="/w=="$' g.err
	eventually grep -q 'get status=404 .* token=line:2 key="d" key="e"$' g.err
	eventually grep -q 'get status=401 .* from=127.0.0.1:[0-9]*$' g.err
	grep -q 'put started from=127.0.0.1:[0-9]* token=deploy key="a\\nb"$' g.err
	run -1 grep 'get started' g.err
	run -1 grep 'hidden\|abcdefgh' g.err
}

@test "a token's name is shown as the holder of a lock, a job and a record" {
	daemon 'pqueue q' 'stream s --keep 1G'
	tokens "$ONE name=billing all"
	gateway g --token-file tokens --name web1
	as $ONE 200 lock/l/acquire '{"ttl":"1h","wait":60}'
	holds_lock() { [ "$(mosaik-group locks -j | jq -r .host)" = billing@web1 ]; }
	eventually holds_lock
	as $ONE 200 pqueue/q/add.raw job
	as $ONE 200 pqueue/q/claim '{"ttl":"1h"}'
	[ "$(mosaik-pqueue ls q --running -j | jq -r .host)" = billing@web1 ]
	as $ONE 200 stream/s/append.raw record
	as $ONE 200 stream/s/claim '{"as":"g","ttl":"1h","wait":60}'
	lease=$(jq -c '{lease, reject: true}' <<<"$reply")
	as $ONE 504 stream/s/pause '{"as":"g","wait":0.1}'
	[[ $reply == *billing@web1* ]]
	as $ONE 200 stream/s/fail "$lease"
	has_failed() { [ "$(mosaik-stream failed s -j | jq -r .host)" = billing@web1 ]; }
	eventually has_failed
}

@test "a reload ends the watches and waits of a revoked token, and keeps the others" {
	daemon 'map m' 'pqueue q' 'stream s --keep 1G'
	tokens "$ONE all" "$TWO all" "$THREE all"
	gateway g --token-file tokens
	as $ONE 200 lock/l/acquire '{"ttl":"1h","wait":60}'
	as_later $ONE map/m/watch '' >kept
	as_later $TWO map/m/watch '' >watch
	as_later $TWO pqueue/q/claim '{"wait":600}' >job
	as_later $TWO stream/s/claim '{"as":"g","wait":600}' >record
	as_later $TWO stream/s/read '{"wait":600}' >reader
	as_later $TWO lock/l/acquire '{"wait":600}' >lock
	as_later $THREE map/m/watch '' >narrowed
	for file in kept watch narrowed; do eventually grep -q ready $file; done
	eventually shows $ONE 'open_requests 7'
	reload "$ONE all" "$THREE read:map/other"
	for file in watch job record reader lock; do eventually grep -q '"status":401' $file; done
	eventually grep -q '"status":403.*lacks read:map/m' narrowed
	as $TWO 401 map/m/len
	as $ONE 200 map/m/put '{"key":"later","value":"1"}'
	eventually grep -q later kept
	as $ONE 200 pqueue/q/add.raw job
	as $ONE 200 pqueue/q/claim '{"wait":60}'
	[[ $reply == *'"try":1,'* ]]
}

@test "an invalid token file keeps the old tokens, and is a fault until it is repaired" {
	tokens "$ONE metrics"
	trap '' HUP # as under nohup
	gateway g --token-file tokens
	trap - HUP
	reload "$TWO metrics" "$THREE"
	grep -q 'error\[token\]: .* line 2, word 2' g.err
	shows $ONE 'token_fault 1'
	get 401 ../metrics -H "Authorization: Bearer $TWO"
	rm tokens && mkfifo tokens
	kill -HUP "$pid_g"
	eventually has_reloaded $((++reloads))
	rm tokens
	reload "$TWO metrics"
	shows $TWO 'token_fault 0'
	get 401 ../metrics -H "Authorization: Bearer $ONE"
}

@test "tokens are rotated under load, and no request of a valid token fails" {
	daemon 'map m'
	tokens "$ONE all"
	gateway g --token-file tokens
	python3 -B "$BATS_TEST_DIRNAME/gateway_rotation.py" "$pid_g" $ONE >count
	[ "$(mosaik-map get m count)" = "$(<count)" ]
}

@test "the unit's reload applies the token file, and fails if that is invalid" {
	sed -n "s/^ExecReload=+\?//; T; s/-o mosaik-app//; s,/usr/bin/mosaik,mosaik,; s,/etc/mosaik/gateway.token,tokens,; s,/run/,,; p" \
		"$BATS_TEST_DIRNAME/../../cmd/package/debian/mosaik.mosaik-gateway.service" >commands
	tokens "$ONE metrics"
	cp tokens mosaik-gateway.token
	gateway g --token-file mosaik-gateway.token
	tokens "$TWO metrics"
	MAINPID=$pid_g sh -e commands
	eventually shows $TWO 'token_fault 0'
	tokens short
	MAINPID=$pid_g run -78 sh -e commands
	eventually shows $TWO 'token_fault 1'
}

@test "one of several tokens cannot take the last quarter of the requests" {
	daemon 'map m'
	tokens "$ONE all" "$TWO all"
	gateway g --token-file tokens --max-requests 8
	for n in 1 2 3 4 5; do
		as_later $ONE map/m/watch '' >watch$n
		eventually grep -q ready watch$n
	done
	eventually shows $TWO 'open_requests 5'
	as $ONE 503 map/m/watch
	[[ $reply == *'of one token'* ]]
	eventually as $ONE 200 map/m/len
	eventually shows $TWO 'open_requests 5'
	background curl -s --unix-socket g -H "Authorization: Bearer $ONE" -H 'Content-Length: 9' -d x localhost/v1/map/m/len
	eventually shows $TWO 'open_requests 6'
	as $ONE 503 map/m/len
	[[ $reply == *'this token has reached its limit of 6'* ]]
	as $TWO 200 map/m/len
	kill "$pid"
	eventually as $ONE 200 map/m/len
}

@test "add stores new data, and cannot change or remove other data" {
	daemon 'pqueue q' 'stream s --keep 1G' 'set tags'
	tokens "$ONE add:*/*"
	gateway g --token-file tokens
	as $ONE 200 pqueue/q/push '{"priority":1,"key":"a","value":"old"}'
	as $ONE 200 pqueue/q/add '{"value":"x"}'
	as $ONE 200 stream/s/append '{"data":"x"}'
	as $ONE 200 set/tags/add '{"key":"x"}'
	as $ONE 409 pqueue/q/push '{"priority":1,"key":"a","value":"new"}'
	[[ $reply != *old* ]]
	as $ONE 403 pqueue/q/push '{"priority":1,"key":"a","value":"new","replace":true}'
	as $ONE 403 pqueue/q/add '{"value":"x","evict":true}'
	as $ONE 403 stream/s/append '{"data":"{\"n\":9}","as":"shop","number_by":"n"}'
	as $ONE 403 stream/s/append '{"data":"x","publisher":"p","number":0,"after":0}'
	as $ONE 403 set/tags/add '{"key":"x","ttl":1}'
	as $ONE 403 pqueue/q/clear
	[ "$(mosaik-pqueue len q) $(records s)" = '2 x' ]
}

@test "a signed body is accepted, and a changed one gets 401" {
	daemon 'stream s --keep 1G'
	tokens "$ONE name=github hmac=X-Hub-Signature-256 add:stream/s" "$TWO hmac=X-Gitea-Signature add:stream/s"
	gateway g --token-file tokens --log-requests
	printf one >one && printf two >two && printf three | gzip >three
	signed $ONE 200 stream/s/append.raw one
	eventually grep -q 'status=200 .* token=github$' g.err
	get 200 stream/s/append.lines -d two -H "X-Gitea-Signature: $(signature $TWO two)"
	signed $ONE 200 stream/s/append.raw three -H 'Content-Encoding: gzip'
	get 401 stream/s/append.raw -d changed -H "X-Hub-Signature-256: sha256=$(signature $ONE one)"
	gzip <one >packed
	get 401 stream/s/append.raw --data-binary @packed -H 'Content-Encoding: gzip' -H "X-Hub-Signature-256: $(signature $ONE one)"
	signed $TWO 401 stream/s/append.raw one
	signed $ONE 401 stream/other/append.raw one
	signed $ONE 403 stream/s/append.raw one -H 'Origin: https://example.com'
	as $ONE 401 stream/s/append.raw one
	[ "$(records s | xargs)" = 'one two three' ]
}

@test "a redelivery of a signed body is stored once, whatever its headers and its secret are" {
	daemon 'stream s --keep 1G' 'pqueue q'
	tokens {"$ONE","${ONE}new"}" hmac=X-Hub-Signature-256 add:stream/s" \
		{"$TWO","${TWO}new"}" hmac=X-Hub-Signature-256 add:pqueue/q"
	gateway g --token-file tokens
	printf one >one && printf two >two
	delivery=0
	for body in one one two; do
		headers=(-H "Delivery: $((++delivery))" -H "Idempotency-Key: $delivery")
		signed $ONE 200 'stream/s/append.raw?headers=Delivery' $body "${headers[@]}"
		signed $TWO 200 pqueue/q/add.raw $body "${headers[@]}"
		signed ${ONE}new 200 stream/s/append.raw $body
		signed ${TWO}new 200 'pqueue/q/add.raw?headers=Delivery' $body "${headers[@]}"
	done
	[ "$(records s | jq -r '.headers.Delivery + .body' | xargs)" = '1one 3two' ]
	mosaik-pqueue ls q -j >listed
	[ "$(jq -r .value listed | sort | xargs)" = 'one two' ]
	run -1 grep "$(signature $TWO one)" listed
}

@test "unverified bodies take at most a quarter of the requests" {
	tokens "$ONE hmac=X-Hub-Signature-256 add:stream/s" "$TWO metrics"
	gateway g --token-file tokens --max-requests 4
	background curl -s --unix-socket g -H 'X-Hub-Signature-256: 0' -H 'Content-Length: 9' -d x localhost/v1/stream/s/append.raw
	eventually shows $TWO 'open_requests 1'
	get 503 stream/s/append.raw -d x -H 'X-Hub-Signature-256: 0'
	kill "$pid"
	eventually get 401 stream/s/append.raw -d x -H 'X-Hub-Signature-256: 0'
}

@test "the query stores headers beside the body, but no credentials" {
	daemon 'stream s --keep 1G' 'pqueue q'
	tokens "$ONE all" "$TWO hmac=X-Own-Signature add:stream/s"
	gateway g --token-file tokens
	as $ONE 200 'stream/s/append.raw?headers=X-Event,X-Missing' '{"a":1}' -H 'x-event: "push" '
	[ "$(records s)" = '{"headers":{"X-Event":"\"push\"","X-Missing":null},"body":"{\"a\":1}"}' ]
	as $ONE 200 'pqueue/q/add.raw?headers=A%2CB&priority=7' $'\xff' -H 'A: 1' -H $'B: \xff'
	[ "$(mosaik-pqueue ls q -j | jq -r '"\(.priority) \(.value)"')" = '7 {"headers":{"A":"1","B_b64":"/w=="},"body_b64":"/w=="}' ]
	for names in authorization A,Cookie x-own-signature '' 'A,' A,a 'A&headers=B' A%22; do
		as $ONE 400 "stream/s/append.raw?headers=$names" x
	done
	as $ONE 400 'stream/s/append.lines?headers=A' x
	[ "$(records s | wc -l)" = 1 ]
}

@test "a 401 offers Basic authentication, except to the status page" {
	tokens "$ONE"
	gateway g --token-file tokens
	get 200 ../metrics --anyauth -u "ann:$ONE"
	get 401 status -D fields
	grep -q '^WWW-Authenticate: Bearer realm=' fields
	grep -q '^WWW-Authenticate: Basic realm=' fields
	get 401 status -D fields -H 'Mosaik-Page: 1'
	run -1 grep Basic fields
}
