#!/usr/bin/env bats
# mosaik-node rekey, and data of another network secret. rekey_service.bats moves a whole cluster.
# tests/run: sanitized
load helper

setup() {
	setup_network
	unset MOSAIK_NETWORK
	mosaik-key network >old
	mosaik-key network >new
	export MOSAIK_NETWORK_FILE=$PWD/old
	mkfifo silence
	wait=(-w "$(scaled 40)")
}

use() { MOSAIK_NETWORK_FILE=$PWD/$1; }
stop() { kill -"${1:-TERM}" "$pid" && status_of "$pid"; }
status_has() { [[ $(mosaik-status) == *"$1"* ]]; }
status_lacks() { mosaik-status >report && ! grep -F "$1" report; }
files() { find "$1" -type f -exec cksum {} + | sort; }

daemon() {
	ready mosaik-bootstrap -b "$(free_address)" --serve 'map conf --lan --expect 1' --serve 'stream events --keep all --lan --expect 1' \
		"$@" >/dev/null 2>daemon.err
}

# fill [OPTION OF THE DAEMON...]: the daemon is killed, so its last writes are only in the write-ahead log.
fill() {
	daemon "$@"
	mosaik-map put conf k old "${wait[@]}"
	seq 3 | mosaik-produce events --replicated "${wait[@]}"
	stop KILL
}

is_intact() {
	daemon "$@"
	[ "$(mosaik-map get conf k "${wait[@]}")" = old ]
	[ "$(mosaik-consume events --from begin -c 3 "${wait[@]}" | xargs)" = '1 2 3' ]
	! grep -E 'another network|damaged' daemon.err && stop
}

@test "a daemon reports the data of another secret at every start, and rekey replaces its empty stores" {
	for place in '' '--data data'; do
		read -ra data <<<"$place"
		use old
		fill "${data[@]}"
		use new
		for _ in 1 2; do
			daemon "${data[@]}"
			run -1 mosaik-map get conf k "${wait[@]}"
			for store in "map 'conf'" "stream 'events'"; do
				eventually status_has "$store has data of another network secret"
				eventually grep "warning: .*$store of another network secret.*'mosaik node rekey'" daemon.err
			done
			run -78 mosaik-node rekey old "${data[@]}"
			[[ $output == *'error[in-use]'* ]]
			stop
		done
		mosaik-key network >typo
		run -78 mosaik-node rekey typo "${data[@]}"
		run -78 mosaik-node rekey new "${data[@]}"
		run -0 --separate-stderr mosaik-node rekey old "${data[@]}"
		[ "$(xargs <<<"$output")" = 'map conf moved stream events moved locks all moved' ]
		run -0 --separate-stderr mosaik-node rekey old "${data[@]}" -o state
		[ "$(uniq <<<"$output")" = current ]
		is_intact "${data[@]}"
		rm -rf state
	done
}

@test "with require-expect, neither a store nor the lock group is bootstrapped beside the data of another secret" {
	daemon --require-expect --expect 1
	mosaik-map put conf k old "${wait[@]}"
	mosaik-group lock job "${wait[@]}" -- true
	stop
	use new
	daemon --require-expect --expect 1
	for store in "map 'conf'" 'the lock group'; do eventually grep "$store of another.*no empty one is bootstrapped" daemon.err; done
	run ! mosaik-map put conf k new -W 3
	run ! mosaik-group lock job -W 1 -- true
	stop
	use old
	daemon --require-expect --expect 1
	[ "$(mosaik-map get conf k "${wait[@]}")" = old ]
	run ! grep 'another network' daemon.err
}

@test "writes under the new secret need --force and are kept, and a replica keeps its node key" {
	replica() { ready mosaik-map serve conf --lan --expect 1 --data data 2>serve.err; }
	for secret in old new; do
		use $secret
		replica
		mosaik-map put conf k $secret "${wait[@]}"
		mosaik-map members conf -o id >$secret.id
		stop
	done
	grep 'mosaik node rekey' serve.err
	before=$(files data)
	run -78 mosaik-node rekey old --data data
	[[ $output == *"map 'conf' has writes under the new secret"* && $(files data) == "$before" ]]
	mosaik-node rekey old --data data --force
	test -s data/replaced-*/data.mdb
	replica
	[ "$(mosaik-map get conf k "${wait[@]}")" = old ]
	mosaik-map members conf -o id | cmp - old.id
}

