#!/usr/bin/env bats
# Draining and removing hosts, and deleting stores. Daemon N has the host name webN and the data directory N.
# tests/run: long
# tests/run: sanitized
load helper
load typist

man=$BATS_TEST_DIRNAME/../../man

setup() {
	setup_network
	# shellcheck disable=SC2034  # used by typist.bash
	declare -gA keys shell screen entered since last
	declare -ga at daemon wrapper
	export MOSAIK_SERVICE_DIR=$PWD/service.1 MOSAIK_NETWORK_FILE=$PWD/net
	unset MOSAIK_NETWORK
	mosaik-key network >net
	echo 'serve map conf --lan --expect 3' >conf
	for n in 1 2 3 4; do at[n]=$(free_address); done
	metrics=127.$((1 + RANDOM % 254)).$((RANDOM % 255))
}

teardown() { leave; teardown_network; }

# start N...: the first three name each other.
start() {
	local n
	for n; do
		mkdir -p "service.$n"
		RUNTIME_DIRECTORY=$PWD/service.$n MOSAIK_RUNTIME_DIR=$PWD/run.$n ready "${wrapper[@]}" mosaik-bootstrap --config conf \
			--data "$n" --metrics "$metrics.$n:${at[n]#*:}" --name "web$n" \
			-b "${at[n]}" -p "${at[1]}" -p "${at[2]}" -p "${at[3]}" >/dev/null 2>>"$n.err"
		daemon[n]=$pid
	done
}

end() { # SIGNAL N
	kill "-$1" "${daemon[$2]}"
	status_of "${daemon[$2]}"
}

# hosts_are HOSTS VOTERS: of the map and of the lock group, as one replica sees them. That view lags after a change.
hosts_are() {
	local members
	for members in "mosaik-map members conf" "mosaik-group members --locks"; do
		[ "$($members -o host | sort | xargs)" = "$1" ] || return 1
		[ "$($members -o role,up | grep -cE '^(leader|voter).yes')" = "$2" ] || return 1
	done
	has_voter_set "$2" mosaik-map status conf && has_voter_set "$2" mosaik-group status --locks
}

# has_one_voter STATUS_COMMAND...: checks the first confirmed answer, which includes every change that was committed before.
has_one_voter() {
	confirm() { "$@" -o voters,changing >confirmed; }
	eventually confirm "$@"
	[ "$(xargs <confirmed)" = "1 no" ]
}

health_is() { # N STATUS TEXT
	exec 7<>"/dev/tcp/$metrics.$1/${at[$1]#*:}"
	printf 'GET /health HTTP/1.0\r\n\r\n' >&7
	cat <&7 >answer
	exec 7>&-
	grep "^HTTP/1.[01] $2 " answer && grep -x "$3" answer
}

# lock_as USER [OPTION...]: each user has a runtime directory, and so a list of remembered servers.
lock_as() { MOSAIK_RUNTIME_DIR=$PWD/$1 mosaik-group lock refresh -W "$(scaled 20)" "${@:2}" -- true; }

# try_item VERB: types the example of a verb in mosaik-store(1).
try_item() {
	{
		printf '.Dd May 1, 2026\n.Dt X 1\n.Os\n.Sh EXAMPLES\nNext:\n.Bd -literal -offset indent\n'
		sed -n "/^\.It Cm $1 /,/^\.Ed/p" "$man/mosaik-store.1" | sed '1,/^\.Bd/d'
	} >item.1
	try item.1 EXAMPLES
}

