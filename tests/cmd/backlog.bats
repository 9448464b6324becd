#!/usr/bin/env bats
# The backlog of consumer groups: mosaik-catalog backlog, top and the metrics.
load helper

# Prints these columns of the backlog of `jobs`, sorted, on one line.
columns() { mosaik-catalog backlog jobs -o "$1" | sort | xargs; }
shows() { [ "$(columns "$1")" = "$2" ]; }

# producer DIR [OPTION...]: serves 10 records from DIR until it is stopped.
producer() {
	background mosaik-produce --data "$1" --keep all --linger inf "${@:2}" jobs < <(seq 10) 2>"$1.err"
}

# blocked_worker GROUP N: finishes the records below N, and holds record N.
blocked_worker() {
	# shellcheck disable=SC2016
	background mosaik-consume --as "$1" --from begin jobs -- sh -c '[ "$(cat)" -lt "$0" ] || exec tail -f /dev/null' "$2" 2>"$1.err"
}

@test "backlog: one row for each group, also after its members have left and the producer has restarted" {
	producer data --name web1
	local first=$pid
	blocked_worker slow 4
	local slow=$pid
	blocked_worker fast 9
	eventually shows group,host,members,offset,records,in_flight "fast web1 1 8 2 1 slow web1 1 3 7 1"
	kill "$slow"
	eventually shows group,members,offset,records,in_flight "fast 1 8 2 1 slow 0 3 7 0"
	kill "$first"
	status_of "$first"
	background mosaik-produce --data data --linger inf jobs </dev/null 2>data.err
	eventually shows group,members,offset,records,in_flight "fast 1 8 2 1 slow 0 3 7 0"
	mosaik-catalog backlog -j | jq -es 'all(.bytes > 0 and .oldest_s > 0 and .oldest_s < 600 and .failed == 0)'
	[ "$(mosaik-catalog backlog -j | jq -r 'keys_unsorted | join(" ")' | uniq)" = \
		"stream group producer host members offset records bytes oldest_s in_flight failed lost blocked backlog" ]
	shows group,backlog "fast 2 slow 7"
	[ "$(mosaik-catalog backlog | awk -F '\t' '{ print NF, $1, $3 }' | uniq)" = "11 jobs $(mosaik-catalog peers --stream jobs -o id)" ]
	run -1 mosaik-catalog backlog other
	[ -z "$output" ]
	run -64 mosaik-catalog backlog -o lag
	run -64 mosaik-catalog backlog jobs other
}

@test "backlog: a producer without a group has one row, and a finished group has no age" {
	producer data
	eventually shows group,members,offset,records "- 0 0 10"
	mosaik-consume --as workers -c 10 jobs >/dev/null
	eventually shows group,offset,records,bytes,oldest_s,in_flight "workers 10 0 0 0 0"
}

@test "backlog: failed records are counted, and --no-names hides the name of a group" {
	producer data --retry 1 --undelivered failed
	background mosaik-consume --no-names --as secret jobs -- grep -qvx '[37]' 2>worker.err
	eventually shows group,offset,records,failed "$(mosaik-catalog id stream secret) 10 0 2"
}

@test "backlog: a producer that does not answer is an error, and the others are listed" {
	ready mosaik-bootstrap -q -b 127.0.0.1:0 >token
	producer one --name one
	producer two --name two
	local two=$pid
	blocked_worker workers 1
	eventually shows host,records "one 10 two 10"
	kill -STOP "$two"
	run -69 --separate-stderr mosaik-catalog -q --no-local -p "$(cat token)" backlog jobs -o host
	[ "$output" = one ]
	# shellcheck disable=SC2154
	[[ $stderr == *"error[no-answer]: producer "*" on two did not answer"* ]]
}

@test "top and metrics add up the producers of a group" {
	producer one
	producer two
	blocked_worker workers 1
	eventually shows records,members "10 1 10 1"
	mosaik-catalog top -c 1 >picture
	grep -Ex 'stream +group +members +backlog +oldest_s +in_flight +failed +lost +kind' picture
	grep -E '^jobs +workers +1 +20 ' picture
	mosaik-catalog top -c 1 -j | jq -e '[.backlogs[] | [.stream, .group, .backlog]] == [["jobs", "workers", 20]] and
		.streams == [{stream: "jobs", producers: 2, consumers: 2, records_per_s: null}]'
	mosaik-catalog metrics >host
	grep -Fx 'mosaik_backlog_records{stream="jobs",group="workers"} 20' host
	grep -Fx 'mosaik_backlog_members{stream="jobs",group="workers"} 1' host
	mosaik-catalog metrics "$(mosaik-catalog backlog -o producer | head -n 1)" >node
	grep -Fx 'mosaik_backlog_records{stream="jobs",group="workers"} 10' node
}
