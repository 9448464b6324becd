#!/usr/bin/env bats
# A name and a data directory mean one store: changed options, shared keys, and directories that pass from serve to the daemon.
load helper
load collections

setup() {
	setup_network
	mkfifo silence
	mosaik-key gen team.key >/dev/null
	mosaik-key gen other.key >/dev/null
}

stop() {
	kill -TERM "$1"
	status_of "$1"
}

# written COMMAND...: runs a member until it has a history in d.
written() {
	ready "$@" -q --data d <>silence >/dev/null
	stop "$pid"
}

daemon() { ready mosaik-bootstrap "$@" >token 2>>daemon.err; }
patiently() { "$@" -w "$(scaled 20)" -W "$(scaled 20)"; }

@test "a changed option is refused and named, and nothing is created" {
	written mosaik-pqueue serve jobs --lan --capacity 100
	holds d/*/label $'kind pqueue\nname jobs\ntypes u64:bytes:bytes\ncapacity 100\nlan yes'
	ls -I "known-stores*" d >before
	refused() {
		run -78 mosaik-pqueue "${@:2}" jobs --data d </dev/null
		[[ $output = *"error[options]: pqueue 'jobs' in 'd/"*"' was created with $1."*"dump it"* ]]
	}
	refused '--capacity 100, but is now started with --capacity 200' serve --lan --capacity 200
	refused '--capacity 100, but is now started with no --capacity' recover --lan
	refused '--lan, but is now started with no --lan' serve --capacity 100 -i other.key
	refused '--types (-T) u64:bytes:bytes, but is now started with --types (-T) u64:str:str' serve --lan --capacity 100 -T u64:str:str
	refused 'no --key (-k), but is now started with --key (-k)' serve --lan --capacity 100 -k team.key
	ls -I "known-stores*" d >after
	cmp before after
}

@test "another network may use the directory, with a warning" {
	written mosaik-map serve conf --lan
	ready mosaik-map serve conf --lan --data d -n "another-$MOSAIK_NETWORK" <>silence 2>serve.err
	grep -q "holds map 'conf' of another network" serve.err
}

@test "a changed --sm-id or key file of a group is refused" {
	written mosaik-group join log --lan --sm-id one -k team.key
	run -78 mosaik-group join log --lan --sm-id two -k team.key --data d </dev/null
	[[ $output = *"--sm-id one, but is now started with --sm-id two"* ]]
	run -78 mosaik-group join log --lan --sm-id one -k other.key --data d </dev/null
	[[ $output = *"another --key (-k)"* ]]
	run ! grep -F "$(cat team.key)" d/*/label
}

@test "a store that never had a history does not block other options, and cannot hide the real one later" {
	run -124 mosaik-map -q serve conf --lan --expect 3 --data d -W 0.3 <>silence
	written mosaik-map serve conf --lan -T str:str
	run -78 mosaik-map serve conf --lan --data d </dev/null
}

@test "stores of an earlier version get a label, or a warning, and all of them open" {
	written mosaik-map serve conf --lan
	rm d/*/label
	ready mosaik-map serve conf --lan -T str:str --data d <>silence 2>serve.err
	grep -q "'d' has 1 unlabelled store " serve.err
	stop "$pid"
	written mosaik-map serve conf --lan
	written mosaik-map serve conf --lan -T str:str
	[ "$(cat d/*/label | grep -c '^name conf')" = 2 ]
}

@test "the daemon refuses one changed store and serves the others" {
	daemon --data d --serve 'pqueue jobs --lan --capacity 100'
	patiently mosaik-pqueue push jobs 1 invoice x
	stop "$pid"
	daemon --data d --serve 'pqueue jobs --lan --capacity 200' --serve 'map conf --lan'
	patiently mosaik-map put conf a 1
	grep -q -- '--capacity 100, but' daemon.err
	run -69 mosaik-pqueue len jobs
}

@test "a second name for a key is refused, in the network and in a data directory" {
	ready mosaik-map -q serve users --lan -k team.key --data d <>silence
	users=$pid
	mosaik-map put users alice 17 -k team.key
	# A replica that founds its store before it hears of the other name only warns.
	run -78 mosaik-map serve scratch --lan -k team.key --data e --expect 2 <>silence
	[[ $output = *"error[shared-key]: map 'scratch' would be the same store as 'users'"*"'team.key'"* ]]
	ready mosaik-map -q serve scratch --lan -k other.key --data e <>silence
	ready mosaik-map -q serve users --lan -k team.key <>silence
	[ "$(mosaik-map get users alice -k team.key)" = 17 ]
	stop "$pid"
	stop "$users"
	run -78 mosaik-map serve scratch --lan -k team.key --data d <>silence
	[[ $output = *"error[shared-key]"*"'users' in 'd/"* ]]
}

@test "a group with a second name for a key is refused" {
	ready mosaik-group -q join first --lan -k team.key <>silence >/dev/null
	run -78 mosaik-group join second --lan -k team.key <>silence
	[[ $output = *"group 'second' would be the same store as 'first'"* ]]
}

@test "one process refuses two names for a key, and the daemon outlives a name that is taken" {
	MOSAIK_GROUP_KEY=team.key run -64 mosaik-map serve users scratch </dev/null
	cp team.key copy.key
	run -64 mosaik-bootstrap --data d --serve 'map users -k team.key' --serve 'map scratch -k copy.key'
	[[ $output = *"'users' and 'scratch' would be one store"* ]]
	ready mosaik-map -q serve users --lan -k team.key <>silence
	daemon --data d --serve 'map scratch --lan -k team.key' --serve 'map conf --lan'
	eventually grep -q 'retrying in 2 s' daemon.err
	mosaik-map put conf a 1
}

