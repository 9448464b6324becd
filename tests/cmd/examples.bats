#!/usr/bin/env bats
# The examples at the end of each program's manual do what they show. They are typed in order, as a reader types them; those
# of mosaik-produce and mosaik-consume run side by side, each in a terminal of its own.
load helper
load typist

teardown() { leave; teardown_network; }

man=$BATS_TEST_DIRNAME/../../man

# Ids, addresses and times are another reader's: here they may be any.
eval "$(declare -f rendered | sed '1s/rendered/printed/')"
rendered() { printed "$@" | sed -E 's/\b[0-9a-f]{10}\b|\b[0-9a-f]{64}$|192\.0\.2\.[79]:[0-9]+/.../g; s/(-|[0-9.]+) +[0-9]+\.[0-9]+( +[a-z0-9]+)?$/... ...\2/'; }

# meet: all terminals have the network file, and know a peer
meet() {
	mosaik-key network >net
	export MOSAIK_NETWORK_FILE=$PWD/net
	MOSAIK_NETWORK='' ready mosaik-bootstrap -q -b "$(free_address)" >address
	MOSAIK_PEERS=$(cat address)
	export MOSAIK_PEERS
}

# side_by_side PAGE: its examples, each in a terminal and on a host of its own, which is called by its number
side_by_side() {
	local kind who text n=0
	declare -gA keys shell screen entered since last
	examples "$man/$1" EXAMPLES >examples
	while IFS=$'\t' read -r kind who text <&7; do
		type_line "$((++n))" "$text"
	done 7<examples
}

# at WORDS: sets $host to that of the example with these words
at() {
	host=$(grep -nF -m 1 -- "$1" examples | cut -d: -f1)
	[ -n "$host" ] || { echo "no example has: $1"; return 1; }
}

# near COMMAND...: on that host
near() { MOSAIK_RUNTIME_DIR=$PWD/$host/run "$@"; }

@test "mosaik-key(1), mosaik-bootstrap(1)" {
	try "$man/mosaik-key.1" EXAMPLES
	mkdir b
	ln -s ../a/net ../a/a.id b
	try "$man/mosaik-bootstrap.1" EXAMPLES
}

@test "mosaik-catalog(1)" {
	host=here
	mkdir here
	printf '#!/bin/sh\necho started\n' | tee here/start >here/work
	chmod +x here/start here/work
	mkfifo silence
	near ready mosaik-bootstrap -n demo -q --name hub -b "$(free_address)" >address
	near ready mosaik-produce -n demo -q --name web1 logs <>silence
	for tags in worker worker worker,eu; do
		MOSAIK_TAGS=$tags near background mosaik-consume -n demo -q jobs
	done
	mkfifo orders
	near ready mosaik-produce -n demo -q --keep 1M orders <>orders
	seq 1000 >orders
	near mosaik-consume -n demo -q --as audit --from begin -c 120 orders >/dev/null
	near background mosaik-consume -n demo -q --as billing --from begin orders >/dev/null
	is_billed() { near mosaik-catalog -n demo backlog orders -o offset | grep -qx 1000; }
	eventually is_billed
	try "$man/mosaik-catalog.1" EXAMPLES
	eventually appears '$' started
}

@test "mosaik-produce(1)" {
	local limit
	limit=$(scaled 20)
	for host in {1..9}; do
		mkdir "$host"
		echo 'a line' >"$host/app.log"
		seq 20000 >"$host/disk.img"
	done
	side_by_side mosaik-produce.1
	at "hi there"
	[ "$(near mosaik-consume -q -W "$limit" -n demo -c 1 hello)" = 'hi there' ]
	for words in "tail -f" "--on-long cut"; do
		at "$words"
		[ "$(near mosaik-consume -q -W "$limit" -n demo -c 1 logs)" = 'a line' ]
	done
	at "disk.img"
	for copy in 1 2; do near background mosaik-consume -q -n demo -e -F raw image >"copy.$copy"; done
	near mosaik-consume -q -W "$limit" -n demo -e -F raw image | cmp - "$host/disk.img"
	at "--follow"
	near mosaik-produce -n demo --data "$host/q" --enqueue -m 'a job' jobs
	[ "$(near mosaik-consume -q -W "$limit" -n demo --as workers -c 1 jobs)" = 'a job' ]
	at "-n two"
	printf 'any\nbytes\0' | near background mosaik-produce -q -n one -0 s
	near mosaik-consume -q -W "$limit" -n two -F raw -c 1 s | cmp - <(printf 'any\nbytes')
}

@test "mosaik-consume(1)" {
	for host in {1..9}; do
		mkdir "$host"
		printf '#!/bin/sh\necho "done: $*"\n' >"$host/work"
		chmod +x "$host/work"
	done
	side_by_side mosaik-consume.1
	# says STREAM RECORD: what is produced there appears
	says() {
		near mosaik-produce -q -w "$(scaled 20)" -n demo -m "$2" "$1"
		eventually appears "$host" "${3:-$2}"
	}
	at hello
	says hello 'one record'
	at "demo logs"
	says logs 'a line'
	at "--to end"
	near background mosaik-produce -q -n demo --keep 1M --linger inf -m 'an event' events
	eventually is_ready "$host"
	at "copy.img"
	seq 20000 | near mosaik-produce -q -n demo -F raw image
	eventually is_ready "$host"
	seq 20000 | cmp - "$host/copy.img"
	at "./work"
	says jobs 'this and that' 'done: this and that'
	at audit
	says audit 'a login'
}

@test "mosaik-map(1)" {
	meet
	try "$man/mosaik-map.1" EXAMPLES
}

@test "mosaik-group(1)" {
	meet
	try "$man/mosaik-group.1" EXAMPLES
}

@test "mosaik-vec(1), -set, -cell, -once, -pqueue" {
	local page
	for page in vec set cell once pqueue; do
		try "$man/mosaik-$page.1" EXAMPLES
	done
}
