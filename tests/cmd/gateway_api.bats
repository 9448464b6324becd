#!/usr/bin/env bats
# mosaik-gateway: its OpenAPI document, monitoring, reads that wait, and leases of a chosen length.
# tests/run: sanitized
load helper
load collections
load gateway

has_metric() { get 200 ../metrics && grep -qxF "mosaik_gateway_$1" <<<"$reply"; }

@test "the OpenAPI document is valid, and describes the responses of every route" {
	[ -d /usr/share/openapi-specification ] && /usr/bin/python3 -c 'import jsonschema, yaml' ||
		skip "needs openapi-specification, python3-jsonschema and python3-yaml"
	MOSAIK_BOOTSTRAP_POOL=1 daemon {map,set,vec,cell,once}' s' 'pqueue s --capacity 2' 'stream s --keep 1G'
	eventually mosaik-group status --pool
	tcp_gateway 127.0.0.1:0 --allow-create
	/usr/bin/python3 -B "$BATS_TEST_DIRNAME/gateway_openapi.py"
}

@test "Redocly accepts the OpenAPI document" {
	local redocly=$BATS_TEST_DIRNAME/../../build/tools/node_modules/.bin/redocly
	[ -x "$redocly" ] || skip "needs @redocly/cli"
	gateway g
	get 200 openapi.json -o api.json
	REDOCLY_TELEMETRY=off REDOCLY_SUPPRESS_UPDATE_NOTICE=true "$redocly" lint --extends spec --format stylish api.json
}

@test "Accept selects one JSON value, and errors name the allowed methods and the right kind" {
	daemon 'map docs' 'pqueue jobs'
	gateway g
	get 200 map/docs/put -d '{"key":"a","key_b64":null,"value":"b"}' -H 'Accept: application/json'
	[ "$reply" = '{}' ]
	get 200 map/docs/keys -d '' -i -H 'Accept: application/json, text/plain, */*'
	[[ $reply == *'application/x-ndjson; charset=utf-8'*$'\n{"key":"a"}' ]]
	get 405 map/docs/del -X DELETE -i
	[[ $reply == *'Allow: POST'* ]]
	get 405 status -X PUT -i
	[[ $reply == *'Allow: GET, HEAD'* ]]
	post 503 map/jobs/len '' "*did you mean 'pqueue jobs*"
	seq -f $'x%g\tv' 4100 | mosaik-map load docs
	post 200 map/docs/del '{"prefix":"x"}' '{"count":4100}'
	post 200 map/docs/len '' '{"count":1}'
}

@test "numbers match in any spelling, and a watch marks the end of a transaction" {
	daemon 'map m -T str:json'
	gateway g
	post 200 map/m/put '{"key":"a","value":[1.0]}'
	post 200 map/m/cas '{"key":"a","from":[1],"to":2.0}' ''
	post_later map/m/watch '' >all
	post_later map/m/watch '{"key":"a","revisions":true}' >one
	eventually test -s all -a -s one
	post 200 map/m/txn '{"steps":[{"op":"is","key":"a","value":2},{"op":"put","key":"a","value":3},{"op":"put","key":"ab","value":4}]}' ''
	eventually grep -q '"value":4,"last":true' all
	grep -q '"value":3,"cursor"' all
	eventually grep -q '"value":3,"revision":[0-9]*,"last":true' one
}

@test "the health check needs no token, and follows the network" {
	(umask 077 && openssl rand -hex 16 >token)
	gateway g --token-file token
	get 401 ../metrics
	get 503 ../health
	daemon
	eventually get 200 ../health
	[ "$reply" = '{"status":"ok"}' ]
	kill -STOP "$pid_daemon"
	eventually get 503 ../health
	kill -CONT "$pid_daemon"
	eventually get 200 ../health
}

