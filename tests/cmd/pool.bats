#!/usr/bin/env bats
# create and destroy with one daemon.
# tests/run: main
# tests/run: sanitized
# shellcheck disable=SC2154  # bats sets $stderr
load helper
load pool

@test "create waits for a daemon that is starting, and the store survives a restart" {
	background mosaik bootstrap --pool >/dev/null 2>first.err
	run -0 --separate-stderr mosaik map create conf -T str:json
	[[ $stderr == *"has one replica"* ]]
	mosaik map put conf limit 3
	kill "$pid" && status_of "$pid"
	ready mosaik bootstrap --pool >/dev/null 2>second.err
	[ "$(mosaik map get conf limit -w "$(scaled 20)")" = 3 ]
	run -1 grep warning first.err second.err
}

@test "a Git commit can name a tag, a stream and a consumer group" {
	local commit=6fcf9dfbd479ed82697fee719b9f8c610a11ff2a
	ready mosaik bootstrap --pool -t $commit >/dev/null
	mosaik stream create -q $commit --on $commit
	mosaik produce --replicated $commit -m record
	[ "$(mosaik consume --as $commit -c 1 $commit)" = record ]
	run -64 mosaik stream create "$commit${commit::23}"
	[[ $output == *"63 hex digits, so it is a damaged id"* ]]
	echo $commit >net
	run ! mosaik catalog peers --network-file net
	[[ $output == *"must have exactly 64 digits"* ]]
}

@test "every kind can be created, used and destroyed" {
	start h1
	for kind in stream map vec set cell once pqueue; do mosaik "$kind" create -q x; done
	mosaik produce --replicated x -m record
	mosaik map put x k v
	mosaik vec push x v
	mosaik set add x k
	mosaik cell set x v
	mosaik once set x v
	mosaik pqueue push x 1 k v
	[ "$(mosaik catalog stores -o kind,replicas,up,hosts,source,state | sort -u | grep -c $'\t1\t1\th1\tplaced\tlive$')" = 7 ]
	for kind in stream map vec set cell once pqueue; do
		run -65 --separate-stderr mosaik "$kind" destroy x
		[[ $stderr == *"error[not-empty]"* ]]
	done
	[ "$(mosaik map get x k)" = v ]
	for kind in stream map vec set cell once pqueue; do mosaik "$kind" destroy x --force; done
	has_copies 0
	[ ! -e h1/reserve ]
	run -1 mosaik catalog stores
	run -1 mosaik map destroy x
	eventually mosaik status
}

@test "a repeated create succeeds only with equal options" {
	start h1
	mosaik stream create -q orders --keep 7d
	mosaik produce --replicated orders -m first
	run -0 --separate-stderr mosaik stream create orders --keep 1w
	[ -z "$stderr" ]
	run -65 --separate-stderr mosaik stream create orders --keep 1G
	[[ $stderr == *"its --keep is 7d, not 1G"* ]]
	run -65 mosaik stream create orders --keep 7d --replicas 3
	[ "$(mosaik consume orders --peek --from begin --to end)" = first ]
}

@test "an empty store needs no --force, and its successor starts empty with other types" {
	start h1
	mosaik map create -q conf
	mosaik map put conf k v
	mosaik map clear conf
	mosaik map destroy conf
	mosaik map create -q conf -T str:u64
	[ "$(mosaik map len conf)" = 0 ]
	has_copies 1
	mosaik backup save saved
	run -1 grep warning h1.err
}

@test "a stream with a consumer group is not empty" {
	start h1
	mosaik stream create -q orders
	ready mosaik consume orders --as mailer >/dev/null 2>consumer.err
	has_group() { mosaik stream groups orders | grep mailer; }
	eventually has_group
	run -65 mosaik stream destroy orders
}

