#!/usr/bin/env bats
# What status and the clients report about placed stores. The tests run the commands that they advise.
load helper
load pool
load gateway

# advice_of WORD: of the first such problem.
advice_of() { mosaik status -j | jq -er --arg word "$1" 'first(.problems[] | select(.problem == $word)).advice'; }

# follow TEXT PATTERN: runs the quoted commands of TEXT that match, in their order.
follow() {
	local command count=0
	while read -r command; do
		eval "${command//FILE/backup}" </dev/null
		count=$((count + 1))
	done < <(grep -o "'mosaik [^']*'" <<<"$1" | tr -d "'" | grep -E "$2")
	((count > 0))
}

fails_with() { "${@:2}" 2>&1 | grep -F "$1"; } # TEXT COMMAND...
status_has() { mosaik status | tee status.err | grep "$1"; }

# A map with a name that needs quoting, with its only replica on h4.
lone_map() {
	three
	start h4 --expect 3 -t lone
	eventually mosaik map create -q 'eu;rates' --replicas 1 --on lone
	mosaik map put 'eu;rates' k v
	mosaik backup save -q backup 'eu;rates'
}

@test "a store whose host is dead is down, not missing, and the advice of status restores it" {
	lone_map
	gateway api
	crash h4
	eventually fails_with "error[no-replica]: map 'eu;rates' is down: it has no live replica on h4" mosaik map get 'eu;rates' k
	eventually fails_with "error[no-store]: map 'other' does not exist" mosaik map get other k
	run -69 mosaik map get other k
	eventually post 503 map/eu%3Brates/get '{"key":"k"}' '*"no-replica"*on h4*'
	eventually post 404 map/other/put '{"key":"k","value":""}' '*"no-store"*"applied":"no"*'
	eventually advice_of absent
	run -69 mosaik status
	start h5 --expect 3 -t lone # the backup has the store's tag
	follow "$(advice_of absent)" 'remove|destroy|restore'
	[ "$(mosaik map get 'eu;rates' k)" = v ]
	eventually mosaik status
}

@test "create fails for a store whose disk was lost, and the advice of status creates it again" {
	lone_map
	crash h4
	rm -r h4
	start h4 --expect 3 -t lone
	eventually status_has "map 'eu;rates' has no voters"
	run ! mosaik map create 'eu;rates' -W 2
	follow "$(advice_of no-quorum)" 'remove|destroy|map create'
	mosaik map put 'eu;rates' k new
	eventually mosaik status
}

@test "without a quorum of the registry, a store is down on its hosts, and none is missing" {
	lone_map
	eventually eval "mosaik catalog stores -p $(<h1.address) --no-local | grep rates"
	for host in h2 h3 h4; do crash $host; done
	eventually fails_with "is down: it has no live replica on h4" mosaik map get 'eu;rates' k
	eventually fails_with "error[no-replica]: map 'other' has no live replica, and the pool's registry cannot" mosaik map get other k
	eventually status_has "^absent: .* first restore the quorum of the pool registry"
}

@test "a served store that only a daemon outside the pool remembers is down, not missing" {
	ready mosaik-bootstrap -q --name old --data old >/dev/null
	ready mosaik map serve conf --data conf </dev/null
	eventually grep -qa conf old/known-stores.2
	kill "$pid"
	status_of "$pid"
	start h1 --expect 1
	mosaik map create -q other
	gateway api
	eventually fails_with 'error[no-store]' mosaik map get settings k
	eventually fails_with "map 'conf' is down" mosaik map get conf k
	eventually post 404 map/settings/get '{"key":"k"}' '*"no-store"*'
	eventually post 503 map/conf/get '{"key":"k"}' '*"no-replica"*'
}

@test "the advice for a store that lacks a host lowers its replicas" {
	three
	mosaik map create -q conf
	eventually mosaik status
	crash h3
	eventually mosaik node remove h3
	eventually status_has "^few-replicas: map 'conf'"
	run -1 grep "map 'conf'.*--expect" status.err
	follow "$(advice_of few-replicas)" edit
	has_column conf replicas 1
}

@test "the advice for a paused repair after a recovery names a lost host" {
	three --repair-after 5s
	mosaik map create -q conf
	mosaik map put conf k v
	eventually mosaik status
	for host in h2 h3; do crash $host; done
	stop h1
	mosaik node recover --data h1 --from-survivors
	for host in h1 h4 h5; do start $host --expect 3 --repair-after 5s; done
	eventually status_has "map 'conf' is not repaired.*'mosaik node remove h[23]'"
	eventually follow "$(grep 'is not repaired' status.err)" remove
	eventually has_column conf up,state $'3\tlive'
	[ "$(mosaik map get conf k)" = v ]
}