@test "drain hands over every vote, survives SIGKILL, fails /health, and resume undoes it" {
	start 1 2 3
	mosaik-map put conf a 1 -w "$(scaled 20)"
	eventually hosts_are "web1 web2 web3" 3
	run -75 mosaik node drain
	[[ $output == *"the lock group would have one voter"*"map 'conf' would have one voter"* ]]
	hosts_are "web1 web2 web3" 3
	start 4
	eventually hosts_are "web1 web2 web3 web4" 3

	background mosaik node drain 2>drain.err
	drainer=$pid
	eventually grep -q 'notice: draining' 1.err
	end KILL 1
	status_of "$drainer"
	# On a loaded machine, the drain may finish before the signal arrives.
	[ -e 1/drain.done ] || { [ "$exit_status" = 69 ] && grep 'the drain continues when it starts again' drain.err; }
	start 1
	health_is 1 503 'the node is .*drained'
	# If a new leader cannot use the standby yet, the vote may return, and the next attempt follows after a minute.
	poll_until $((SECONDS + 60 + $(scaled 40))) test -e 1/drain.done
	end KILL 1
	export MOSAIK_SERVICE_DIR=$PWD/service.2
	eventually hosts_are "web2 web3 web4" 3
	run -0 mosaik-map put conf a 2
	start 1
	kill -HUP "${daemon[1]}"
	run -0 mosaik node drain --data 1
	health_is 1 503 'the node is drained'
	run -0 mosaik-map drop conf --data 1
	hosts_are "web2 web3 web4" 3
	run -0 mosaik node resume --data 1
	eventually hosts_are "web1 web2 web3 web4" 3
	[ "$(mosaik-map get conf a)" = 2 ]
	eventually health_is 1 200 ok
}

@test "drain names a store that is no longer served but has this node's vote" {
	start 1 2 3
	mosaik-map put conf a 1 -w "$(scaled 20)"
	eventually hosts_are "web1 web2 web3" 3
	end TERM 1
	: >conf
	start 1
	run -75 mosaik node drain --force --data 1
	[[ $output == *"map 'conf' is not served here, but this node is one of its voters"* ]]
	MOSAIK_SERVICE_DIR=$PWD/service.2 eventually mosaik-map declare-dead conf web1
	run -0 mosaik node drain --force --data 1
}

@test "drain finds a daemon with -i whose data directory did not exist at its start" {
	mosaik-key gen key >/dev/null
	ready mosaik-bootstrap -i key --data new/1 -b "${at[1]}" >/dev/null
	run mosaik node drain --data new/1 -W 0.2
	[ "$status" != 69 ]
}

@test "drain refuses on a full disk, and works once there is space" {
	unshare -rm true 2>/dev/null || skip "needs unshare -rm"
	mkdir 1
	wrapper=(unshare -rm sh -c 'mount -t tmpfs -o size=32m,mode=700 none 1 && exec "$@"' sh)
	start 1
	wrapper=()
	start 2 3
	small=/proc/${daemon[1]}/root$PWD/1
	mosaik-map put conf a 1 -w "$(scaled 20)"
	eventually hosts_are "web1 web2 web3" 3
	run ! cp /dev/zero "$small/filler"
	write_until_full() {
		head -c 400000 /dev/urandom | mosaik-map put conf "big$RANDOM" - -W 1 || true
		grep -q "map 'conf' cannot write" 1.err
	}
	eventually write_until_full
	run -75 mosaik node drain --force --data "$small"
	[[ $output == *"disk is probably full"*"mosaik node remove HOST"* ]]
	eventually grep "cannot drain: map 'conf' cannot store its new voters, because this host's disk is full" 1.err
	rm "$small/filler"
	eventually mosaik node drain --force --data "$small"
	end KILL 1
	export MOSAIK_SERVICE_DIR=$PWD/service.2
	eventually hosts_are "web2 web3" 1
	[ "$(mosaik-map get conf a)" = 1 ]
}

