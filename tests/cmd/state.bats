#!/usr/bin/env bats
# How stores, groups and nodes are, at a glance: status, members, and waiting for them.
load helper
load collections

# says STATUS OUTPUT COMMAND...
says() {
	run -"$1" "${@:3}"
	[ "$output" = "$2" ] || { echo "it said: $output" >&2; return 1; }
}

@test "status and members of a store: who leads, who is up, how many crashes it survives" {
	replicas map conf a b c
	mosaik-map wait conf --members 3 -W "$(scaled 10)"
	mosaik-map put conf key 1
	eventually says 0 $'3\t3\t1\tyes' mosaik-map status conf -o voters,voters_up,crashes_tolerated,online
	eventually says 0 $'3\t1' mosaik-map status conf -o up,survives
	mosaik-map status conf -j | jq -e '.leader_id == .leader and (.leader_id | length) == 64 and .up == .voters_up'
	[ "$(mosaik-map members conf -j | jq -r .incarnation_str | sort)" = "$(mosaik-map members conf -o incarnation | sort)" ]
	says 0 1 mosaik-map status conf -o committed
	[ "$(mosaik-map members conf -j | jq -r .role | sort | xargs)" = "leader voter voter" ]
	background mosaik-map members conf -f -o up >up
	eventually [ -s up ]
	crash c
	eventually grep -q no up
	eventually says 0 $'2\t0' mosaik-map status conf -o voters_up,crashes_tolerated
	run -124 mosaik-map wait conf --members 3 -W 300ms
	run -64 mosaik-map wait conf key --members 3
	run -64 mosaik-map status conf -o value
	run -69 mosaik-pqueue status conf
}

@test "hosts are called by a name: their own, that of --name, or none" {
	local host
	host=$(hostname)
	ready mosaik-bootstrap -q -b 127.0.0.1:0 >hub
	MOSAIK_NAME=web1 background mosaik-map -q serve conf --lan <>"$(mkfifo silence; echo silence)"
	background mosaik-consume -q -j logs <>silence >record
	background mosaik-produce -q --no-names logs <>silence
	background mosaik-produce -q --name printer -m paper logs
	mosaik-catalog wait --peers 4 --group 'map conf'
	[ "$(mosaik-catalog peers -o host --group 'map conf')" = web1 ]
	[ "$(mosaik-catalog peers -o host -t bootstrap)" = "$host" ]
	[ "$(mosaik-map members conf -o host)" = web1 ]
	mosaik-catalog wait --stream logs
	[ -z "$(mosaik-catalog peers -o host --stream logs | grep -v printer)" ]
	eventually [ -s record ]
	[ "$(jq -r .host record)" = printer ]
	run -64 mosaik-bootstrap --name $'\e[2J'
}

@test "groups: which are healthy, at a glance; in a pipe only where it is asked for" {
	replicas map conf a b c -- --data %NAME # in memory, the last two would form a pair that survives another crash
	replicas vec log d
	mosaik-map load conf <<<$'one\t1\ntwo\t2'
	[ "$(mosaik-catalog groups -o name,peers | sort | xargs)" = "map conf bytes:bytes 3 vec log bytes 1" ]
	[ "$(mosaik-catalog groups | awk -F'\t' '{ print NF }' | uniq)" = 3 ]
	health() { mosaik-catalog groups -j | jq -r "select(.name == \"$1\") | .health + \" \" + (.$2 | tostring)"; }
	eventually says 0 "good 1" health "map conf bytes:bytes" survives
	says 0 "good 2" health "map conf bytes:bytes" entries
	[ "$(mosaik-catalog groups -o kind,store | sort | xargs)" = "map conf vec log" ]
	mosaik-catalog groups -o store,leader_id | grep -Fx $'log\t'"$(mosaik-vec status log -o leader)"
	crash a
	eventually says 0 "weak 0" health "map conf bytes:bytes" survives
	crash b
	eventually says 0 "down null" health "map conf bytes:bytes" leader
	says 0 "good 0" health "vec log bytes" survives
}

@test "consumers: who reads a stream, with a producer or without, and waiting for them" {
	mkfifo silence
	background mosaik-catalog wait --consumers logs=2 -W "$(scaled 20)"
	local waiter=$pid
	background mosaik-consume -q --name one logs <>silence >one
	background mosaik-consume -q --name two logs other <>silence >two
	status_of "$waiter"
	[ "$exit_status" = 0 ]
	readers() { mosaik-catalog consumers logs -o host,state | sort | xargs; }
	says 0 "one waiting two waiting" readers
	background mosaik-produce -q logs <>silence
	eventually says 0 "one reading two reading" readers
	run -124 mosaik-catalog wait --consumers logs=3 -W 300ms
	run -1 mosaik-catalog consumers nobody-reads
}

@test "top: a picture a second" {
	ready mosaik-bootstrap -q -b 127.0.0.1:0 --serve 'map conf -T str:u64 --lan' --serve 'group log --lan' >token
	mosaik-map put conf one 1 -w "$(scaled 20)"
	mosaik-catalog top -c 2 >pictures
	[ "$(grep -c 'map conf str:u64  good' pictures)" = 2 ]
	printf q | timeout "$(scaled 10)" script -qc "mosaik-catalog top" /dev/null | grep -q 'map conf str:u64  good'
}

@test "top -j: one object for each refresh, with the names that status uses" {
	ready mosaik-bootstrap -q --name one -b 127.0.0.1:0 --serve 'map conf -T str:u64 --lan' >token
	mosaik-map put conf one 1 -w "$(scaled 20)"
	local store='.stores[] | select(.store == "conf") | {store, kind, health, voters, up, survives, leader, leader_id, id}'
	agrees() {
		mosaik-catalog top -j -c 2 >objects && [ "$(wc -l <objects)" = 2 ] &&
			[ "$(jq -c "$store" objects | uniq)" = "$(mosaik-status -j | jq -ce "$store")" ]
	}
	eventually agrees
	jq -es '[.[].nodes[] | [.host, (.sent_per_s | type)]] == [["one", "null"], ["one", "number"]]' objects
	jq -es 'all(keys == ["backlogs", "network", "nodes", "notes", "problems", "stores", "streams"])' objects
	# On a terminal, the output has no control sequences.
	background script -qec "mosaik-catalog top -j" /dev/null </dev/null >screen
	eventually grep '^{"network":' screen
	run -1 grep $'\e' screen
}