@test "a drain that refuses the only copy of a pinned store advises the edit that lets it move" {
	lone_map
	run -75 mosaik node drain --data h4
	[[ $output == *"--on none'"* && $output != *--force* ]]
	run -75 mosaik node drain --data h4 --force
	follow "$output" edit
	eventually mosaik node drain --data h4
	stop h4
	[ "$(mosaik map get 'eu;rates' k -w "$(scaled 20)")" = v ]
}

@test "a drain of the only host of a pool is refused, and does not advise --force for its store" {
	start h1
	mosaik map create -q conf
	run -75 mosaik node drain --data h1
	[[ $output == *"map 'conf' fits on no other host of the pool, and this is its only copy; add a host"* ]]
	mosaik map put conf k v
}

@test "status lists the archives on a host that their store has left, until they are removed" {
	lone_map
	mosaik stream create -q orders --replicas 1 --on lone
	map=$(column 'eu;rates' id) stream=$(column orders id)
	mosaik map edit 'eu;rates' --on none
	mosaik stream edit orders --on none
	touch "h4/archive-${map:0:10}-0123456789.snapshot"
	mkdir "h4/records-${stream:0:10}-1"
	eventually mosaik node drain --data h4
	mosaik node resume --data h4
	for round in moved restarted; do
		eventually status_has "map 'eu;rates' has an archive: archive-${map:0:10}-0123456789.snapshot in 'h4'"
		eventually status_has "stream 'orders' has archived the records of an earlier copy in 'h4/records-"
		[ $round = restarted ] || { stop h4 && start h4 --expect 3; }
	done
	[[ $(advice_of fault) == *"move it out of that directory"* ]]
	rm -r h4/archive-* h4/records-*
	eventually mosaik status
}

@test "status fails when only a consumer or a producer has survived the pool" {
	start h1
	mosaik stream create -q orders
	ready mosaik consume --as billing orders >/dev/null 2>consumer.err
	ready mosaik produce --follow --data spool plain </dev/null 2>producer.err
	mosaik produce --replicated orders -m first
	eventually mosaik status
	crash h1
	eventually status_has '^no-server: .* the last daemon was h1'
	run -69 mosaik status
	start h1
	eventually mosaik status
}

@test "a total outage names every dead daemon" {
	three
	ready mosaik consume logs >/dev/null 2>consumer.err
	eventually eval 'mosaik status -j | jq -e ".nodes | length == 4"'
	for host in h1 h2 h3; do crash $host; done
	eventually status_has '^no-server: .* the last daemons were h. .*, h. .*, h. '
	[ "$(mosaik status -j | jq -r '.absent[].host' | sort | xargs)" = 'h1 h2 h3' ]
}

@test "collectors of a destroyed stream exit with status 69, and keep what they have copied" {
	local collectors=() child
	start h1
	for name in shop archive; do mosaik stream create -q $name; done
	mosaik produce --replicated shop -m first
	background mosaik produce --collect shop --data one --replicated archive 2>one.err
	collectors+=("$pid")
	background mosaik produce --collect shop --data two --keep all copy 2>two.err
	collectors+=("$pid")
	for name in archive copy; do [ "$(mosaik consume $name --peek --from begin -c 1)" = first ]; done
	mosaik stream destroy shop --force
	for child in "${collectors[@]}"; do
		status_of "$child"
		[ "$exit_status" = 69 ]
	done
	for name in one two; do grep 'error\[destroyed\]' $name.err; done
	[ "$(mosaik consume archive --from begin --to end)" = first ]
}

@test "a watcher follows the successor of its store, unless that has other types" {
	start h1
	mosaik map create -q limits -T str:str
	ready mosaik map watch limits --initial >changes 2>watcher.err
	mosaik map destroy limits
	mosaik map create -q limits -T str:str
	mosaik map put limits uploads 10
	eventually grep 'uploads.10$' changes
	mosaik map destroy limits --force
	mosaik map create -q limits -T str:json
	status_of "$pid"
	[ "$exit_status" = 69 ]
	grep 'error\[destroyed\].*str:json' watcher.err
}
