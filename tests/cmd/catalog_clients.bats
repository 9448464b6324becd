#!/usr/bin/env bats
# mosaik-catalog clients, and the gateways in mosaik-status.
# tests/run: sanitized
load helper
load gateway

# lists ROW...: exactly these, with the columns role, host, kind, store, group and token.
lists() {
	diff <(printf '%s\n' "$@" | sort) \
		<(mosaik-catalog clients -j | jq -r '[.role, .host, .kind, .store, .group, .token | . // "-"] | join(" ")' | sort)
}

has_gateways() { [ "$(mosaik-status -j | jq -c '[.gateways[] | [.host, .address]]')" = "$1" ]; }
has_no_clients() { mosaik-catalog clients; [ $? = 1 ]; }

@test "workers, members and watchers are listed while they run, also after a restart of their replica" {
	daemon 'map conf' 'pqueue jobs' 'stream orders --keep 1G'
	background mosaik-pqueue work jobs --name w1 -- true 2>worker.err
	local clients=("$pid")
	background mosaik-consume --name m1 --as billing orders 2>member.err
	clients+=("$pid")
	ready mosaik-map watch conf 2>watcher.err
	clients+=("$pid")
	local rows=('worker w1 pqueue jobs - -' 'member m1 stream orders billing -' "watcher $HOSTNAME map conf - -")
	eventually lists "${rows[@]}"
	kill -TERM "$pid_daemon"
	status_of "$pid_daemon"
	daemon 'map conf' 'pqueue jobs' 'stream orders --keep 1G'
	eventually lists "${rows[@]}"
	kill -TERM "${clients[@]}"
	eventually has_no_clients
}

@test "a gateway is listed when it is idle, and then with its callers" {
	daemon 'map conf' 'pqueue jobs' 'stream orders --keep 1G'
	local token=0123456789abcdef0123456789abcdef
	(umask 077 && echo "$token name=shop all" >tokens)
	gateway g --name edge --token-file tokens
	eventually lists 'gateway edge - - - -'
	eventually has_gateways '[["edge","./g"]]'
	call() { background curl -sN --unix-socket g -u "any:$token" -d "$2" "localhost/v1/$1" >/dev/null; }
	call map/conf/watch '{}'
	call pqueue/jobs/claim '{"wait":600}'
	call pqueue/jobs/claim '{"wait":600}'
	call stream/orders/claim '{"as":"billing","wait":600}'
	eventually lists 'gateway edge - - - -' 'worker edge pqueue jobs - shop' 'member edge stream orders billing shop' \
		'watcher edge map conf - shop'
	kill -TERM "$pid_g"
	eventually has_gateways '[]'
}
