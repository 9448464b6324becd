#!/usr/bin/env bats
# Status, health checks and counts must not look fine while a disk is full, a pool is gone or jobs wait.
# tests/run: sanitized
# shellcheck disable=SC2154  # helper.bash sets pid
load helper
load gateway
load pool

has_problem() { mosaik-status -j | jq -e "any(.problems[]; $1)"; } # FILTER
has_metric() { mosaik-catalog metrics "$1" | grep -x "mosaik_$2"; } # PEER PATTERN
fill() { run ! dd if=/dev/zero of=disk/filler bs=1M; }

# reports_full_disk: the data directory is `d`.
reports_full_disk() {
	eventually mosaik-status
	fill
	eventually has_problem '.problem == "disk-full"'
	rm disk/filler
	eventually mosaik-status
}

@test "a full disk is a problem for an idle stream" {
	small_disk 48m
	ready mosaik-stream serve s --data d --keep all --expect 1 --lan 2>serve.err
	mosaik-produce --replicated -m record s -w "$(scaled 60)"
	reports_full_disk
}

@test "a full disk is a problem for a daemon that is only a lock server" {
	small_disk 16m
	ready mosaik-bootstrap -b "$(free_address)" --data d >/dev/null 2>daemon.err
	reports_full_disk
}

@test "a full disk is a problem for an idle producer" {
	small_disk 16m
	mkfifo input
	background mosaik-produce --data d --keep 1M s <>input 2>producer.err
	reports_full_disk
}

@test "a full disk is a problem for an idle publisher" {
	small_disk 16m
	daemon 'stream s --keep all'
	mkfifo input
	background mosaik-produce --replicated --data d s -w "$(scaled 60)" <>input 2>publisher.err
	echo record >input
	eventually eval 'mosaik-stream info s -o records | grep -x 1'
	reports_full_disk
}

@test "a placed store is unavailable while its daemon runs without --pool" {
	start h1
	mosaik map create -q conf
	eventually grep -q conf h1/known-stores.2
	stop h1
	ready mosaik-bootstrap --name h1 --data h1 >/dev/null 2>plain.err
	eventually has_problem '.severity == "unavailable" and (.text | test("conf")) and (.advice | test("--pool"))'
	has_metric h1 'troubles 1'
	grep -e --pool plain.err
	kill "$pid" && status_of "$pid"
	start h1
	eventually mosaik-status conf
}

@test "without its pool, a network is unavailable for status, metrics and the gateway, although another node runs" {
	ready mosaik-bootstrap --name relay --data relay >/dev/null 2>relay.err
	gateway g
	eventually get 200 ../health
	start h1
	mosaik map create -q conf
	eventually grep -q conf relay/known-stores.2
	eventually post 200 map/conf/len
	stop h1
	eventually has_problem '.severity == "unavailable" and (.text | test("conf"))'
	has_metric relay 'absent{kind="map",name="conf",id=.*} 1'
	eventually get 503 ../health
	get 200 ../metrics
	grep -x 'mosaik_gateway_connected 0' <<<"$reply"
	start h1
	eventually get 200 ../health
}

@test "the entries of a queue are its jobs in any state, in every listing and metric" {
	start h1
	mosaik pqueue create -q jobs
	mosaik pqueue add jobs 0 one
	mosaik pqueue add jobs 0 two --delay 1h
	[ "$(mosaik pqueue info jobs -o entries)" = 2 ]
	mosaik catalog groups -o store,entries | grep -x $'jobs\t2'
	has_metric h1 'store_entries{kind="pqueue",store="jobs"} 2'
	has_metric h1 'store_jobs_ready{kind="pqueue",store="jobs"} 1'
}

@test "a new leader and a restarted producer count only the records that they write" {
	for count in 5 3; do
		start h1
		mosaik stream create -q replicated --if-absent
		seq "$count" | mosaik-produce --replicated replicated -w "$(scaled 60)"
		eventually has_metric h1 "produced_records_total{stream=\"replicated\"} $count"
		background mosaik-produce --name own --data journal --keep 1M --linger inf plain < <(seq "$count") 2>>producer.err
		eventually has_metric own "produced_records_total{stream=\"plain\"} $count"
		kill "$pid" && status_of "$pid"
		stop h1
	done
}