@test "drain never gives up the only copy, and a lock needs a majority of the named or remembered servers" {
	start 1 2 3
	export MOSAIK_SERVICE_DIR=$PWD/service.3
	mosaik-map put conf a 1 -w "$(scaled 20)"
	eventually hosts_are "web1 web2 web3" 3
	all=(-p "${at[1]}" -p "${at[2]}" -p "${at[3]}")
	lock_as idle
	lock_as active
	lock_as named "${all[@]}"
	mkfifo release
	background mosaik-group lock deploy/web --name client -- sh -c 'echo $MOSAIK_LOCK_TOKEN >token; read -r _ <release'
	holder=$pid
	is_listed() { [ "$(mosaik-group locks | xargs)" = "deploy/web client $(cat token) 0" ]; }
	eventually is_listed
	for n in 1 2; do
		run -0 mosaik node drain --force --data "$n"
		lock_as active
		end TERM "$n"
	done
	run -75 mosaik node drain --force
	[[ $output == *"map 'conf' has no other replica on disk"* ]]
	[ "$(mosaik-map get conf a)" = 1 ]

	lock_as active
	[ "$(cut -d @ -f 2 active/*/keepers)" = "${at[3]}" ]
	background lock_as idle --try 2>idle.err
	idle=$pid
	run -69 lock_as named --try "${all[@]}"
	[[ $output == *"error[no-majority]"*"${at[1]}, ${at[2]} are not"*"update -p or MOSAIK_PEERS"* ]]
	status_of "$idle"
	[ "$exit_status" = 69 ]
	grep 'error\[no-majority\].*--forget-keepers' idle.err
	[ "$(cat idle/*/keepers | wc -l)" = 3 ]
	lock_as idle --forget-keepers
	lock_as named -p "${at[3]}"
	is_listed
	echo >release
	status_of "$holder"
	[ "$exit_status" = 0 ]
	[ -z "$(mosaik-group locks)" ]
}

@test "a refused drain names only the stores that refuse" {
	start 4
	echo 'serve map narrow --lan --expect 3' >>conf
	start 1 2 3
	eventually hosts_are "web1 web2 web3 web4" 3
	eventually has_voter_set 3 mosaik-map status narrow
	run -75 mosaik node drain
	[[ $output == *"map 'narrow' would have one voter"* && $output != *"'conf'"* && $output != *"lock group"* ]]
}

@test "drain is refused if the standby has just stopped answering" {
	start 1 2 3
	eventually hosts_are "web1 web2 web3" 3
	start 4
	eventually hosts_are "web1 web2 web3 web4" 3
	: >2.err # a merge of lock groups at the start may have removed voters
	kill -STOP "${daemon[4]}"
	run -75 mosaik node drain
	kill -CONT "${daemon[4]}"
	run ! grep -E 'was (removed|replaced)' 2.err
}

@test "a drain is repeated if the stores were used after it, and status reports that it is stuck" {
	start 1 2 3
	eventually hosts_are "web1 web2 web3" 3
	end TERM 1
	# As after a rollback to a version that ignores the marker.
	touch 1/drain.done
	touch -d '1 minute' 1/*/data.mdb
	run -69 mosaik node drain --data 1
	start 1
	touch 1/*/data.mdb
	run -124 mosaik node drain -W 1
	eventually health_is 1 503 'the node is being drained'
	eventually eval 'mosaik status | grep "the drain is stuck: .* would have one voter"'
	run -0 mosaik node drain --force
	eventually hosts_are "web2 web3" 1
	eventually eval '! mosaik status | grep "the drain is stuck"'
	end TERM 1
	[ -z "$(find 1 -type f -path '1/*/*' -newermc 1/drain.done)" ]
}

@test "a drain ends only after a slow disk has finished its writes" {
	build_hold_library
	start 1 2 3
	eventually hosts_are "web1 web2 web3" 3
	wrapper=(env LD_PRELOAD="$PWD/hold.so")
	start 4
	eventually hosts_are "web1 web2 web3 web4" 3
	exec 8>hold
	flock 8
	mosaik-map put conf a 1 -w "$(scaled 20)"
	background mosaik node drain --data 4
	eventually eval 'test -e 4/drain.done || grep "still writing to the disk" 4/drain.reasons'
	[ ! -e 4/drain.done ]
	flock -u 8
	status_of "$pid"
	[ "$exit_status" = 0 ]
	end TERM 4
	[ -z "$(find 4 -type f -path '4/*/*' -newermc 4/drain.done)" ]
}

