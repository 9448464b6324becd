#!/usr/bin/env bats
# mosaik-node recover. service.bats runs it after the loss of two hosts.
# tests/run: main
# tests/run: sanitized
load helper

daemon() {
	ready mosaik-bootstrap --data data --serve 'map a b --lan --expect 1 -T str:u64' \
		--serve 'set keyed --lan --expect 1 -k key' --serve 'group log --lan --expect 1 --sm-id mine' >/dev/null 2>daemon.err
}

@test "every store is recovered without its options, and a damaged one stops no other" {
	mosaik-key gen key
	daemon
	for name in a b; do mosaik-map put $name k 7 -w "$(scaled 30)"; done
	mosaik-set add keyed x -k key -w "$(scaled 30)"
	mosaik-group propose log x -w "$(scaled 30)"
	run -78 mosaik-node recover --data data --from-survivors
	[[ $output == *'error[in-use]'* ]]
	kill "$pid"
	status_of "$pid"
	run -64 --separate-stderr mosaik-node recover --data data -o state,version
	[ "$(uniq -c <<<"$output" | xargs)" = '4 recoverable 1' ]
	label=$(grep -lx 'name a' data/*/label)
	yes | head -c 65536 >"${label%/*}/data.mdb"
	run -65 --separate-stderr mosaik-node recover --data data --from-survivors -o name,state
	[ "$(xargs <<<"$output")" = 'log recovered a failed b recovered keyed recovered' ]
	daemon
	[ "$(mosaik-map get b k -w "$(scaled 30)")" = 7 ]
	mosaik-set has keyed x -k key -w "$(scaled 30)"
}

@test "a queue is recovered only after the workers of its lost replicas have stopped" {
	queue() { ready mosaik-bootstrap --data data --serve 'pqueue jobs --lan --expect 1' >/dev/null 2>daemon.err; }
	queue
	server=$pid
	mosaik-pqueue push jobs 1 first payload -w "$(scaled 30)"
	background mosaik-pqueue work jobs -- sh -c 'echo $$ >job.pid; exec tail -f /dev/null' 2>worker.err
	worker=$pid
	eventually test -s job.pid
	kill -KILL "$server"
	status_of "$server"
	run -64 mosaik-node recover --data data
	[[ $output != *waiting* && $output == *'no other node answered'* ]]
	before=$output
	run -124 timeout 3 mosaik-node recover --data data --from-survivors
	run -64 mosaik-node recover --data data
	[ "$output" = "$before" ]
	run -0 mosaik-node recover --data data --from-survivors
	[[ $output == *'waiting 10.5 s'* ]]
	job_has_ended() { ! is_running "$(cat job.pid)"; }
	eventually job_has_ended
	kill -KILL "$worker" || true
	queue
	background mosaik-pqueue work jobs -w "$(scaled 30)" -- sh -c 'cat >result'
	eventually grep payload result
}

@test "a replica that still runs without a quorum causes a warning" {
	for n in 1 2 3; do
		ready mosaik-bootstrap --data $n --serve 'map m --lan --expect 3' >/dev/null 2>$n.err
		pids[n]=$pid
	done
	mosaik-map put m k v -w "$(scaled 30)"
	for n in 1 2; do
		kill "${pids[n]}"
		status_of "${pids[n]}"
	done
	eventually eval 'mosaik-node recover --data 1 2>&1 | grep "still runs on other hosts"'
}

@test "the quorum of an unrelated history does not prevent a recovery" {
	for data in old new; do
		ready mosaik-bootstrap --data $data --serve 'map m --lan --expect 1' >/dev/null 2>$data.err
		mosaik-map put m k $data -w "$(scaled 30)"
		[ $data = new ] || { kill "$pid" && status_of "$pid"; }
	done
	run -64 --separate-stderr mosaik-node recover --data old -o kind,state
	[[ $output == *$'map\trecoverable'* ]]
}

@test "a directory without data is an error" {
	mkdir empty
	for directory in empty missing; do
		run -78 mosaik-node recover --data $directory --from-survivors
		[[ $output == *"error[no-data]"*"'$directory'"* ]]
	done
}
