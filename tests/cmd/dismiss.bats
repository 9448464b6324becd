#!/usr/bin/env bats
# What daemons remember about losses and dismissals, through crashes, stops and wiped disks. faults.bats has the faults themselves.
# shellcheck disable=SC2154  # helper.bash sets pid, and `daemon` sets pid_NAME
load helper

daemon() { # NAME OPTION...
	local name=$1 at=at_$1 metrics=metrics_$1
	[ -n "${!at:-}" ] || declare -g "$at=$(free_address)" "$metrics=$(free_address)"
	ready mosaik-bootstrap -b "${!at}" --metrics "${!metrics}" --name "$name" --data "$name" "${@:2}" >/dev/null 2>>"$name.err"
	declare -g "pid_$name=$pid"
}

producer() {
	ready mosaik-produce --name a --data spool --retry 1 --follow "$@" jobs 2>>producer.err </dev/null
	producer=$pid
}

stop() { kill "$1" && status_of "$1"; }
crash() { kill -KILL "$1" && status_of "$1"; }
reports() { mosaik-status | tee status.err | grep "$1"; }
omits() { reports '^status: ' && ! grep "$1" status.err; }
has_row() { mosaik-status -j | jq -e "any(.backlogs[]; $1)"; }
metrics() { local at=metrics_$1 && curl -sS --noproxy '*' "${!at}/metrics"; }
exports() { metrics "$1" | tee metrics.err | grep "^mosaik_$2"; }

fail_one() {
	echo bad | mosaik-produce --data spool --enqueue jobs
	run mosaik-consume --as g -c 1 jobs -- false
	eventually has_row '.group == "g" and .failed == 1 and .lag == 0'
}

# The daemons a and b know a stopped producer with one failed record.
leave_failure() {
	daemon a
	daemon b -p "$at_a"
	producer
	fail_one
	stop "$producer"
	eventually exports a 'backlog_failed_records.*"spool"} 1'
}

@test "the counts of a stopped producer are exported once, and survive the crash of its daemon" {
	leave_failure
	eventually grep -qa jobs b/known-stores.spools
	eventually eval '! exports b backlog_failed'
	crash "$pid_a"
	eventually reports '^failed: the spool .* has 1 failed record'
	eventually exports b 'backlog_failed_records.*"spool"} 1'
}

@test "without --all, a dismissal clears the loss of a running or stopped producer, and keeps its failed record" {
	damage() { : >"$(echo spool/*/)framing" && producer && eventually reports '^lost: '; }
	leave_failure
	damage
	mosaik-node dismiss jobs
	omits '^lost'
	stop "$producer"
	damage
	stop "$producer"
	mosaik-node dismiss jobs
	omits '^lost'
	reports '^failed: the spool .* has 1 failed record'
	producer
	eventually has_row '.group == "g" and .failed == 1'
	[ "$(mosaik-node retry jobs)" = 'retrying 1 record' ]
}

@test "a daemon that was down during a dismissal learns it from the others" {
	leave_failure
	stop "$pid_a"
	mosaik-node dismiss jobs --all
	crash "$pid_b"
	daemon b -p "$at_a"
	daemon a
	eventually eval '! exports a backlog_failed'
	omits '^failed'
}

@test "an old dismissal that only a stopped daemon has hides no later failure" {
	leave_failure
	mosaik-node dismiss jobs --all
	stop "$pid_b"
	producer
	eventually has_row '.group == "g" and .failed == 0'
	fail_one
	stop "$producer"
	stop "$pid_a"
	daemon b
	producer
	eventually exports b 'absent{kind="daemon"'
	eventually has_row '.group == "g"'
	stop "$producer"
	eventually reports '^failed: the spool .* has 1 failed record'
}

@test "a dismissal survives an immediate crash; a producer warns if no daemon can keep its counts" {
	producer
	fail_one
	stop "$producer"
	grep "no daemon is running, so 'mosaik status' cannot report" producer.err
	producer
	mosaik-node dismiss jobs --all
	crash "$producer"
	producer
	has_row '.group == "g" and .failed == 0'
}