@test "a lock server that resumes after more than a lease does not report a lost quorum" {
	start 1 2 3
	eventually hosts_are "web1 web2 web3" 3
	mosaik node drain --force --data 1
	mkfifo never
	background mosaik-group lock job -p "${at[2]}" -p "${at[3]}" -- sh -c 'touch held; exec cat never' 2>holder.err
	eventually test -e held
	kill -STOP "$pid"
	eventually eval 'mosaik-group locks --expired -p "${at[2]}" -p "${at[3]}" | grep job'
	kill -CONT "$pid"
	mosaik node resume --data 1
	eventually hosts_are "web1 web2 web3" 3
	run -1 grep -E 'has no quorum|warning: .*runs again' 1.err
}

@test "a consumer does not take the lock group for a misspelt store" {
	start 1 2 3
	eventually hosts_are "web1 web2 web3" 3
	background mosaik-consume all 2>consumer.err
	eventually grep 'no node publishes it$' consumer.err
}

@test "a reload corrects the options of a store that is not open" {
	echo 'serve map conf --expect 1' >conf
	start 1
	mosaik-map put conf a 1 -w "$(scaled 20)"
	end TERM 1
	echo 'serve map conf -T str:u64' >conf
	start 1
	eventually grep -q 'error\[options\]' 1.err
	echo 'serve map conf' >conf
	kill -HUP "${daemon[1]}"
	[ "$(mosaik-map get conf a -w "$(scaled 20)")" = 1 ]
	eventually eval '! mosaik status | grep "is not served"'
}

@test "a reload closes a removed store that has no quorum, so that it can be dropped" {
	start 1 2 3
	mosaik-map put conf a 1 -w "$(scaled 20)"
	eventually hosts_are "web1 web2 web3" 3
	for n in 1 2 3; do end KILL "$n"; done
	start 1
	echo '# nothing' >conf
	kill -HUP "${daemon[1]}"
	eventually mosaik-map drop conf
}

@test "a drain that no daemon accepts has no later effect" {
	run -69 mosaik node drain --data 1
	start 1
	kill -STOP "${daemon[1]}"
	run -124 mosaik node drain -W 200ms
	end KILL 1
	run -69 mosaik node drain
	run ! compgen -G '1/drain*'
	run -64 mosaik node drain web1
}

@test "remove refuses a live host, names the stores that it cannot open, and lets the host rejoin" {
	mosaik-key gen store.key >/dev/null
	echo "serve set secret --lan --expect 3 -k $PWD/store.key" >>conf
	start 1 2 3
	mosaik-set add secret x -k store.key -w "$(scaled 20)"
	eventually hosts_are "web1 web2 web3" 3
	[ "$(mosaik-catalog peers web2 -o id)" = "$(mosaik-key pub 2/bootstrap.key)" ]
	run -0 mosaik-catalog ping web2 -c 1
	run -0 mosaik-catalog metrics web2
	run -75 mosaik node remove web3
	run -75 mosaik-map declare-dead conf web3
	run -69 mosaik node remove web9 -k store.key
	end KILL 3
	run -77 mosaik node remove web3
	[[ $output == *"map 'conf' now has one voter"*"set 'secret' was skipped"* ]]
	has_one_voter mosaik-map status conf
	has_one_voter mosaik-group status --locks
	eventually hosts_are "web1 web2" 1
	id=$(mosaik-key pub 3/bootstrap.key)
	run -0 mosaik node remove "${id:0:10}" -k 1/bootstrap.key -k store.key
	has_one_voter mosaik-set status secret -k store.key
	run -1 mosaik-map declare-dead conf "$id"
	eventually eval '! mosaik-catalog peers web3'
	run -0 mosaik node remove web3 -k store.key
	start 3
	eventually hosts_are "web1 web2 web3" 3
}