@test "the refusal and --force name every store with writes under the new secret" {
	for place in '' '--data data'; do
		read -ra data <<<"$place"
		for secret in old new; do
			use $secret
			fill "${data[@]}"
			[ $secret = new ] || old_map=$(grep -rlx 'kind map' --include label "${data[1]:-state}")
		done
		run -78 mosaik-node rekey old "${data[@]}"
		[[ $output == *"map 'conf' has writes"*"its old directory is '"*"${old_map%/label}'"* ]]
		[[ $output == *"stream 'events' has writes"* ]]
		run -0 mosaik-node rekey old "${data[@]}" --force
		[[ $output == *"map 'conf' has writes"* && $output == *"stream 'events' has writes"* ]]
		rm -rf state
	done
}

@test "rekey never advises deleting the old directory of a store that has rejoined under the new secret" {
	for place in '' '--data data'; do
		read -ra data <<<"$place"
		use old
		fill "${data[@]}"
		old_map=$(dirname "$(grep -rlx 'kind map' --include label "${data[1]:-state}")")
		cp -a "$old_map" outdated
		use new
		mosaik-node rekey old "${data[@]}"
		run -0 mosaik-node rekey old "${data[@]}"
		[[ $output == *"not swapped"* ]]
		mkdir -p "${old_map%/*}"
		mv outdated "$old_map"
		before=$(files "${data[1]:-state}")
		run -78 mosaik-node rekey old "${data[@]}"
		[[ $output == *"all other voters must be up"* && $output != *delete* && $(files "${data[1]:-state}") == "$before" ]]
		rm -rf state
	done
}

@test "hosts that were started before their rekey have only the history's id, and are still moved" {
	host() {
		background mosaik-bootstrap -b 127.0.0.1:0 --require-expect --data "d$1" --serve 'map conf --lan --expect 3' >/dev/null 2>"$1.err"
		hosts[$1]=$pid
	}
	stop_all() { for pid in "${hosts[@]}"; do stop KILL; done; }
	all_vote() { has_voter_set 3 mosaik-map status conf; }
	histories() { [ "$(mosaik-map members conf -L | wc -l)" = 3 ] && [ "$(cat d[23]/*/label | grep -cx 'kind map')" = 4 ]; }
	for n in 1 2 3; do host $n; done
	mosaik-map put conf k old "${wait[@]}"
	eventually all_vote
	stop_all
	use new
	mosaik-node rekey old --data d1
	for n in 1 2 3; do host $n; done
	eventually histories
	eventually status_has "rekey' on the hosts that have"
	stop_all
	for n in 2 3; do mosaik-node rekey old --data "d$n"; done
	for n in 1 2 3; do host $n; done
	[ "$(mosaik-map get conf k "${wait[@]}")" = old ]
}

@test "an unfinished rekey must be completed before it is reversed" {
	needs_strace
	fill
	seq 3 | mosaik-produce edge --data spool --enqueue
	for place in '' '--data spool'; do
		read -ra data <<<"$place"
		if [ "$place" ]; then step=1; else step=2; fi
		for fault in signal=KILL error=ENOSPC; do
			use new
			run ! strace -o trace -e inject="rename,renameat2:$fault:when=$step" mosaik-node rekey old "${data[@]}"
			before=$(files "${data[1]:-state}")
			use old
			run -78 mosaik-node rekey new "${data[@]}" --force
			[[ $output == *'unfinished rekey'* && $(files "${data[1]:-state}") == "$before" ]]
			mosaik-node rekey old "${data[@]}" --network-file new
			mosaik-node rekey new "${data[@]}"
		done
	done
	is_intact
	ready mosaik-produce edge --data spool <>silence
	[ "$(mosaik-consume edge --as reader -c 3 "${wait[@]}" | xargs)" = '1 2 3' ]
}

@test "after a rekey, one backup needs --force" {
	fill
	daemon
	mosaik-backup save all.mosaik conf "${wait[@]}"
	stop
	use new
	mosaik-node rekey old
	daemon
	run -65 mosaik-backup save all.mosaik conf "${wait[@]}"
	mosaik-backup save --force all.mosaik conf "${wait[@]}"
	mosaik-backup save all.mosaik conf "${wait[@]}"
}

