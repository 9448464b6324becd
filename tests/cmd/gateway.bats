#!/usr/bin/env bats
# mosaik-gateway: every kind of route, and its refusals.
# tests/run: main
# tests/run: sanitized
load helper
load collections
load gateway

@test "the verbs of a map have distinct outcomes, and keep binary data" {
	daemon 'map a/b'
	gateway g
	post 200 map/a%2Fb/put '{"key":"..","value":"é"}' ''
	post 200 map/a/b/get '{"key":".."}' "$(mosaik-map get a/b .. -j)"
	get 200 map/a/b/len -d '' -i
	[[ $reply == *'Mosaik-Version: 1'*'{"count":1}' ]]
	post 404 map/a/b/get '{"keys":["x",".."]}' '*"error":"not-found"*"found":?{"key":"..","value":"é"}?}'
	post 409 map/a/b/cas '{"key":"..","absent":true,"to":"2"}' '*"mismatch"*"applied":"no"*"value":"é"*'
	post 200 map/a/b/put '{"key_b64":"AP8=","value":"a\u0000b","ttl":"1h"}'
	post 200 map/a/b/ttl '{"key_b64":"AP8="}' '{"ttl_ms":3??????}'
	post 409 map/a/b/cas '{"key_b64":"AP8=","from":"a","delete":true}'
	post 200 map/a/b/cas '{"key_b64":"AP8=","from":"a\u0000b","to_b64":"/wD/"}'
	post 200 map/a/b/ls '{"prefix":"\u0000"}' '{"key_b64":"AP8=","value_b64":"/wD/"}'
	post 409 map/a/b/txn '{"steps":[{"op":"has","key":".."},{"op":"has","key":"x"},{"op":"del","key":".."}]}' '*"key":"x"*'
	post 200 map/a/b/txn '{"steps":[{"op":"is","key":"..","value":"é"},{"op":"put","key":"n","value":"5"}]}'
	post 400 map/a/b/incr '{"key":".."}' '*"error":"value"*'
	curl -sZ --parallel-immediate --unix-socket g -d '{"key":"n","by":2}' 'localhost/v1/map/a/b/incr#[1-20]' >sums
	[ "$(sort -u sums | wc -l) $(mosaik-map get a/b n)" = "20 45" ]
	post 200 map/a/b/put '{"key":"","value":"e","ttl":0}'
	post 200 map/a/b/get '{"key":""}' '{"key":"","value":"e"}'
	post 200 map/a/b/put '{"key":"","value":"e","ttl":1e-05}'
	eventually post 404 map/a/b/get '{"key":""}'
	post 200 map/a/b/del '{"keys_b64":["Li4=","AP8="]}'
	post 200 map/a/b/keys '' '{"key":"n"}'
	post 200 map/a/b/values '' '{"value":"45"}'
	printf '{"key":"n","value":"%050000d"}' 0 >large
	get 200 map/a/b/put -d @large -H "Padding: $(printf %016200d 0)"
	post 200 map/a/b/clear
	post 404 map/a/b/has '{"key":"n"}'
	post 503 map/a/c/put '{"key":"k","value":""}' '*"no-replica"*"applied":"no"*'
}