@test "consumers and publishers of a destroyed stream exit with status 69" {
	start h1
	mosaik stream create -q orders
	mkfifo input
	exec 8<>input
	background mosaik produce --replicated orders <input 2>publisher.err
	publisher=$pid
	background mosaik consume orders --from begin >records 2>consumer.err
	echo first >&8
	eventually grep -x first records
	mosaik stream destroy orders --force
	for child in "$pid" "$publisher"; do
		status_of "$child"
		[ "$exit_status" = 69 ]
	done
	grep 'error\[destroyed\]' consumer.err
	grep 'error\[destroyed\]' publisher.err
}

@test "a running spool holds its records for the next stream of that name" {
	start h1
	mosaik stream create -q orders
	echo first >lines
	background mosaik produce --replicated --data spool --file lines orders 2>publisher.err
	[ "$(mosaik consume orders --from begin -c 1)" = first ]
	mosaik stream destroy orders --force
	mosaik stream create -q orders
	echo second >>lines
	eventually grep 'stream release' publisher.err
	mosaik stream release orders
	mosaik consume orders --from begin --idle "$(scaled 3)" | tail -n 1 | grep -x second
}

@test "a daemon that has lost the dismissal of a destroyed store frees its name" {
	start h1
	mosaik map create -q conf
	stop h1
	cp h1/known-stores* .
	start h1
	mosaik map destroy conf
	stop h1
	cp known-stores* h1
	start h1
	eventually mosaik status
	mosaik map create -q conf
}

@test "a changed retention causes no warning" {
	start h1
	mosaik stream create -q orders --keep 7d
	mosaik stream keep orders 30d
	stop h1
	run -1 grep warning h1.err
}

@test "restore --create fills an empty pool" {
	start h1
	mosaik map create -q conf -T str:u64
	mosaik pqueue create -q jobs --capacity 5
	mosaik stream create -q orders --keep 7d
	mosaik map put conf k 1
	mosaik produce --replicated orders -m record
	mosaik backup save saved
	stop h1
	background mosaik bootstrap --pool --data h2 >/dev/null 2>h2.err
	mosaik backup restore saved --all --create
	mosaik map create conf -T str:u64
	mosaik pqueue create jobs --capacity 5
	mosaik stream create orders --keep 7d
	[ "$(mosaik map get conf k)" = 1 ]
	[ "$(mosaik consume orders --from begin --to end)" = record ]
}

@test "too few hosts leave nothing behind, and the error names the cause" {
	start h1
	start twin --name h1
	is_refused() { mosaik map create conf --replicas 3 2>&1 | grep 'error\[no-hosts\].*1 with the host name of another'; }
	eventually is_refused
	run -75 --separate-stderr mosaik map create conf --on ssd
	[[ $stderr == *"2 without the tag"* ]]
	run -1 mosaik catalog stores
	[ "$(mosaik group status --pool -j | jq .committed)" = 0 ]
}

@test "placed and served stores cannot share a name" {
	start h1 --serve 'map old'
	mosaik map put old k v -w "$(scaled 20)"
	run -65 --separate-stderr mosaik map create old
	[[ $stderr == *"error[served]"* ]]
	run -65 mosaik map destroy old --force
	mosaik map create -q new
	run -78 --separate-stderr mosaik map serve new --data other
	[[ $stderr == *"error[placed]"* ]]
	run -75 mosaik map drop new --data h1
	has_column old source served
	has_column new source placed
}

@test "a reader follows a placed store, also after a restart, until that is destroyed" {
	start h1
	mosaik map create -q conf
	mosaik map put conf k v
	for _ in 1 2; do
		ready mosaik map serve conf --reader --data reader 2>>reader.err
		[ -e restarted ] || { kill "$pid" && status_of "$pid" && touch restarted; }
	done
	run -1 grep warning reader.err
	mosaik map destroy conf --force
	status_of "$pid"
	[ "$exit_status" = 69 ]
}

@test "the hint for a missing store names create" {
	start h1
	mosaik map create -q conf
	run -69 --separate-stderr mosaik set has members k
	[[ $stderr == *"run 'mosaik set create members'"* ]]
}