@test "a read waits for a record, also across a restart; metrics and the log show it" {
	daemon 'stream s --keep 1G'
	gateway g --log-requests --max-requests 1
	post_later stream/s/read '{"wait":600}'
	eventually has_metric 'open_requests 1'
	get 200 ../health
	kill "$pid"
	eventually has_metric 'requests_total{code="499"} 1'
	post_later stream/s/read '{"wait":600,"count":1}' >record
	reader=$pid
	eventually has_metric 'open_requests 1'
	crash daemon
	daemon 'stream s --keep 1G'
	seq 2 | mosaik-produce --replicated s
	wait "$reader"
	[ "$(jq -r .data record)" = 1 ]
	eventually grep -q "POST /v1/stream/s/read status=200 bytes=$(wc -c <record) ms=" g.err
	grep -q 'status=499 bytes=0 ' g.err
	run -1 grep health g.err
	post 200 stream/s/info
	has_metric 'request_seconds_count 1'
	! command -v promtool || promtool check metrics <<<"$reply"
}

@test "fail frees the key of a replaced job, and the log marks an aborted response" {
	daemon 'pqueue q'
	gateway g --log-requests
	post_later pqueue/q/watch '' >changes
	mosaik-pqueue push q 1 a old
	post 200 pqueue/q/claim '{"ttl":"1h"}'
	job=$(lease_of "$reply")
	mosaik-pqueue push q 1 a new --replace
	post 410 pqueue/q/renew "$job" '*call fail*'
	post 404 pqueue/q/claim
	post 410 pqueue/q/fail "$job"
	post 200 pqueue/q/claim '' '*"new"*'
	eventually test -s changes
	kill "$pid_g"
	eventually grep -q 'watch status=200 .* aborted$' g.err
}

@test "a long lease outlasts a later one of the default length, and a short one ends first" {
	daemon 'pqueue q'
	gateway g
	printf '1,a,x\n2,b,x\n3,c,x\n' | mosaik-pqueue load q
	post 200 lock/long/acquire '{"wait":600,"ttl":"1h"}' '*"valid_ms":3??????}'
	lock=$(lease_of "$reply")
	post 200 pqueue/q/claim '{"ttl":"1h"}' '*"key":"a"*"valid_ms":3??????}'
	job=$(lease_of "$reply")
	post 200 lock/long/renew "$lock" '*"valid_ms":3??????}'
	post 200 pqueue/q/renew "$job" '*"valid_ms":3600000}'
	post 200 lock/default/acquire
	post 200 pqueue/q/claim '' '*"key":"b"*'
	post 200 pqueue/q/claim '{"ttl":1}' '*"key":"c"*'
	post 200 pqueue/q/claim '{"wait":600,"ttl":600,"max":true}' '*"key":"c"*"try":2*'
	post 200 pqueue/q/claim '{"wait":600}' '*"key":"b"*'
	post 200 lock/default/acquire '{"wait":600}'
	post 409 lock/long/acquire
	post 200 lock/long/release "$lock"
	post 200 lock/long/acquire
	post 200 pqueue/q/ack "$job"
}

@test "a chosen length needs no end-upgrade on the data of 0.4" {
	tar -xzf "$BATS_TEST_DIRNAME/../stores/gate-1.tar.gz"
	use_sample_network stored
	ready mosaik-bootstrap -q -b "$(free_address)" --data closed --config conf >/dev/null
	gateway g
	post 200 pqueue/q/claim '{"wait":600,"ttl":60}' '*"try":1,*'
	post 200 lock/l/acquire '{"wait":600,"ttl":"1h"}'
}

has_open_lock_gate() { mosaik-node end-upgrade -k key -o kind,state | grep '^lock' | grep -E 'ended|unchanged'; }

@test "a recovery of the locks keeps the end of the upgrade, and ignores a released lease" {
	tar -xzf "$BATS_TEST_DIRNAME/../stores/gate-1.tar.gz"
	use_sample_network stored
	mv closed data
	daemon
	gateway g
	eventually has_open_lock_gate
	post 200 lock/l/acquire '{"wait":600,"ttl":"1h"}'
	post 200 lock/l/release "$(lease_of "$reply")"
	crash daemon
	run -0 mosaik-group recover --locks --data data --from-survivors
	[[ $output == *'grants no lock for about '??' s'* ]]
	daemon
	post 200 lock/l/acquire '{"wait":600,"ttl":60}'
}