@test "remove points to recover for a store without a quorum" {
	start 1 2 3
	eventually hosts_are "web1 web2 web3" 3
	end KILL 2
	end KILL 3
	eventually eval '! mosaik-map status conf -L'
	run -69 mosaik node remove web3 -W 1
	[[ $output == *"map 'conf' was skipped"*recover* ]]
}

@test "drop deletes only a store that is not served, and the last replica of an empty store leaves" {
	printf 'serve pqueue jobs -T u64:str:json --capacity 5 --lan --expect 1\nserve map conf --expect 1\n' >conf
	start 1
	mosaik-map put conf a 1 -w "$(scaled 20)"
	mosaik-pqueue push jobs 1 a '{}' -w "$(scaled 20)"
	run -75 mosaik-map drop conf
	echo '# nothing' >conf
	kill -HUP "${daemon[1]}"
	eventually grep -q "map 'conf' is still served" 1.err
	run -75 mosaik-map drop conf
	mosaik-map clear conf
	mosaik-pqueue clear jobs
	run -78 mosaik-set drop conf
	run -78 mosaik-pqueue drop jobs -n another-network --data 1
	eventually mosaik-pqueue drop jobs
	eventually eval '! mosaik-map len conf'
	try_item drop
	run ! compgen -G '1/*/label'
	run -78 mosaik-map drop conf
}

@test "drop deletes a plain group, and a removed directory adds no internal line to the log" {
	printf 'serve group events --lan --expect 1\nserve map conf --lan --expect 1\n' >conf
	start 1
	mosaik-group propose events x -w "$(scaled 20)"
	mosaik-map put conf a 1 -w "$(scaled 20)"
	run -75 mosaik-group drop events
	remove_in_use "$(dirname "$(grep -l conf 1/*/label)")"
	run mosaik-map put conf a 2 -W 1
	eventually grep -q "map 'conf' is not served" 1.err
	run ! grep 'raft:' 1.err
	end TERM 1
	run -78 mosaik-group drop events -n another-network --data 1
	sed -i /events/d conf
	run -0 mosaik-group drop events --data 1
	run -78 mosaik-group drop events --data 1
}

@test "declare-dead in mosaik-store(1)" {
	start 1 2 3
	eventually hosts_are "web1 web2 web3" 3
	end TERM 3
	try_item declare-dead
	start 3
	eventually hosts_are "web1 web2 web3" 3
}

@test "a lock holder and a watcher outlive all the servers that they name" {
	start 1 2 3
	mosaik-map put conf a 1 -w "$(scaled 20)"
	eventually hosts_are "web1 web2 web3" 3
	named=(--no-local -vv -p "${at[1]}" -p "${at[2]}" -p "${at[3]}")
	mkfifo release
	background mosaik-group lock l "${named[@]}" -- sh -c 'touch held; read -r _ <release' 2>holder.err
	holder=$pid
	background mosaik-map watch conf "${named[@]}" >watched 2>watcher.err
	eventually test -e held
	is_watched() { mosaik-map put conf "$1" 1 -w "$(scaled 20)" && grep -q "$1" watched; }
	eventually is_watched before
	start 4
	export MOSAIK_SERVICE_DIR=$PWD/service.4
	knows_four() { [ "$(grep -c 'catalog: new' "$1")" -ge 4 ]; }
	eventually knows_four holder.err
	eventually knows_four watcher.err
	for n in 1 2 3; do
		run -0 mosaik node drain --force --data "$n"
		end TERM "$n"
	done
	eventually is_watched after
	# The holder checks its servers when it connects. It may have moved to daemon 4 while most of them were still members.
	end TERM 4
	start 4
	eventually grep -q 'the lock is still held.*update -p' holder.err
	run -75 mosaik-group -p "${at[4]}" lock l --no-local --try -- true
	echo >release
	status_of "$holder"
	[ "$exit_status" = 0 ]
	[ -z "$(mosaik-group locks)" ]
}