@test "invalid options are refused before the network is asked" {
	run -64 mosaik map create conf --replicas 2
	run -64 mosaik map create conf --lan --wan
	run -64 mosaik map create conf -k key
	run -64 mosaik stream create orders --keep 30
	run -64 mosaik bootstrap --pool --no-names
	run -64 mosaik bootstrap --pool --zone ''
	run -69 mosaik map create conf -w 0
}

@test "rekey moves a placed store and its registry" {
	mosaik key network >old.secret
	mosaik key network >new.secret
	chmod 600 ./*.secret
	unset MOSAIK_NETWORK
	export MOSAIK_NETWORK_FILE=old.secret
	start h1
	mosaik map create -q conf
	mosaik map put conf k v
	stop h1
	export MOSAIK_NETWORK_FILE=new.secret
	mosaik node rekey old.secret --data h1
	start h1
	[ "$(mosaik map get conf k -w "$(scaled 20)")" = v ]
	mosaik map destroy conf --force
	has_copies 0
}

@test "the stored sample opens" {
	tar -xzf "$BATS_TEST_DIRNAME/../stores/pool-1.tar.gz"
	use_sample_network stored
	start h1
	[ "$(mosaik map get conf k -w "$(scaled 20)")" = v ]
	[ "$(mosaik consume orders --from begin --to end -w "$(scaled 20)")" = record ]
	eventually has_copies 2
	mosaik stream create orders --keep 1M
	mosaik map destroy conf --force
}

@test "a damaged record beside the data is restored from the registry" {
	start h1
	mosaik map create -q conf
	mosaik map put conf k v
	stop h1
	echo damaged | tee h1/pool h1/*/placement
	start h1
	[ "$(mosaik map get conf k -w "$(scaled 20)")" = v ]
	eventually mosaik status
}

@test "the gateway creates and destroys only with --allow-create" {
	start h1
	mosaik map create -q first
	post() { curl -s -w '%{http_code}\n' -o body --unix-socket "$1" -d "$3" "localhost/v1/$2"; }
	ready mosaik gateway --listen ./plain 2>plain.err
	ready mosaik gateway --listen ./open --allow-create -W "$(scaled 20)" 2>open.err
	[ "$(post plain map/conf/create '{}')" = 403 ]
	[ "$(post plain map/first/destroy '{}')" = 403 ]
	[ "$(post open map/conf/create '{"types":"str"}')" = 400 ]
	[ "$(post open map/conf/create '{"types":"str:json"}')" = 200 ]
	[ "$(post open map/conf/put '{"key":"k","value":1}')" = 200 ]
	mosaik map create conf -T str:json
	[ "$(post open map/conf/create '{"types":"str:str"}')" = 409 ]
	[ "$(post open stream/orders/create '{"keep":"7d","replicas":3}')" = 503 ]
	[ "$(post open stream/orders/create '{"keep":"100m"}')" = 400 ]
	[ "$(post open stream/orders/create '{"keep":"30"}')" = 400 ]
	[ "$(post open stream/orders/create '{"keep":"7d"}')" = 200 ]
	mosaik stream create orders --keep 7d
	[ "$(post open map/conf/destroy '{}')" = 409 ]
	[ "$(post open map/conf/destroy '{"force":true}')" = 200 ]
	[ "$(post open map/conf/destroy '{}')" = 404 ]
}

@test "workers and watchers continue with a store that is created again" {
	start h1
	mosaik map create conf
	mosaik pqueue create jobs
	mosaik map put conf old 1
	mosaik pqueue push jobs 1 first first
	background mosaik map watch conf --initial >changes
	background mosaik pqueue work jobs --arg -- echo >finished
	eventually grep old changes
	eventually grep first finished
	for store in 'map conf' 'pqueue jobs'; do
		mosaik "${store% *}" destroy "${store#* }" --force
		mosaik "${store% *}" create "${store#* }"
	done
	mosaik map put conf new 2
	mosaik pqueue push jobs 1 second second
	eventually grep new changes
	eventually grep second finished
	grep reset changes
}