@test "stored leases of a chosen length open, and a recovery waits for the lock's" {
	tar -xzf "$BATS_TEST_DIRNAME/../stores/leases-1.tar.gz" --no-same-owner
	use_sample_network stored
	daemon 'pqueue q'
	gateway g
	post 200 pqueue/q/renew "$(lease_of "$(<job)")" '*"valid_ms":3600000}'
	crash daemon
	run -0 mosaik-group recover --locks --data data --from-survivors
	[[ $output == *'grants no lock for about 36'??' s'* ]]
}

@test "a read takes the filters and times of mosaik-consume" {
	daemon 'stream s --keep 1G'
	gateway g
	reads() { post 200 stream/s/read "$1" && [ "$(jq .seq <<<"$reply" | xargs)" = "$2" ]; }
	seq -f '{"n":%g}' 0 11 | mosaik-produce --replicated s
	reads '{"where":["n>=9","n!=10"]}' '9 11'
	reads '{"where":["n>10","n!=\"\""]}' 11
	reads '{"where":["n~1*"],"count":2}' '1 10'
	reads '{"prefix":"{\"n\":1","from":2,"where":[]}' '10 11'
	reads '{"from":"end-2","to":"end"}' '10 11'
	reads '{"from":"-1h","to":"2"}' '0 1'
	reads '{"from":"@0","to":"2001-01-01T00:00:00+01:00","wait":600}' ''
	eventually reads '{"from":11,"to":"-0s"}' 11
	for body in '{"where":"n=1"}' '{"where":[1]}' '{"where":["n"]}' '{"from":"noon"}' '{"to":"9999-01-01"}' '{"to":true}' \
		'{"where":["n==1"]}' '{"where":["n>5k"]}' '{"where":["n=1","n=2"]}' '{"from":"-2"}' '{"from":"25-01-04"}'; do
		post 400 stream/s/read "$body" '*"usage"*'
	done
	reads '{"where":["n>12"],"wait":0.1}' ''
	post_later stream/s/read '{"where":["n>12"],"wait":600}' >record
	eventually has_metric 'open_requests 1'
	mosaik-produce --replicated s -m '{"n":12}'
	mosaik-produce --replicated s -m '{"n":13}'
	wait "$pid"
	[ "$(jq .seq record)" = 13 ]
}

@test "a read continues at a cursor, and a filtered poller at next" {
	daemon 'stream s --keep 1G'
	gateway g
	post 200 stream/s/append '{"records":["a0","b1","b2","b3"]}'
	post 200 stream/s/read '{"count":2}'
	cursor=$(jq -sr '.[1].cursor' <<<"$reply")
	[ "$cursor" = "$(mosaik-consume s --from 1 -c 1 -j | jq -r .cursor)" ]
	post 200 stream/s/read "{\"from\":\"$cursor\",\"count\":1}" '{*"seq":2,"data":"b2"}'
	for wrong in {3,9}"@${cursor#*@}"; do post 410 stream/s/read "{\"from\":\"$wrong\"}" '*"gap"*'; done
	post 200 stream/s/read '{"prefix":"a","next":true}' '*"data":"a0"}?{"run":*,"next":4}'
	post 200 stream/s/read '{"prefix":"b","count":1,"next":true}' '*"data":"b1"}?{"run":*,"next":2}'
	mosaik-stream trim s 2
	post 410 stream/s/read '{"from":"-1h"}' '*"missed"*'
	post 200 stream/s/read "{\"from\":\"$cursor\",\"to\":3}" '{*"seq":2,"data":"b2"}'
	mosaik-stream trim s 4
	post 410 stream/s/read "{\"from\":\"$cursor\"}" '*"missed"*'
	post 200 stream/s/read '{"from":4,"prefix":"a","next":true,"wait":0.01}' '{"run":*,"next":4}'
	seq 20000 | mosaik-produce --replicated s
	post 200 stream/s/read '{"prefix":"19999","count":1}' '{*"data":"19999"}'
}