@test "the fault ends when the old directory is deleted" {
	ready mosaik-map serve conf --lan --data data
	mosaik-map put conf k old "${wait[@]}"
	stop
	label=$(echo data/*/label)
	use new
	ready mosaik-map serve conf --lan --expect 1 --data data 2>serve.err
	eventually status_has 'mosaik node rekey'
	rm -r "${label%/*}"
	eventually status_lacks 'mosaik node rekey'
}

producers() {
	ready mosaik-produce edge --data data --keep 1M <>silence 2>edge.err
	edge=$pid
	ready mosaik-produce all --collect edge --data data 2>collector.err
}

@test "a producer reports the spool of another secret, and a collector keeps its consumer group" {
	seq 3 | mosaik-produce edge --data data --enqueue
	producers
	[ "$(mosaik-consume all --as reader -c 3 "${wait[@]}" | xargs)" = '1 2 3' ]
	edge_is_drained() { [ "$(mosaik-catalog backlog edge -o records)" = 0 ]; }
	eventually edge_is_drained
	stop
	pid=$edge stop
	echo 4 | mosaik-produce edge --data data --enqueue
	use new
	ready mosaik-produce edge --data data --keep 1M <>silence 2>edge.err
	grep 'mosaik node rekey' edge.err
	eventually status_has "stream 'edge' has a spool of another network secret"
	stop
	mosaik-node rekey old --data data
	producers
	[ "$(mosaik-consume all --as reader -c 1 "${wait[@]}")" = 4 ]
	eventually edge_is_drained
}

@test "the file first-id of a stored sample is read" {
	tar --no-same-owner -xf "$BATS_TEST_DIRNAME/../stores/rekeyed-1.tar.gz"
	use_sample_network stored
	producers
	[ "$(mosaik-consume all --as reader -c 1 "${wait[@]}")" = 4 ]
}

@test "rekey can be repeated after a crash or a full disk at each step" {
	needs_strace
	fill
	cp -a state sample
	use new
	for fault in rename,renameat,renameat2:signal=KILL fsync:error=ENOSPC fdatasync:signal=KILL; do
		for ((step = 1; ; step++)); do
			rm -r state && cp -a sample state
			strace -o trace -e inject="$fault:when=$step" mosaik-node rekey old >/dev/null 2>&1 || true
			grep -qE 'INJECTED|killed by' trace || break
			mosaik-node rekey old >/dev/null
			(cd state && find . | sort) >"names"
			[ -e expected ] || { cp names expected && is_intact; }
			cmp names expected
			run -64 --separate-stderr mosaik-node recover --no-local -W 1ms -o state,version
			[ "$output" = "${versions:=$output}" ]
		done
		[ "$step" -gt 1 ]
	done
	is_intact
}

@test "damaged stores stay damaged, archives follow their store, and an unlabelled store is refused" {
	fill --data data
	map=$(dirname "$(grep -lx 'kind map' data/*/label)")
	stream=$(dirname "$(grep -lx 'kind stream' data/*/label)")
	use new
	mv "$map/label" label
	run -78 mosaik-node rekey old --data data
	[[ $output == *"'$map' has no label"* ]]
	mv label "$map/label"
	rm "$map/wal"
	yes | head -c 65536 >"$stream/data.mdb"
	touch "data/archive-${map:5:10}-0123456789.snapshot"
	mosaik-node rekey old --data data
	daemon --data data
	eventually grep "write-ahead log of map 'conf' is missing" daemon.err
	eventually status_has "stream 'events' is not served: its damaged data"
	eventually status_has "map 'conf' has an archive"
}

@test "root keeps the owner of each spool in a shared directory" {
	mkdir -m 1777 data
	chown 1000 old && setpriv --reuid 1000 test -w data || skip "needs root"
	chown 0 old
	seq 3 | mosaik-produce s --data data --enqueue
	chown -R 1000:1000 data/*
	use new
	mosaik-node rekey old --data data
	[ -z "$(find data -mindepth 1 ! -uid 1000 -o -mindepth 1 ! -gid 1000)" ]
}