@test "dismiss exits with status 124 if a node does not confirm it" {
	producer
	fail_one
	mkdir -p "$(echo spool/*/)spool-epoch/obstacle"
	background mosaik-node dismiss jobs --all 2>dismiss.err
	eventually has_row '.group == "g" and .failed == 0'
	crash "$producer"
	status_of "$pid"
	[ "$exit_status" = 124 ]
	grep -F 'error[indeterminate]' dismiss.err
}

@test "dismiss exits with status 77 without the permission" {
	unset MOSAIK_NETWORK
	mosaik-key network >net
	export MOSAIK_NETWORK_FILE=$PWD/net
	mosaik-access init ca --enforce
	mosaik-access issue ca a --allow all >a.host
	mosaik-access issue ca reader --allow read:stream/jobs >reader.host
	export MOSAIK_HOST_FILE=$PWD/a.host
	address=$(free_address)
	producer -b "$address"
	fail_one
	MOSAIK_HOST_FILE=$PWD/reader.host run -77 mosaik-node dismiss jobs --all --no-local -p "$address"
	[[ $output == *'this host lacks the permission'* ]]
	has_row '.failed == 1'
}

@test "a producer without a data directory leaves its counts with a daemon" {
	daemon a
	background mosaik-consume --as g jobs -- false 2>worker.err
	eventually reports ' other '
	run ! mosaik-produce --retry 1 jobs <<<bad
	eventually reports '^failed: the spool .*(memory) .* has 1 failed record'
	mosaik-node dismiss jobs
	omits '^failed'
}

@test "a producer that stops together with the only daemon has not vanished" {
	daemon a
	producer
	eventually grep -qa jobs a/known-stores.spools
	kill -STOP "$pid_a"
	kill "$pid_a" "$producer"
	eventually compgen -G 'spool/*/clean'
	kill -CONT "$pid_a"
	status_of "$producer"
	status_of "$pid_a"
	daemon a
	eventually mosaik-status
}

@test "every kind that returns at once with its key, but without its data, is reported until that is accepted" {
	local kind serve=(--serve 'stream stream --keep all --lan') kinds=(map set vec cell once pqueue group)
	for kind in "${kinds[@]}"; do serve+=(--serve "$kind $kind --lan"); done
	has_replaced() { [ "$(metrics "$1" | grep -c '^mosaik_absent.* 1$')" = "$2" ]; }
	for name in host producer; do mosaik-key gen $name.key; done
	daemon a
	daemon b -p "$at_a"
	daemon wiped -p "$at_a" -i host.key "${serve[@]}"
	eventually mosaik-status stream "${kinds[@]}"
	producer -i producer.key
	for name in a b; do eventually grep -qa jobs $name/known-stores.2; done
	cp b/known-stores.2 outdated
	crash "$pid_wiped"
	crash "$producer"
	rm -r wiped spool
	daemon wiped -p "$at_a" -i host.key "${serve[@]}"
	producer -i producer.key
	for name in a b; do eventually has_replaced $name 9; done
	reports "^replaced: the producer of stream 'jobs'"
	for kind in stream "${kinds[@]}"; do grep "^replaced: $kind '$kind' may have lost its data" status.err; done
	stop "$pid_b"
	for name in jobs stream "${kinds[@]}"; do mosaik-node dismiss "$name"; done
	cp outdated b/known-stores.2 # as after a crash before its last write
	daemon b -p "$at_a"
	eventually has_replaced b 0
	eventually omits '^replaced'
}

@test "a store without a name is remembered by its id" {
	daemon a
	ready mosaik-bootstrap --serve 'map conf --lan' --no-names --data hidden >/dev/null 2>hidden.err
	eventually grep -qa 'store ' a/known-stores.2
	crash "$pid"
	eventually reports "^absent: no node serves store '"
	mosaik-node dismiss "$(mosaik-status -j | jq -r '.absent[] | select(.kind == "store").absent')"
	omits '^absent: no node'
}

@test "status waits for the election after the leader of the lock group has stopped" {
	# A reluctant server may lead briefly, and would leave a healthy group of one voter when it stops.
	find_permanent_leader() {
		mosaik-status -j | jq -e 'any(.stores[]; .up == 3 and .health == "good")' &&
			mosaik-group members --locks -j | jq -ser '.[] | select(.role == "leader" and .preference == "normal").host' >leader
	}
	daemon a
	for name in b c; do daemon $name -p "$at_a"; done
	eventually find_permanent_leader
	leader=pid_$(<leader)
	stop "${!leader}"
	run -1 mosaik-status
}