@test "the other kinds of store, and the reports of the network" {
	daemon 'vec v -T i64' 'vec w' 'set s' 'cell c -T json' 'once o' 'pqueue q --capacity 2'
	gateway g
	post 200 vec/v/push '{"values":[-1,2,"9007199254740993"]}'
	post 200 vec/v/swap '{"index":0,"other":1}'
	post 200 vec/v/ls '' "$(mosaik-vec ls v -j)"
	post 200 vec/v/truncate '{"length":2}'
	post 200 vec/v/pop '' '{"index":1,"value":-1}'
	post 400 vec/v/push '{"value":1.5}' '*not of type i64*'
	post 400 vec/v/insert '{"index":9,"value":1}' '*out of range*'
	post 200 vec/v/push-front '{"value":7}'
	post 200 vec/v/index-of '{"value":2}' "$(mosaik-vec index-of v 2 -j)"
	post 200 vec/v/rm '{"index":1}'
	post 200 vec/v/pop-front '' '*"value":7}'
	post 200 set/s/add '{"keys":["-","b"]}'
	post 200 set/s/has '{"key":"-"}'
	post 200 set/s/rm '{"key":"-"}'
	post 200 set/s/ls '' '{"key":"b"}'
	post 200 cell/c/set '{"value":null}'
	post 200 cell/c/cas '{"from":null,"to":{"b":1.50,"a":"x"}}'
	post 200 cell/c/get '' '{"value":{"a":"x","b":1.50}}'
	printf '{"value":"%070000d"}' 0 >large
	post 200 cell/c/set @large
	post 409 cell/c/cas '{"from":1,"to":2}' '*"found":?{"omitted":true}?}'
	post 200 vec/w/push @large
	post 400 vec/w/get "$(jq -nc '{indexes: [range(120) | 0]}')" '*limit of 8388608 bytes*'
	post 400 vec/w/pop '' '*65536 bytes; use get*'
	post 200 once/o/set '{"value":"a"}'
	post 409 once/o/set '{"value":"b"}' '*{"value":"a"}*'
	post 200 pqueue/q/add '{"value":"x"}' '{"key":*}'
	post 200 pqueue/q/take '' '{"priority":0,*'
	post 200 pqueue/q/add '{"priority":1,"value":"x"}' '{"key":*}'
	printf '{"priority":2,"key":"big","value":"%0200000d"}\n' 7 >big
	post 200 pqueue/q/push @big '{"added":true}'
	post 409 pqueue/q/push '{"priority":1,"key":"z","value":""}' '*"error":"full"*evict*"applied":"no"*'
	post 409 pqueue/q/add '{"priority":3,"value":"x"}' '*"error":"full"*'
	post 400 pqueue/q/add '{"priority":3,"value":"x","evict":true,"no_evict":true}' '*cannot be combined*'
	post 200 pqueue/q/push '{"priority":1,"key":"z","value":"","evict":true}' '{"added":true,"evicted":"?*"}'
	post 200 pqueue/q/reprio '{"key":"z","priority":0}'
	post 200 pqueue/q/cas '{"key":"z","from":"","to":"y"}'
	post 200 pqueue/q/min '' '{"priority":0,"key":"z","value":"y"}'
	post 409 pqueue/q/add '{"priority":3,"value":"x","no_evict":true}' '*"error":"full"*'
	post 200 pqueue/q/take '{"max":true}'
	[ "$reply" = "$(<big)" ]
	post 200 pqueue/q/push @big
	post 200 pqueue/q/add '{"priority":2,"value":"x","evict":true}' '{"key":*,"evicted":"z"}'
	post 400 pqueue/q/push '{"priority":1,"key":"z","value":"","replace":true,"if_absent":true}' '*cannot be combined*'
	post 200 pqueue/q/rm-range '{"range":"..=2"}'
	post 404 pqueue/q/take
	eventually get 200 status
	[ "$(jq -c keys <<<"$reply")" = "$(mosaik-status -j | jq -c keys)" ]
	[[ $reply != *"$MOSAIK_NETWORK"* ]]
	eventually get 200 graph
}

