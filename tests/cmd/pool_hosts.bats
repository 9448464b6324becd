#!/usr/bin/env bats
# Placed stores on several hosts, which fail.
# tests/run: long
# shellcheck disable=SC2154  # bats sets $stderr
load helper
load pool

@test "concurrent creations use every zone, and balance the hosts of each" {
	local zones=(- a a b b c) creators=()
	for n in {1..5}; do start "h$n" --expect 3 --zone "${zones[n]}"; done
	eventually has_voter_set 5 mosaik group status --pool
	for client in {1..4}; do
		background bash -c "for n in {1..5}; do mosaik map create m$client-\$n || exit; done"
		creators+=("$pid")
	done
	for creator in "${creators[@]}"; do status_of "$creator" && [ "$exit_status" = 0 ]; done
	mosaik catalog stores -j >stores
	[ "$(jq -c '.zones | sort' stores | uniq -c | xargs)" = '20 [a,b,c]' ]
	[ "$(jq -r '.hosts[]' stores | sort | uniq -c | xargs)" = '10 h1 10 h2 10 h3 10 h4 20 h5' ]
}

@test "a host that has missed a destroy and a re-creation deletes its old copy" {
	three
	start h4 --expect 3 -t new
	mosaik map create conf --on bootstrap
	mosaik map put conf old 1
	crash h3
	mosaik map destroy conf --force
	mosaik map create conf --replicas 1 --on new
	start h3 --expect 3
	eventually has_copies 1
	[ "$(mosaik map len conf)" = 0 ]
	eventually mosaik status
	mosaik backup save saved
}

@test "the default of three replicas is not lowered for a host that is down" {
	three
	stop h3
	run -75 --separate-stderr mosaik map create conf
	[[ $stderr == *"it needs 3 hosts, and the pool has 2 for it. Other daemons: 1 down (h3)"* ]]
}

@test "a successor takes over the stores of its host, and is unhealthy until then" {
	three
	mosaik map create conf
	mosaik stream create orders
	mosaik map put conf k v
	mosaik produce --replicated orders -m record
	crash h3
	rm -r h3
	address=$(free_address)
	start h3 --expect 3 --metrics "$address"
	eventually curl -fs "http://$address/health"
	has_copies 6
	eventually mosaik status
	crash h1
	[ "$(mosaik map get conf k -w "$(scaled 20)")" = v ]
	[ "$(mosaik consume orders --peek --from begin --to end -w "$(scaled 20)")" = record ]
}

@test "the records follow a change of the host name" {
	three
	mosaik map create conf
	stop h3
	start h3 --expect 3 --name renamed
	is_renamed() { column conf hosts | grep renamed; }
	eventually is_renamed
}

@test "a lost registry is filled again, with its tombstones" {
	three
	mosaik map create kept
	mosaik map create gone
	mosaik map put kept k v
	stop h3
	mosaik map destroy gone --force
	stop h1 && stop h2
	for host in h1 h2 h3; do rm -r "$(registry_of "$host")"; done
	three
	eventually has_copies 3
	mosaik map create kept
	[ "$(mosaik map get kept k)" = v ]
	eventually mosaik status
}

@test "without a quorum of the registry, a sole replica is listed and answers local reads" {
	three
	mosaik map create conf --replicas 1
	mosaik map put conf k v
	host=$(column conf hosts)
	mosaik map create later # every host founds it, so each has stored that the earlier record is committed
	stop "$host" # after a crash, a local read may lack the last writes
	for each in h1 h2 h3; do [ "$each" = "$host" ] || crash "$each"; done
	start "$host" --expect 3
	is_read_locally() { [ "$(mosaik map get conf k -L)" = v ]; }
	eventually is_read_locally
	eventually has_column conf source,state $'placed\tdown'
}

@test "destroy waits for a dead sole host until it is removed" {
	three
	start h4 --expect 3 -t far
	eventually mosaik map create conf --replicas 1 --on far
	crash h4
	run -124 --separate-stderr mosaik map destroy conf --force -W "$(scaled 2)"
	[[ $stderr == *"Missing: h4"* ]]
	eventually mosaik node remove h4
	mosaik map create conf
	start h4 --expect 3 -t far
	eventually has_copies 3
}

@test "creating needs serve for that name, on the client and on the hosts" {
	mosaik access init ca
	issue() { mosaik access issue ca "$1" "${@:2}" >"$1.host" && chmod 600 "$1.host"; }
	issue h1 --allow serve:pool/all --allow 'serve:map/*'
	issue admin --allow serve:map/conf --allow serve:set/conf
	issue writer --allow 'write:*/*'
	start h1 --host-file h1.host
	MOSAIK_HOST_FILE=admin.host mosaik map create -q conf
	MOSAIK_HOST_FILE=writer.host mosaik map put conf k v
	MOSAIK_HOST_FILE=writer.host run -77 mosaik map destroy conf --force
	MOSAIK_HOST_FILE=admin.host run -77 mosaik map create other
	MOSAIK_HOST_FILE=admin.host run -75 --separate-stderr mosaik set create conf
	[[ $stderr == *"1 without the permission"* ]]
	MOSAIK_HOST_FILE=writer.host run -77 mosaik bootstrap --pool --data other
}

@test "a split registry is resolved, and destroy --id chooses between two stores of one name" {
	start h1
	mosaik map create conf
	mosaik map put conf host h1
	first=$(column conf id)
	stop h1
	start h2
	mosaik map create conf
	mosaik map put conf host h2
	start h1
	is_refused() { [[ $(mosaik set create other -w 1 2>&1) = *'error[conflict]'* ]]; }
	eventually is_refused
	history=$(mosaik group status --pool | sed -n 's/^conflict.\([0-9a-f]*\):.*/\1/p' | head -n 1)
	mosaik group resolve --pool --discard "$history"
	is_ambiguous() { [[ $(mosaik map destroy conf --force -w 1 2>&1) = *'error[ambiguous]'* ]]; }
	has_both() { mosaik status | grep 'was created twice'; }
	eventually has_both
	is_ambiguous
	mosaik map destroy conf --force --id "${first:0:10}"
	eventually has_copies 1
	[ "$(mosaik map get conf host)" = h2 ]
}