@test "the metrics have the version, and count commits and syncs" {
	value() { metrics a | sed -n "s/^mosaik_$1 //p"; }
	daemon a --serve 'map conf --lan'
	mosaik-map put conf key 0 -w "$(scaled 60)"
	exports a "build_info{version=\"$(mosaik-status -j | jq -r '.nodes[0].version')\"} 1"
	commits=$(value commits_total) syncs=$(value syncs_total)
	for n in 1 2 3; do mosaik-map put conf key $n; done
	[ "$(value commits_total)" = $((commits + 3)) ]
	[ "$(value syncs_total)" -gt "$syncs" ]
	[ "$(value failed_requests_total)" = 0 ]
}

@test "a stopped spool that is moved stays the same, and one that is wiped was replaced" {
	visit() { # DIRECTORY
		ready mosaik-produce --name a --data "$1" --follow "${options[@]}" $kind 2>>producer.err </dev/null
		eventually grep -qa "/$1" a/known-stores.spools
		stop "$pid"
	}
	daemon a
	for kind in plain replicated; do
		options=()
		[ $kind = plain ] || options=(--replicated)
		seq 3 | mosaik-produce --data old-$kind --enqueue $kind
		visit old-$kind
		mv old-$kind new-$kind
		visit new-$kind
		omits "old-$kind\|^replaced"
		rm -r new-$kind
		ready mosaik-produce --name a --data new-$kind --follow "${options[@]}" $kind 2>>producer.err </dev/null
		eventually reports "^replaced: the spool .*new-$kind.* 3 records"
		exports a "backlog_stalled.stream=\"$kind\".* 1$"
		mosaik-node dismiss $kind | grep 'with 3 waiting, 0 lost'
		omits '^replaced'
	done
}

@test "a daemon exports what a producer and a replica know on hosts without a daemon" {
	daemon a --serve 'map conf --lan'
	mosaik-map put conf key 0 -w "$(scaled 60)"
	ready mosaik-map serve solo --lan --name far --data solo -p "$at_a" 2>solo.err
	eventually grep -qa conf solo/known-stores.2
	crash "$pid_a"
	rm -r a
	daemon a --serve 'map conf --lan'
	ready mosaik-produce --name edge --data spool --retry 1 --follow jobs 2>producer.err </dev/null
	fail_one
	eventually exports a 'backlog_failed_records.*group="g",host="edge"} 1'
	eventually exports a 'absent.*name="conf".* 1$'
}

@test "options that do not fit a store's data are a fault after a reload and after a restart" {
	echo 'serve pqueue q --lan --capacity 5' >conf
	daemon a --config conf
	mosaik-pqueue push q 1 k v -w "$(scaled 60)"
	sed -i s/5/6/ conf
	kill -HUP "$pid_a"
	eventually reports "^fault: .*'q' needs a migration"
	stop "$pid_a"
	daemon a --config conf
	eventually reports "^fault: .*'q' is not served: its data has other options"
}

@test "a collector that ends with an error has stalled" {
	daemon a --serve 'stream all --keep all --lan'
	printf '%1500000s\n' x | mosaik-produce --data spool --enqueue jobs
	producer
	run -65 mosaik-produce --data collected --collect jobs --replicated all
	eventually reports '^stalled: the spool .*collected.* ended with an error'
}

@test "without a quorum, an idle worker exits with 69, and status does not advise a removal" {
	daemon a --expect 2 --serve 'pqueue q --lan'
	daemon b -p "$at_a" --expect 2 --serve 'pqueue q --lan'
	daemon c -p "$at_a" --expect 2 --serve 'pqueue q --lan'
	eventually eval 'mosaik-status -j q | jq -e "all(.stores[]; .up == 3 and .health == \"good\")"'
	crash "$pid_b"
	crash "$pid_c"
	run -69 mosaik-pqueue work q --idle 10ms -- true
	eventually reports '^voter-down: .*cannot be removed without a quorum'
}