@test "a store that already has two names keeps working, accepts newcomers, and warns" {
	replica map users a -k team.key --data a.d --expect 2
	replica map users b -k team.key --data b.d --expect 2
	patiently mosaik-map put users alice 17 -k team.key
	both_have_it() { grep -qa alice a.d/*/{wal,data.mdb} && grep -qa alice b.d/*/{wal,data.mdb}; }
	eventually both_have_it
	crash a b
	rm b.d/*/label
	replica map users a -k team.key --data a.d
	background mosaik-map serve scratch --lan -k team.key --data b.d <>silence 2>b.err
	eventually grep -q "'scratch' and 'users' both use the key" b.err
	run -0 patiently mosaik-map get scratch alice -k team.key
	[[ $output = *"may be one store"*17 ]]
	for name in users scratch; do ready mosaik-map -q serve $name --lan -k team.key <>silence; done
}

@test "recover finds the key of the daemon, and of a store that was not the first of its process" {
	daemon --data d --serve 'map conf --lan'
	first=$pid
	daemon --serve 'set home --lan'
	patiently mosaik-map put conf motd hello
	patiently mosaik-set add home one
	stop "$pid"
	stop "$first"
	written mosaik-vec serve one two --lan
	mosaik-map recover conf --lan --data d --from-survivors
	mosaik-set recover home --lan --data state/mosaik/*/stores --from-survivors
	mosaik-vec recover two --lan --data d --from-survivors
	daemon --data d --serve 'map conf --lan'
	[ "$(patiently mosaik-map get conf motd)" = hello ]
}

@test "the daemon adopts the only key of a directory that serve wrote" {
	replicas set users a -- --data d
	mosaik-set add users alice
	member=$(mosaik-catalog -o id peers)
	stop "$pid_a"
	daemon --data d --serve 'set users --lan'
	[ "$(cut -d@ -f1 token)" = "$member" ]
	patiently mosaik-set has users alice
}

@test "a daemon that starts before serve has stopped waits for the store, and reports no lost key" {
	replicas set users a -- --data d
	background mosaik-bootstrap --data d --serve 'set users --lan' >token 2>daemon.err
	eventually test -s token
	stop "$pid_a"
	eventually grep -q "set 'users' belongs to the key in" daemon.err
	run -1 grep -F 'error[identity]' daemon.err
}

@test "with several keys, the daemon quarantines an old copy only after it has found that history's leader" {
	replicas set users a b c -- --data %NAME.d
	eventually replicas_vote a b c
	mosaik-set add users alice
	replicas map only m -- --data c.d
	mosaik-map put only copy 1
	crash c m
	daemon --data c.d --serve 'set users --lan' --serve 'map only --lan'
	is_member() { mosaik-set members users | grep -q "^$(cut -d@ -f1 token)"; }
	eventually is_member
	# The leader of another history is no reason to give up the only copy.
	replicas map only other
	run ! mosaik-map wait only copy -W 2.5
	stop "$pid_other"
	[ "$(cat c.d/replaced-*/label | grep ^name)" = 'name users' ]
	grep -q "map 'only' belongs to the key in" daemon.err
	replicas map only m -- --data c.d
	[ "$(mosaik-map get only copy)" = 1 ]
}

@test "a daemon whose directory is removed keeps its key and does not bootstrap an empty store" {
	daemon --data d --serve 'map conf --lan'
	patiently mosaik-map put conf a 1
	key=$(cat d/bootstrap.key)
	remove_in_use d
	run ! mosaik-map put conf b 2
	eventually grep -q 'served again' daemon.err
	holds d/bootstrap.key "$key"
	run -69 mosaik-map len conf -w 2
}

@test "a daemon without --data writes its key and its drain marker again, and reports a changed key" {
	local home key
	XDG_STATE_HOME=$PWD/state daemon -b 127.0.0.1:0 --serve 'map conf --lan'
	home=$(echo state/mosaik/*)
	key=$(cat "$home/bootstrap.key")
	run -0 mosaik node drain --data "$home" --force
	remove_in_use "$home"
	eventually holds "$home/bootstrap.key" "$key"
	eventually test -e "$home/drain.done"
	cp other.key "$home/bootstrap.key"
	eventually sh -c "mosaik status | grep '^fault: .*the node key file was changed'"
	rm "$home/bootstrap.key" "$home/drain.done"
	stop "$pid"
	holds "$home/bootstrap.key" "$key"
	mkdir -m 700 moved
	mv "$home/bootstrap.key" "$home"/drain.* moved
	daemon --data moved --serve 'map conf --lan'
	eventually grep 'this node is drained' daemon.err
}

@test "recover --new-key gives a store whose key is lost to the daemon's new key" {
	daemon --data d --serve 'map conf --lan'
	patiently mosaik-map put conf a 1
	kill -KILL "$pid"
	wait "$pid" || true
	mv other.key d/bootstrap.key
	run -78 mosaik-map recover conf --lan --data d --from-survivors
	[[ $output = *"error[identity]"*"The node key was lost"* ]]
	run -64 mosaik-map recover conf --lan --data d --new-key d/bootstrap.key
	run -78 mosaik-map recover conf --lan --data d --from-survivors
	mosaik-map recover conf --lan --data d --new-key d/bootstrap.key --from-survivors
	daemon --data d --serve 'map conf --lan'
	[ "$(patiently mosaik-map get conf a)" = 1 ]
	patiently mosaik-map put conf b 2
}