@test "invalid and forbidden requests are refused with their cause, without a network" {
	gateway g --read-only
	post 400 map/m/get '{"key":' '*"error":"json"*'
	post 400 map/m/get '{"kye":"a"}' "*unknown member 'kye'*"
	post 400 'map/m/ls?prefix=a' '' '*no query*'
	post 400 map/m%00x/len '' '*control characters*'
	post 400 map/m/watch '{"cursor":"x"}' '*cursor is damaged*'
	post 403 map/m/clear '' '*--read-only*"applied":"no"*'
	post 403 lock/l/acquire
	get 400 map/m/len
	get 403 map/m/len -d '' -H 'Origin: null'
	get 403 map/m/len -d '' -H 'Origin: null' -H 'Mosaik-Read: {}'
	get 405 map/m/clear -H 'Mosaik-Read: {}'
	get 405 pqueue/q/claim -H 'Mosaik-Read: {}'
	get 403 status -H 'Host: localhost.example'
	get 431 status -H "Padding: $(printf %017000d 0)"
	[[ $reply == *"limit of 16384 bytes"* ]]
	truncate -s 9M large
	post 413 map/m/get @large '*limit of 8388608 bytes*'
	get 413 map/m/get --data-binary @large -H 'Transfer-Encoding: chunked'
	post 503 map/m/len '' '*"no-peer"*'
	get 503 status
	[[ $reply == *'"no-peer"'* && $reply != *"$MOSAIK_NETWORK"* ]]
	[ "$(stat -c %a g)" = 600 ]
	run -71 mosaik-gateway --listen ./g
	run -71 mosaik-gateway --listen ./large
	crash g
	gateway g
	ready mosaik-gateway >path
	socket=$(<path) post 400 map/m/get
}

@test "TCP needs a token, which is checked before the body" {
	echo short >short
	run -64 mosaik-gateway --listen 127.0.0.1:0
	run -64 mosaik-gateway --listen 0.0.0.0:0 --token-file short
	run -78 mosaik-gateway --listen 127.0.0.1:0 --token-file short
	tcp_gateway
	python3 - <<-'END'
		import http.client, os
		def status(path, body=None, **headers):
		    connection = http.client.HTTPConnection(os.environ["GATEWAY"].removeprefix("http://"))
		    connection.request("GET" if body is None else "POST", path, body, headers)
		    return connection.getresponse().status
		token = "Bearer " + os.environ["TOKEN"]
		assert status("/") == 200
		assert status("/v1/status") == 401
		assert status("/v1/status", Authorization=token[:-1]) == 401
		assert status("/v1/map/m/put", "", **{"Content-Length": "100"}) == 401
		assert status("/v1/map/m/put", bytes(6 << 20)) == 401
		assert status("/v1/map/m/put", "", Authorization=token) == 400
	END
	printf '\xef\xbb\xbf%s\r\n' "$TOKEN" >token
	gateway g --token-file token
	get 400 map/m/put -d '' -H "Authorization: Bearer $TOKEN"
	echo "\"$TOKEN\"" >token
	run -78 mosaik-gateway --listen ./quoted --token-file token
	[[ $output == *'line 1, word 1: a token has only letters, digits'* ]]
}

