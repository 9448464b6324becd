#!/usr/bin/env bats
# The gateway's `create`, `edit` and `info`.
load helper
load gateway
load pool

# info_has STORE FILTER: jq's filter is true for the gateway's `info`.
info_has() { post 200 "$1/info" && jq -e "$2" <<<"$reply"; }

@test "each setting passes through create, edit and info, as on the command line" {
	start h1 --tag ssd --tag eu
	gateway open --allow-create
	post 200 pqueue/jobs/create '{"types":"i64:str:json","timing":"lan","replicas":1,"on":"ssd","quota":1048576,"capacity":1}'
	post 200 pqueue/jobs/push '{"priority":1,"key":"a","value":1}'
	post 409 pqueue/jobs/push '{"priority":1,"key":"b","value":1}'
	info_has pqueue/jobs '[.types, .timing, .replicas, .on, .quota, .capacity, .entries] == ["i64:str:json", "lan", 1, "ssd", 1048576, 1, 1]'
	post 200 pqueue/jobs/edit '{"capacity":2,"quota":"1G","on":"eu"}'
	post 200 pqueue/jobs/push '{"priority":1,"key":"b","value":1}'
	info_has pqueue/jobs '[.on, .quota, .capacity, .founding_capacity] == ["eu", 1073741824, 2, 1]'
	[ "$reply" = "$(mosaik pqueue info jobs -j)" ]
	post 200 pqueue/jobs/edit '{"capacity":"none","on":"none","quota":null}'
	info_has pqueue/jobs '[.on, .quota, .capacity] == [null, 1073741824, null]'

	post 200 stream/orders/create '{"keep":1.5,"keep_bytes":1048576,"attempts":2}'
	info_has stream/orders '[.first, .next, .keep, .attempts, .wanted_replicas] == [0, 0, "1500ms 1M", 2, 1]'
	post 200 stream/orders/edit '{"attempts":3}'
	post 409 stream/orders/edit '{"keep":"7d"}' "*would-lose*'7d 1M'*"
	post 200 stream/orders/edit '{"keep":"7d","force":true}'
	info_has stream/orders '[.keep, .attempts] == ["7d", 3]'
}

@test "create compares with the present settings, unless if_absent is given" {
	start h1
	gateway open --allow-create
	post 200 map/conf/create '{"quota":"1M"}'
	post 200 map/conf/edit '{"quota":"2M"}'
	post 409 map/conf/create '{"quota":"1M"}' "*\"exists\"*mosaik map edit conf --quota 1M*"
	post 200 map/conf/create '{"quota":"2M"}'
	post 200 map/conf/create '{"quota":"1M","if_absent":true}'
	post 409 map/conf/create '{"types":"str:u64","if_absent":true}'
	info_has map/conf '.quota == 2097152'
	post 200 map/conf/destroy
	post 200 map/conf/create
	info_has map/conf '.quota == null'
}

@test "edit needs --allow-create, and the hosts for its replicas" {
	three --serve 'set served --expect 3'
	mosaik map create conf --replicas 1
	gateway plain
	post 403 map/conf/edit '{"quota":"1M"}' '*--allow-create*'
	info_has map/conf '.replicas == 1 and .quota == null'

	gateway open --allow-create
	post 503 map/conf/edit '{"replicas":5,"quota":"1M"}' '*"no-hosts"*"applied":"no"*'
	info_has map/conf '.replicas == 1 and .quota == null'
	post 200 map/conf/edit '{"replicas":3,"quota":"1M"}'
	info_has map/conf '.replicas == 3 and .quota == 1048576'
	eventually has_voter_set 3 mosaik map status conf
	mosaik stream create orders --replicas 1 --lan
	head -c 3000000 /dev/zero | base64 -w 4000 | mosaik produce --replicated orders
	post 200 stream/orders/edit '{"replicas":3}'
	[ "$(mosaik stream status orders -o voters)" = 3 ]
	post 200 map/conf/edit '{"quota":"64K"}'
	post 503 map/conf/put "{\"key\":\"k\",\"value\":\"$(printf '%070000d' 0)\"}" "*'edit' raises it*"
	post 404 map/missing/edit '{"replicas":3}' '*"no-store"*'
	post 404 map/missing/edit '{"quota":"1M"}' '*"no-store"*'

	eventually post 200 set/served/edit '{"quota":"1M"}'
	info_has set/served '.replicas == null and .quota == 1048576'
	post 409 set/served/edit '{"replicas":1}' '*"served"*'
}
