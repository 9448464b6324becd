#!/usr/bin/env bats
# Settings in a store's own log: lower limits under running clients, restarts, the upgrade, and an outdated registry.
# tests/run: long
# shellcheck disable=SC2154  # bats sets $stderr
load helper
load gateway
load pool

has_lines() { [ "$(wc -l <"$2")" = "$1" ]; }
has_info() { [ "$(mosaik "$1" info "$2" -o "$3" | xargs)" = "$4" ]; }
push() { mosaik pqueue push jobs 5 "$1" "$(printf '%*s' "$2" x)"; }

# survives_lower_limit LOWER RAISE SIZE STATUS: 20 jobs of SIZE bytes wait behind a busy worker while the first option is in force.
survives_lower_limit() {
	local job clients=() client
	gateway api
	clients+=("$pid")
	ready mosaik pqueue watch jobs -o key >watched 2>watch.err
	clients+=("$pid")
	ready mosaik pqueue serve jobs --reader --data reader "${@:5}" </dev/null 2>reader.err
	clients+=("$pid")
	mkfifo go
	exec 8<>go
	background mosaik pqueue work jobs -- sh -c 'read -r _ <go; echo "$MOSAIK_KEY" >>finished' 2>work.err
	clients+=("$pid")
	for job in {10..29}; do push "job$job" "$3"; done

	mosaik pqueue edit jobs "$1"
	has_info pqueue jobs entries 20
	run ! push refused "$3"
	run ! mosaik pqueue push jobs 9 refused "$(printf '%*s' "$3" x)" --evict
	post "$4" pqueue/jobs/push '{"priority":9,"key":"refused","value":"x"}'
	echo >&8
	eventually has_info pqueue jobs entries 19
	run ! push refused "$3"

	mosaik pqueue edit jobs "$2"
	push job30 "$3"
	post 200 pqueue/jobs/push '{"priority":9,"key":"job31","value":"x"}'
	for job in {11..31}; do echo; done >&8
	eventually has_lines 22 finished
	[ "$(sort finished | xargs)" = "$(echo job{10..31})" ]
	eventually grep -qx job31 watched
	[ "$(sort -u watched | xargs)" = "$(echo job{10..31})" ]
	for client in "${clients[@]}"; do is_running "$client"; done
	eventually mosaik status
}

@test "a capacity is lowered below the content and raised again, and no client restarts or loses a job" {
	start h1
	mosaik pqueue create jobs -q --capacity 100
	survives_lower_limit --capacity=5 --capacity=50 1 409 --capacity 100
}

@test "a quota is lowered below the content and raised again, and no client restarts or loses a job" {
	start h1
	mosaik pqueue create jobs -q --quota 1M
	survives_lower_limit --quota=64K --quota=2M 8000 503
}

@test "stored settings open from a snapshot and from the log, and a queue above its limits keeps its jobs" {
	tar -xzf "$BATS_TEST_DIRNAME/../stores/settings-1.tar.gz" --no-same-owner
	use_sample_network stored
	start h1 --tag eu
	eventually has_info pqueue jobs entries,capacity,quota '4 2 65536'
	eventually has_info stream orders keep,attempts,on '2M 2 eu'
	[ "$(mosaik pqueue ls jobs -o key | sort | xargs)" = 'a b c large' ]
	run ! mosaik pqueue push jobs 9 d x
	mosaik pqueue edit jobs --capacity none --quota none
	mosaik pqueue push jobs 9 d x
}

@test "an edit leaves a new queue unused, so destroy needs no --force" {
	start h1
	mosaik pqueue create jobs -q --replicas 1
	mosaik pqueue edit jobs --replicas 1 --capacity 5
	mosaik pqueue destroy jobs
}

@test "the attempts of a stream change for a consumer group that is running" {
	start h1
	mosaik stream create orders -q --keep all --attempts 1000
	ready_before mosaik consume --as billing orders -- sh -c 'echo >>tried; exit 1' 2>consume.err
	mosaik stream edit orders --attempts 2
	mosaik produce --replicated orders -m record
	has_failed() { [ "$(mosaik stream failed orders -o attempts)" = 2 ]; }
	eventually has_failed
	has_lines 2 tried
}

@test "a store of 0.7 keeps the number of its replicas in its log" {
	tar -xzf "$BATS_TEST_DIRNAME/../stores/release-7.tar.gz" --no-same-owner
	use_sample_network stored
	start h1
	start h2
	start h3
	eventually mosaik map scale conf --replicas 3
	has_column conf replicas 3
	has_info map conf replicas 3
	mosaik map edit conf --replicas 1 --quota 1M
	has_info map conf replicas,quota '1 1048576'
	has_column conf replicas 1
}

@test "an outdated registry deletes no copy, and gets the settings back from the store" {
	local host
	three --tag eu
	mosaik map create conf --replicas 1
	mosaik map put conf k v
	for host in h1 h2 h3; do stop "$host"; done
	for host in h1 h2 h3; do cp -a "$(registry_of "$host")" "$host.registry"; done
	three --tag eu
	run -75 mosaik map edit conf --on us
	mosaik map edit conf --replicas 3 --on eu
	for host in h1 h2 h3; do stop "$host"; done
	for host in h1 h2 h3; do
		registry=$(registry_of "$host")
		rm -r "$registry"
		mv "$host.registry" "$registry"
	done
	three --tag eu
	eventually has_column conf replicas 3
	eventually has_voter_set 3 mosaik map status conf
	eventually mosaik status
	has_copies 3
	run ! grep deleting h1.err h2.err h3.err
}

@test "the quota of a serve line gives way to an edit once the store is adopted" {
	start h1 --serve 'map conf --quota 64K --expect 1'
	mosaik map adopt conf
	head -c 100000 /dev/zero >large
	run ! mosaik map put conf k - <large
	mosaik map edit conf --quota 1M
	mosaik map put conf k - <large
}
