#!/usr/bin/env bats
# mosaik-gateway while stores fail or change, and callers leave or lag. tests/soak/gateway has the long runs.
load helper
load collections
load gateway

@test "a store may start after the gateway, and return with another history or other types" {
	gateway g
	post 503 map/m/len
	replicas map m one
	eventually post 200 map/m/put '{"key":"old","value":"1"}'
	post_later map/m/watch '' >first
	eventually grep -q ready first
	crash one
	replicas map m two
	mosaik-map put m new 1
	eventually grep -q '"reset"' first
	post_later map/m/watch "{\"initial\":true,$(cursor_of "$(head -n 1 first)")}" >second
	eventually grep -q '"ready"' second
	[ "$(head -n 3 second | jq -r '.key // .op' | xargs)" = "reset new ready" ]
	crash two
	replicas map m three -- -T str:u64
	eventually post 200 map/m/put '{"key":"k","value":1}'
}

@test "a request finds a replica at its new address although the catalog is late" {
	local source moved replica
	source=$(free_address) moved=$(free_address)
	ready mosaik-map serve other -q -b "$source" </dev/null >/dev/null
	local source_pid=$pid
	ready mosaik-map serve m -q --data data </dev/null >/dev/null
	replica=$pid
	gateway g --no-local -p "$source" -p "$moved"
	eventually post 200 map/m/len # reads and writes have separate connections
	kill -STOP "$source_pid"
	kill -KILL "$replica"
	ready mosaik-map serve m -q --data data -b "$moved" </dev/null >/dev/null
	post 200 map/m/put '{"key":"k","value":"1"}'
	kill -CONT "$source_pid"
}

@test "each key of -k is tried, and a store without a key is refused" {
	mosaik-key gen right.key >/dev/null
	mosaik-key gen wrong.key >/dev/null
	ready mosaik-map serve m -q -k right.key </dev/null >/dev/null
	gateway a -k wrong.key
	post 403 map/m/len '' '*"wrong-key"*'
	gateway b -k wrong.key -k right.key
	post 200 map/m/len
	replicas map open one
	eventually post 403 map/open/len '' '*"wrong-key"*'
}

@test "callers have the permissions of the gateway's host, until it is revoked" {
	mosaik-access init ca --enforce
	mosaik-access issue ca db --allow all >db.host
	mosaik-access issue ca web --allow read:map/m >web.host
	export MOSAIK_HOST_FILE=db.host
	daemon 'map m'
	(umask 077 && echo "$MOSAIK_NETWORK" >web)
	MOSAIK_HOST_FILE='' XDG_STATE_HOME=$PWD/web.state gateway g --network-file web --no-local -p "$daemon_address"
	post_later map/m/watch '' >lines
	eventually grep -q ready lines
	post 200 map/m/len
	post 403 map/m/clear '' '*lacks write:map/m*'
	eventually get 200 graph
	background mosaik-access revoke ca web >/dev/null 2>revoke.err
	status_of "$pid_g"
	[ "$exit_status" = 77 ]
}

@test "edit needs the permission of create, and info that of a read" {
	mosaik-access init ca --enforce
	mosaik-access issue ca db --allow all >db.host
	mosaik-access issue ca web --allow serve:map/own --allow write:map/other >web.host
	export MOSAIK_HOST_FILE=db.host
	daemon 'map own' 'map other' 'map hidden'
	(umask 077 && echo "$MOSAIK_NETWORK" >web)
	MOSAIK_HOST_FILE='' XDG_STATE_HOME=$PWD/web.state gateway g --allow-create --network-file web --no-local -p "$daemon_address"
	eventually post 200 map/own/edit '{"quota":"1M"}'
	post 200 map/own/info '' '*"quota":1048576*'
	post 403 map/other/edit '{"quota":"1M"}' '*lacks serve:map/other*'
	post 403 map/hidden/info '' '*lacks read:map/hidden*'
}

@test "a write to a frozen replica is unknown, and a write that was never sent is not applied" {
	daemon 'cell c'
	gateway g -W 1
	eventually post 200 cell/c/set '{"value":"1"}'
	kill -STOP "$pid_daemon"
	post 504 cell/c/set '{"value":"2"}' '*"applied":"unknown"*'
	post 503 cell/c/set '{"value":"3"}' '*"applied":"no"*'
	kill -CONT "$pid_daemon"
	eventually post 200 cell/c/get '' '{"value":"[12]"}'
}

@test "a write that a full disk holds up names that cause" {
	unshare -rm mount -t tmpfs none . 2>/dev/null || skip "needs a mount namespace"
	mkdir small
	ready unshare -rm sh -c 'mount -t tmpfs -o size=32m none small && exec "$@"' sh \
		mosaik-cell serve c --data small/data </dev/null >/dev/null 2>small.err
	small=/proc/$pid/root$PWD/small
	gateway g -W 2
	printf '{"value":"%0900000d"}' 0 >large
	eventually post 200 cell/c/set @large # a write that adds data would be refused
	write_to_full_disk() {
		head -c 32M /dev/zero >>"$small/filler" 2>/dev/null || true
		post 504 cell/c/set @large '*check the disks*"applied":"unknown"*'
	}
	eventually write_to_full_disk
}