@test "a long token file is read whole or refused" {
	local token=0123456789abcdef0123456789abcdef
	(umask 077 && printf '#%*s\n%s metrics\n' $(((1 << 20) - 2 - ${#token})) '' "$token" >tokens)
	gateway g --token-file tokens
	get 200 ../metrics -H "Authorization: Bearer $token"
	get 403 map/m/clear -d '' -H "Authorization: Bearer $token"
	printf '#%*s\n' $((15 << 20)) '' >>tokens
	run -78 mosaik-gateway --listen ./long --token-file tokens
	[[ $output == *'larger than 16 MiB'* ]]
}

@test "every route needs its permission of a token, which is checked before the body" {
	daemon 'map m' 'stream s --keep 1G' 'pqueue s'
	(umask 077 && python3 -B "$BATS_TEST_DIRNAME/gateway_tokens.py" file >tokens)
	ready mosaik-gateway --listen 127.0.0.1:0 --token-file tokens -W "$(scaled 30)" >url
	GATEWAY=$(<url) python3 -B "$BATS_TEST_DIRNAME/gateway_tokens.py"
	printf 'abcdefgh%024d read:map/m\nabcdefgh%024d %032d\n' 1 2 3 >tokens
	run -78 mosaik-gateway --listen 127.0.0.1:0 --token-file tokens
	[[ $output == *'line 2, word 2: a permission is'* && $output != *000000* ]]
}

@test "an error suggests only a store that the token may use" {
	local tenant=abcdefgh000000000000000000000001 owner=abcdefgh000000000000000000000002
	daemon 'map team.pay'
	(umask 077 && printf '%s\n' "$tenant read:map/teak.*" "$owner read:map/teak.* write:map/team.*" >tokens)
	gateway g --token-file tokens
	get 503 map/teak.pay/len -d '' -H "Authorization: Bearer $owner"
	[[ $reply == *"did you mean 'map team.pay"* ]]
	get 503 map/teak.pay/len -d '' -H "Authorization: Bearer $tenant"
	[[ $reply == *no-replica* && $reply != *team* ]]
}

@test "pipelined requests on many connections are answered in order" {
	daemon 'map m'
	gateway g
	python3 - <<-'END'
		import json, socket
		def request(verb, connection, **members):
		    body = json.dumps(members)
		    return f"POST /v1/map/m/{verb} HTTP/1.1\r\nHost: localhost\r\nConnection: {connection}\r\nContent-Length: {len(body)}\r\n\r\n{body}".encode()
		clients = {str(n): socket.socket(socket.AF_UNIX) for n in range(200)}
		for client in clients.values():
		    client.connect("g")
		    client.settimeout(120)
		for key, client in clients.items():
		    client.sendall(request("put", "keep-alive", key=key, value=key) + request("get", "close", key=key))
		for key, client in clients.items():
		    text = client.makefile().read()
		    assert text.count("HTTP/1.1 200") == 2 and json.loads(text.split()[-1]) == {"key": key, "value": key}, text
	END
}

@test "a request with an ambiguous length or host is refused, and nothing after it runs" {
	daemon 'map m'
	gateway g
	python3 - <<-'END'
		import re, socket
		plain = '{"key":"n"}'
		chunks = f"b\r\n{plain}\r\n0\r\n\r\n"
		host, length, chunked = "Host: localhost", "Content-Length: 11", "Transfer-Encoding: chunked"
		def request(body, *fields, origin="", version="1.1"):
		    return "\r\n".join([f"POST {origin}/v1/map/m/incr HTTP/{version}", *fields, "", body])
		for expected, text in [
		    ("400", request(plain, host, length, "content-length: 5")),
		    ("400", request("", host, "Content-Length: 0", "Content-Length: 99")),
		    ("400( 400)?", request(plain, host, "Content-Length: 11, 5")),  # libmicrohttpd 0.9.75 repeats its own refusal
		    ("400", request(plain, host, length, "Transfer-Encoding : chunked")),
		    # libmicrohttpd 1.0 unfolds this into an unknown field, so the body is empty, and its text starts the next method.
		    ("400( 405)?", request(plain, host, "Content-Len: 11", " gth")),
		    ("400", request(chunks, host, length, chunked)),
		    ("400", request(chunks, host, chunked, "Transfer-Encoding: identity")),
		    ("400", request(chunks, host, chunked + ", gzip")),
		    ("400|501", request(chunks, host, "Transfer-Encoding: gzip, chunked")),  # libmicrohttpd 1.0 answers first
		    ("400", request(chunks, host, chunked, version="1.0")),
		    ("400", request(plain, length)),
		    ("400", request(plain, host, "Host: example.org", length)),
		    ("400", request(plain, host + " example.org", length)),
		    ("400", request(plain, host, length, origin="http://user@localhost")),
		    ("403", request(plain, host, length, origin="http://example.org")),
		    ("200 200", request(plain, "Host: example.org", length, origin="http://localhost")),
		    ("200 200", request(chunks, "HOST: [::1]:80 ", "transfer-encoding: Chunked")),
		]:
		    with socket.socket(socket.AF_UNIX) as client:
		        client.settimeout(120)
		        client.connect("g")
		        client.sendall((text + request(plain, host, length, "Connection: close")).encode())
		        statuses = re.findall(r"HTTP/1.[01] (\d+)", client.makefile().read())
		    assert re.fullmatch(expected, " ".join(statuses)), (text, statuses)
	END
	[ "$(mosaik-map get m n)" = 4 ]
}

@test "a watch that was cut inside a transaction resumes at another gateway" {
	daemon 'map m'
	gateway a
	post 200 map/m/put '{"key":"k0","value":"0"}'
	post_later map/m/watch '{"prefix":"k","initial":true}' >first
	eventually grep -q ready first
	printf 'put %s 1\n' k1 other k2 k3 | mosaik-map txn m
	eventually grep -q '"k3"' first
	[ "$(head -n 1 first)" = '{"version":1,"op":"put","key":"k0","value":"0"}' ]
	crash a
	mosaik-map put m k4 1
	gateway b --max-requests 4
	cursor=$(cursor_of "$(grep '"k2"' first)")
	post 400 map/m/watch "{$cursor}" '*another*prefix*'
	for n in 1 2 3; do
		post_later map/m/watch "{\"prefix\":\"k\",\"initial\":true,$cursor}" >second.$n
		eventually grep -q '"k4"' second.$n
	done
	post 503 map/m/watch '' '*--max-requests*'
	post 200 map/m/len
	kill -TERM "$pid_b"
	status_of "$pid"
	[ "$exit_status" = 18 ] # the final chunk is missing
	[ "$(jq -r '.key // .op // .error' second.3 | xargs)" = "ready k3 k4 stopping" ]
	status_of "$pid_b"
	[ "$exit_status" = 0 ]
	[ ! -e b ]
}

@test "a job's lease works at any gateway until it ends" {
	daemon 'pqueue q'
	gateway a
	post 404 pqueue/q/claim '{"wait":0.05}'
	post_later pqueue/q/claim '{"wait":600,"retry":0}' >one
	post_later pqueue/q/claim '{"wait":600,"retry":0}' >two
	for key in a b; do post 200 pqueue/q/push "{\"priority\":1,\"key\":\"$key\",\"value\":\"\"}"; done
	eventually test -s one -a -s two
	one=$(lease_of "$(<one)") two=$(lease_of "$(<two)")
	crash a
	gateway b
	post 200 pqueue/q/renew "$one" '*"valid_ms":10000}'
	post 400 pqueue/other/ack "$one"
	post 200 pqueue/q/ack "$one"
	post 410 pqueue/q/renew "$one"
	post 200 pqueue/q/fail "${two%?},\"status\":3}"
	[[ $(mosaik-pqueue ls q --failed -j) == *'"status":3'* ]]
	post 200 pqueue/q/push '{"priority":1,"key":"c","value":"old"}'
	post 200 pqueue/q/claim
	one=$(lease_of "$reply")
	post 200 pqueue/q/set '{"key":"c","value":"new"}'
	post 410 pqueue/q/ack "$one"
	post 200 pqueue/q/claim '{"wait":60}' '*"value":"new","try":1,*'
}

@test "a stream drops a publisher's retry, and a read skips no record silently" {
	daemon 'stream s --keep all'
	gateway g
	eventually post 200 stream/s/append '{"data":"a"}' '{"offset":0,"added":1,"next":1}'
	post 200 stream/s/append '{"data":"a"}' '{"offset":1,*'
	post 200 stream/s/append '{"records":["b","c"],"publisher":"p","number":0,"after":2}' '{"offset":2,*'
	post 200 stream/s/append '{"records":["b","c"],"publisher":"p","number":0,"after":2}' '{"added":0,*'
	post 409 stream/s/append '{"data":"e","publisher":"p","number":3,"after":4}' '*"applied":"no"*"number":2*'
	post 400 stream/s/append '{"data":"e","publisher":"p"}'
	printf '{"data":"%01047553d"}' 0 >large
	post 400 stream/s/append @large '*"too-large"*'
	post 200 stream/s/read
	[ "$reply" = "$(mosaik-consume -qj --from 0 --to end s | jq -c '{run, produced, cursor, seq, data}')" ]
	post 200 stream/s/append '{"records_b64":["/w==",""]}'
	post 200 stream/s/read '{"from":4,"to":5}' '{*"seq":4,"data_b64":"/w=="}'
	post 200 stream/s/read "{\"from\":6,\"run\":$(jq .run <<<"$reply")}" ''
	post 400 stream/s/read '{"from":7}'
	post 410 stream/s/read '{"from":1,"run":1}' '*"gap"*'
	mosaik-stream trim s 6
	post 410 stream/s/read '{"from":5}' '*"missed"*'
	post 200 stream/s/info '' '{"first":6,"next":6,*,"run_first":0,*}'
	seq 20000 | mosaik-produce -q --replicated s
	get 200 stream/s/read -d '' -o lines
	jq -r .data lines | cmp - <(seq 20000)
}

has_waiters() { [ "$(mosaik-group locks -o name,waiters)" = "app/l	$1" ]; }

@test "a gateway's lock and mosaik-group lock exclude each other" {
	daemon
	gateway b -p "$daemon_address"
	gateway a
	mkfifo release
	background mosaik-group lock app/l -q -- sh -c 'echo $MOSAIK_LOCK_TOKEN >held; read -r _ <release'
	eventually test -s held
	post 409 lock/app/l/acquire '' '*"error":"held"*'
	post 409 lock/app/l/acquire '{"wait":0.05}'
	eventually has_waiters 0
	post_later lock/app/l/acquire '{"wait":600}'
	eventually has_waiters 1
	waiters=("$pid")
	for _ in 1 2; do
		post_later lock/app/l/acquire '{"wait":600}'
		waiters=("$pid" "${waiters[@]}")
	done
	post 409 lock/app/l/acquire '{"wait":0.2}' '*"error":"held"*'
	has_waiters 1 # so a killed gateway blocks the lock for only one lease
	for waiter in "${waiters[@]}"; do kill "$waiter" && status_of "$waiter"; done
	eventually has_waiters 0
	eventually get 200 locks
	[ "$(jq "del(.held_s)" <<<"$reply")" = "$(mosaik-group locks -j | jq "del(.held_s)")" ]
	post_later lock/app/l/acquire '{"wait":600}' >granted
	eventually has_waiters 1
	echo >release
	eventually test -s granted
	lease=$(lease_of "$(<granted)")
	crash a
	socket=b post 200 lock/app/l/renew "$lease"
	run -75 mosaik-group lock app/l --try -- true
	for _ in 1 2; do socket=b post_later lock/app/l/acquire '{"wait":600}' >>turns; done
	socket=b post 200 lock/app/l/release "$lease" ''
	for n in 1 2; do
		eventually awk "END { exit NR != $n }" turns
		socket=b post 200 lock/app/l/release "$(lease_of "$(tail -n 1 turns)")"
	done
	socket=b post 410 lock/app/l/renew "$lease"
	socket=b post 410 lock/app/l/release "$lease"
	[ "$(jq .token granted)" -gt "$(<held)" ]
	mosaik-group lock app/l --try -- true
}

@test "a request may carry a JSON value of the greatest depth, but no deeper one" {
	daemon 'map m -T str:json'
	gateway g
	deepest=$(printf '%2048s' '' | tr ' ' '[')$(printf '%2048s' '' | tr ' ' ']')
	post 200 map/m/txn "{\"steps\":[{\"op\":\"put\",\"key\":\"k\",\"value\":$deepest}]}"
	post 400 map/m/put "{\"key\":\"k\",\"value\":[$deepest]}"
	[ "$(mosaik-map get m k)" = "$deepest" ]
}
