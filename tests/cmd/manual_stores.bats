#!/usr/bin/env bats
# Types the examples of mosaik-store(1), the pages of each kind and mosaik-group(1).
load helper
load collections
load typist

teardown() { leave; teardown_network; }

man=$BATS_TEST_DIRNAME/../../man

# The list items whose examples need a prepared failure.
conflict_items='^.It Cm (resolve|dump Fl -archive)'
retire_items='^.It Cm (declare-dead|drop) Ar STORE' # retire.bats types these
dead_voter_item='^.It Cm declare-dead Ar GROUP PEER'

# try_blocks PAGE CONDITION [SED_SCRIPT]: types the literal blocks for which the awk condition holds. In it, `item` is the last
# heading or list item before the block. The typist alone would take the indented text of a list for an example.
try_blocks() {
	awk '
		/^\.(Dd|Dt|Os)/ { print }
		/^\.Os/ { print ".Sh EXAMPLES" }
		/^\.(Sh|Ss|It) / { item = $0 }
		/^\.Bd -literal/ && ('"$2"') { inside = 1; print "Next:\n.Bd -literal -offset indent"; next }
		inside { print }
		/^\.Ed/ { inside = 0 }' "$man/$1" | sed "${3:-}" >blocks.1
	try blocks.1 EXAMPLES
}

# The terminal `$` and the test share one network and one working directory.
share_terminal() {
	mkdir -p here
	export MOSAIK_RUNTIME_DIR=$BATS_TEST_TMPDIR/here/run MOSAIK_NETWORK=demo
	type_line '$' 'export MOSAIK_NETWORK=demo'
}

setup() {
	setup_network
	# shellcheck disable=SC2034  # used by typist.bash
	declare -gA keys shell screen entered since last
}

@test "mosaik-store(1)" {
	use_own_config
	try_blocks mosaik-store.1 "item !~ /$conflict_items|$retire_items/"
}

@test "mosaik-map(1), -set, -vec, -cell, -once and -pqueue" {
	local kind
	share_terminal
	ready mosaik-bootstrap --pool -q >/dev/null
	for kind in map set vec cell once pqueue; do try_blocks "mosaik-$kind.1" 1; done
}

@test "mosaik-stream(1)" {
	use_own_config
	try_blocks mosaik-stream.1 1
}

@test "mosaik-access(1)" {
	try_blocks mosaik-access.1 1
}

@test "mosaik-group(1)" {
	mosaik-key network >net
	export MOSAIK_NETWORK_FILE=$PWD/net
	MOSAIK_NETWORK='' ready mosaik-bootstrap -q -b "$(free_address)" >address
	MOSAIK_PEERS=$(cat address)
	export MOSAIK_PEERS
	try_blocks mosaik-group.1 "item !~ /$conflict_items|$dead_voter_item/"
}

# has_voters_up NAME COUNT
has_voters_up() {
	local member=pid_$1
	request_stats "${!member}"
	grep ' voters=' "$1.err" | tail -n 1 | grep -q " voters=3 voters_up=$2 "
}

@test "mosaik-group(1): declare-dead removes a lost voter" {
	local name leader victim=c
	share_terminal
	for name in a b c; do
		mosaik-key gen "$name.key" >/dev/null
		background mosaik-group join jobs -q -i "$name.key" --expect 3 </dev/null 2>"$name.err"
		declare -g "pid_$name=$pid"
	done
	mosaik-group wait jobs --leader --members 3 -W "$(scaled 20)"
	eventually replicas_vote a b c
	# Crash a follower, so that no election follows.
	leader=$(mosaik-group leader jobs)
	[ "$leader" != "$(mosaik-key pub c.key)" ] || victim=b
	crash "$victim"
	for name in a b c; do [ "$name" = "$victim" ] || eventually has_voters_up "$name" 2; done
	try_blocks mosaik-group.1 "item ~ /$dead_voter_item/"
}

has_conflict() { [ "$("mosaik-$1" status "$2" | grep -cE '^conflict.*(serves clients|does not serve)')" = 2 ]; }

# start_members DIRECTORY: of the map conf and the group jobs; their pids are added to $members
start_members() {
	background mosaik-map serve conf -q --lan --data "$1/conf.d" 2>>map.err
	members+=("$pid")
	background mosaik-group join jobs -q --lan --data "$1/jobs.d" </dev/null >/dev/null 2>>group.err
	members+=("$pid")
}

@test "mosaik-store(1), mosaik-group(1): resolve and dump --archive" {
	local members=() side member map_history group_history
	share_terminal
	mkdir other
	for side in here other; do MOSAIK_RUNTIME_DIR=$PWD/$side/alone start_members "$side"; done
	for side in other here; do
		MOSAIK_RUNTIME_DIR=$PWD/$side/alone mosaik-map put conf color green -w "$(scaled 20)"
		MOSAIK_RUNTIME_DIR=$PWD/$side/alone mosaik-group propose jobs 'build 99' -w "$(scaled 20)"
	done
	map_history=$(MOSAIK_RUNTIME_DIR=$PWD/here/alone mosaik-map status conf -o lineage)
	group_history=$(MOSAIK_RUNTIME_DIR=$PWD/here/alone mosaik-group status jobs -o lineage)
	kill "${members[@]}"
	for member in "${members[@]}"; do status_of "$member"; done

	for side in here other; do start_members "$side"; done
	eventually has_conflict map conf
	eventually has_conflict group jobs
	try_blocks mosaik-store.1 "item ~ /$conflict_items/" "s/34cdf17d38/${map_history:0:10}/"
	try_blocks mosaik-group.1 "item ~ /$conflict_items/" "s/34cdf17d38/${group_history:0:10}/"
}