@test "a claim whose caller has gone returns its job without counting an attempt" {
	daemon 'pqueue q'
	gateway g
	post 200 pqueue/q/push '{"priority":1,"key":"a","value":""}'
	kill -STOP "$pid_daemon"
	run -28 curl -s -m 0.3 --unix-socket g -d '' localhost/v1/pqueue/q/claim
	post 400 pqueue/q/nothing # the gateway has had a turn since
	kill -CONT "$pid_daemon"
	post 200 pqueue/q/claim '{"wait":60}' '*"try":1,*'
}

@test "slow readers block no write; their list is one snapshot, and their watch misses nothing" {
	daemon 'map m'
	tcp_gateway
	export GATEWAY_PID=$pid
	python3 - <<-'END'
		import http.client, json, os, socket
		def post(verb, **body):
		    connection = http.client.HTTPConnection(os.environ["GATEWAY"].removeprefix("http://"))
		    connection.request("POST", f"/v1/map/m/{verb}", json.dumps(body), {"Authorization": "Bearer " + os.environ["TOKEN"]})
		    connection.sock.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 65536)
		    response = connection.getresponse()
		    assert response.status == 200, response.read()
		    return map(json.loads, response)
		watch = (line.get("key") for line in post("watch") if line.get("op") != "ready")
		keys = [f"{n:02}" for n in range(24)]
		for n in range(0, len(keys), 3):  # JSON makes each byte six times as large
		    post("txn", steps=[{"op": "put", "key": key, "value": "\1" * 70000} for key in keys[n:n + 3]])
		listing = post("ls")
		post("del", key=keys[-1])
		assert [line["key"] for line in listing] == keys
		assert [next(watch) for _ in range(25)] == keys + keys[-1:]
		listing = post("ls")
		os.kill(int(os.environ["GATEWAY_PID"]), 15)
		assert next(watch) is None  # the error line; a list may still finish
		assert [line["key"] for line in listing] == keys[:-1]
	END
}

@test "a lock needs most of the known servers, and its lease ends with their history" {
	daemon
	gateway named -p "$daemon_address" -p "$(free_address)" -p "$(free_address)" -W 1
	eventually post 503 lock/l/acquire '' '*"no-majority"*lacks*'
	gateway g
	post 200 lock/l/acquire '{"wait":60}'
	lease=$(lease_of "$reply")
	crash daemon
	rm -r data
	daemon
	eventually post 410 lock/l/renew "$lease"
	post 200 lock/l/acquire '{"wait":60}'
}

@test "a get of several keys reads one version while they change" {
	daemon 'map m'
	gateway g
	post 200 map/m/incr '{"key":"n"}'
	background curl -s --unix-socket g -d '{"key":"n"}' 'localhost/v1/map/m/incr#[1-100000]' >sums
	eventually test -s sums
	post 200 map/m/get "$(jq -nc '{keys: [range(300) | "n"]}')"
	[ "$(uniq -c <<<"$reply" | awk '{ print $1 }')" = 300 ]
}

@test "a claim waits for its queue to start, and sends no write to one that does not answer" {
	gateway early
	post_later pqueue/q/claim '{"wait":600}' >job
	post 503 pqueue/q/claim '{"wait":0.2}'
	daemon 'pqueue q'
	mosaik-pqueue push q 1 a x
	eventually grep -q lease job
	mosaik-pqueue clear q
	gateway g -W 1
	eventually post 404 pqueue/q/claim '{"wait":0.01}'
	kill -STOP "$pid_daemon"
	post 503 pqueue/q/claim '{"wait":0.01}' '*"applied":"no"*'
	kill -CONT "$pid_daemon"
}

has_new_cursor() { [ "$(sort -u lines | grep -c ready)" -gt 1 ]; }

@test "the cursor of an idle watch passes the changes of other keys" {
	daemon 'map m'
	gateway g
	post_later map/m/watch '{"key":"quiet"}' >lines
	eventually grep -q ready lines
	post 200 map/m/put '{"key":"other","value":""}'
	eventually has_new_cursor
	cursor=$(cursor_of "$(tail -n 1 lines)")
	post 200 map/m/put '{"key":"quiet","value":""}'
	post_later map/m/watch "{\"key\":\"quiet\",$cursor}" >resumed
	eventually grep -q '"quiet"' resumed
	eventually grep -q '"quiet"' lines
}

has_three_voters() { has_voter_set 3 mosaik-stream status s; }

@test "an append survives the loss of the replica that has it" {
	serve() { ready mosaik-stream serve s -q --keep all --lan --keep-vote --data "d$1" 2>>replicas.err; }
	serve 1
	first=$pid
	gateway g
	eventually post 200 stream/s/append '{"data":"a"}'
	serve 2
	serve 3
	eventually has_three_voters
	kill -STOP "$first"
	post 200 stream/s/append '{"data":"b"}' '{*"added":1,"next":2}'
	kill -KILL "$first"
	status_of "$first"
}

@test "a watch beyond the replica's limit is refused before it is ready" {
	daemon 'cell c'
	tcp_gateway
	ulimit -Sn 2048
	python3 - <<-'END'
		import http.client, os
		def watch():
		    connection = http.client.HTTPConnection(os.environ["GATEWAY"].removeprefix("http://"))
		    connection.request("POST", "/v1/cell/c/watch", "", {"Authorization": "Bearer " + os.environ["TOKEN"]})
		    return connection.getresponse()
		watches = [watch() for _ in range(1025)]
		assert [response.status for response in watches] == [200] * 1024 + [503]
		assert b'"full"' in watches[-1].read()
	END
}
