#!/usr/bin/env bats
# Units of commands, leadership, timing, and state machines in the daemon.
load helper
load group_helper

setup() {
	group_setup
	cat >counter <<-'END'
		#!/bin/sh
		[ ! -e broken ] || exit 3
		echo $$ >machine.pid
		n=0
		while read -r verb id term data; do
		    case $verb:$term in
		    apply:*) n=$((n + data)); printf 'ok\t%s\t%s\n' "$id" "$n" ;;
		    query:env) printf 'ok\t%s\t%s\n' "$id" "$MOSAIK_GROUP $MOSAIK_GROUP_ID $MOSAIK_NETWORK_PUBLIC_ID" ;;
		    query:*) printf 'ok\t%s\t%s\n' "$id" "$n" ;;
		    snapshot:*) printf 'snap\t%s\t%s\n%s\n' "$id" $((${#n} + 1)) "$n" ;;
		    restore:*) read -r n ;;
		    esac
		done
	END
	chmod +x counter
}

is_gone() { ! kill -0 "$1"; }

@test "--atomic commits all records or none; --print-index and query -j give an index" {
	members a -- -- ./counter
	run -0 mosaik-group propose g - --atomic < <(seq 3)
	[ "$output" = $'1\t1\n2\t3\n3\t6' ]
	run -65 mosaik-group propose g - --atomic < <(seq 1025)
	[[ $output == *"error[too-large]: --atomic takes at most 1024 commands"*"no command was proposed" ]]
	run -65 mosaik-group propose g - --atomic -j <<<$'{"data":"1"}\nnonsense'
	run -0 mosaik-group propose g - --feed --print-index < <(seq 2)
	[ "$output" = 5 ]
	run -0 mosaik-group query -j g total
	[ "$output" = '{"result":"9","index":5}' ]
	run -0 mosaik-group query g env
	[[ $output =~ ^g\ $(mosaik-catalog -o id groups)\ [0-9a-f]{64}$ && $output != *$(mosaik-catalog id network "$MOSAIK_NETWORK")* ]]
}

@test "units stay whole and adjacent beside other writers, and when the leader crashes" {
	members a b c
	eventually all_vote 3
	writer() { for _ in {1..200}; do [ -e stop ] || seq -f "$1 %g" 700 | mosaik-group propose g - --atomic -w 10s || true; done; }
	background writer x >x.out 2>x.err
	local x=$pid leader
	background writer y >y.out 2>y.err
	mosaik-group wait g --committed 2100 -W "$(scaled 40)"
	leader=pid_$(leader_name)
	kill -KILL "${!leader}"
	mosaik-group wait g --committed $(($(cat x.out y.out | wc -l) + 2800)) -W "$(scaled 60)"
	touch stop
	status_of "$x"
	status_of "$pid"
	mosaik-group log g -w "$(scaled 20)" | awk '$2 != (NR - 1) % 700 + 1 || ($2 > 1 && $1 != last) { exit 1 } { last = $1 } END { if (NR < 4900 || NR % 700) exit 1 }'
}

@test "--while-leader runs CMD on the leader, and stops it when the quorum is lost" {
	# shellcheck disable=SC2016
	members a b c -- --name %NAME --while-leader -- sh -c 'echo $$ >%NAME.pid; exec tail -f /dev/null'
	eventually all_vote 3
	local leader name others=()
	leader=$(leader_name)
	mosaik-group wait g --leader-is "$leader"
	mosaik-group wait g --leader-is "$(mosaik-key pub "$leader.key")"
	run -124 mosaik-group wait g --leader-is nobody -W 200ms
	runs() { kill -0 "$(<"$1.pid")"; }
	eventually runs "$leader"
	for name in a b c; do
		name=pid_$name
		[ "$name" = "pid_$leader" ] || others+=("${!name}")
	done
	kill -STOP "${others[@]}"
	eventually is_gone "$(<"$leader.pid")"
	kill -CONT "${others[@]}"
	leader_runs() { leader=$(leader_name) && runs "$leader"; }
	eventually leader_runs
	name=pid_$leader
	kill -TERM "${!name}"
	status_of "${!name}"
	[ "$exit_status" = 0 ]
	is_gone "$(<"$leader.pid")"
}

@test "a member with --while-leader exits with the status of CMD" {
	run -7 mosaik-group -q --lan join g --while-leader -W "$(scaled 40)" -- sh -c 'exit 7' </dev/null
	run -64 mosaik-group join g --while-leader
	run -64 mosaik-group join g --reluctant=1
	run -64 mosaik-group join g --lan --wan
}

@test "--wan keeps a store's id and data" {
	ready mosaik-map serve m --data d -q
	mosaik-map put m k v -w "$(scaled 20)"
	local id
	id=$(mosaik-catalog -o id groups)
	kill -TERM "$pid"
	status_of "$pid"
	ready mosaik-map serve m --data d -q --wan
	ready mosaik-map serve m -q --reader
	[ "$(mosaik-map get m k -w "$(scaled 20)")" = v ]
	is_one_store() { [ "$(mosaik-catalog -o id,peers groups)" = "$id"$'\t2' ]; }
	eventually is_one_store
}

@test "the daemon restarts a state machine from its snapshot, and stops it on a reload" {
	echo 'serve group g --lan --reluctant=3 --snapshot-every 2 -- ./counter' >conf
	ready mosaik-bootstrap --config conf --data d >/dev/null 2>daemon.err
	local daemon=$pid
	run -0 mosaik-group propose g - -w "$(scaled 20)" < <(seq 3)
	[ "$output" = $'1\t1\n2\t3\n3\t6' ]
	[ "$(mosaik-catalog -o name groups | grep -c counter)" = 0 ]
	touch broken
	kill -KILL "$(<machine.pid)"
	eventually grep -q "'./counter' exited with status 3: restarting it in 2 s" daemon.err
	grep -q "exited with status 137: restarting it in 1 s" daemon.err
	run ! mosaik-group query g total
	rm broken
	has_total() { [ "$(mosaik-group query g total)" = 6 ]; }
	eventually has_total
	member b --join-only --data b.data
	mosaik-group wait g --members 2 -W "$(scaled 20)"
	echo 'verbose' >conf
	kill -HUP "$daemon"
	eventually is_gone "$(<machine.pid)"
	kill -0 "$daemon"
}

@test "a drain stops the daemon's state machine, and cancelling it starts a new one" {
	ready mosaik-bootstrap --serve 'group g --lan -- ./counter' --data d >/dev/null 2>daemon.err
	mosaik-group propose g 5 -w "$(scaled 20)"
	member b --join-only --data b.d
	mosaik-group wait g --members 2 -W "$(scaled 20)"
	mosaik-node drain --data d --force -W "$(scaled 60)"
	eventually is_gone "$(<machine.pid)"
	mosaik-node resume --data d
	has_total() { [ "$(mosaik-group query g total)" = 5 ]; }
	eventually has_total
}

@test "a reload changes tags, and wait --absent sees the old ones go" {
	printf 'tag %s\n' old both >conf
	ready mosaik-bootstrap --config conf >/dev/null 2>daemon.err
	run -124 mosaik-catalog wait -t old --absent -W 300ms
	mosaik-catalog wait -t old=2 --consumers s --absent -W "$(scaled 20)"
	printf 'tag %s\n' both new >conf
	kill -HUP "$pid"
	mosaik-catalog wait -t old --absent -W "$(scaled 20)"
	[ "$(mosaik-catalog -j peers | jq -c '.tags | sort')" = '["both","new"]' ]
	echo verbose >conf
	kill -HUP "$pid"
	mosaik-catalog wait -t bootstrap -W "$(scaled 20)"
	mosaik-catalog wait -t both -t new --absent
}

@test "peers shows the whole entry on request" {
	local address
	address=$(free_address)
	mosaik-key gen node.key >/dev/null
	mosaik-key gen issuer.key >/dev/null
	mosaik-key ticket issuer.key "$(mosaik-key pub node.key)" >ticket
	ready mosaik-bootstrap -i node.key --ticket ticket -b "$address" >/dev/null 2>daemon.err
	mosaik-catalog -j peers | jq -e --arg a "$address" --arg t "$(<ticket)" \
		'.addrs == [$a] and .tickets == [$t] and (.version | test("^[0-9]+[.][0-9]+$"))'
	[[ $(mosaik-catalog peers | awk -F '\t' '{ print NF }') = 7 && $(mosaik-catalog -o addrs peers) = "$address" ]]
}

@test "a second bind address from one source is refused; the command line overrides the others" {
	local hint="a second bind address after '127.0.0.1:1'*'\*:PORT' listens on all addresses"
	run -64 mosaik-consume s -b 127.0.0.1:1 --bind 127.0.0.1:0 -W 1
	# shellcheck disable=SC2053  # a pattern
	[[ $output == *$hint* ]]
	printf '%s\n' 'bind 127.0.0.1:1' verbose 'bind 127.0.0.1:0' >conf
	run -78 mosaik-bootstrap --config conf --check -q
	[[ $output == *"'conf', line 3: "$hint* ]]
	run -64 mosaik-bootstrap --config conf -b 127.0.0.1:0 -W 1
	printf '%s\n' 'bind 127.0.0.1:1' 'bind 127.0.0.1:1' >conf
	run -64 mosaik-bootstrap --config conf -b 127.0.0.1:2 -qb127.0.0.1:0 -W 1
	MOSAIK_BIND=127.0.0.1:2 ready mosaik-bootstrap --config conf -b 127.0.0.1:0 -b 127.0.0.1:0 >address
	[[ $(<address) == *@127.0.0.1:[0-9][0-9]* ]]
}

@test "log --proposer names the member and its session, also after a crash" {
	local a b
	member a --data a.d
	mosaik-group propose g one -w "$(scaled 20)"
	mosaik-key gen b.key >/dev/null
	background mosaik-group -q --lan -i b.key join g --observer <<<two >b.log
	mosaik-group wait g --committed 2 -W "$(scaled 20)"
	a=$(mosaik-key pub a.key | cut -c 1-6) b=$(mosaik-key pub b.key | cut -c 1-6)
	# shellcheck disable=SC2154  # set by member
	kill -KILL "$pid" "$pid_a"
	status_of "$pid"
	status_of "$pid_a"
	member a --data a.d
	mosaik-group propose g three -w "$(scaled 20)"
	[ "$(mosaik-group log g --proposer | cut -f 1,3)" = "$(printf '%s\t%s\n' "$a" one "$b" two "$a" three)" ]
	mosaik-group log g --proposer -j | jq -se --arg a "$a" '.[2].proposer == $a and (map(.session) | unique | length) == 3'
	[ "$(mosaik-group log g -j -c 1 | jq -c keys)" = '["data","index","term"]' ]
	head -c 1048576 /dev/zero | tr '\0' x | mosaik-group propose g -
	[ "$(mosaik-group log g --proposer --from 4 | cut -f 3 | wc -c)" = 1048577 ]
}
