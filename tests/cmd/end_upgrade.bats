#!/usr/bin/env bats
# mosaik-node end-upgrade, on the data of versions 0.4 to 0.8. tests/soak/upgrade runs the previous version itself.
# tests/run: sanitized
load helper

all_good() { [ "$(mosaik-catalog groups -o health | grep -c good)" = "$1" ]; }
notes() { mosaik-status -j | jq -r '.notes[] | select(.note == "upgrade-pending") | .text'; }
reminds_of() { [[ $(notes) == *" $1 group"* ]]; }
states() { mosaik-node end-upgrade -o state "$@" | sort | uniq -c | xargs; }

sample() { # [LEVEL]
	tar -xzf "$BATS_TEST_DIRNAME/../stores/gate-${1:-1}.tar.gz"
	use_sample_network stored
	MOSAIK_PEERS=$(free_address)
	export MOSAIK_PEERS
}

daemon() { # DIRECTORY
	ready mosaik-bootstrap -b "$MOSAIK_PEERS" --data "$1" --config conf >/dev/null 2>>daemon.err
	daemon=$pid
	eventually all_good 9
}

stop() {
	kill "$1"
	status_of "$1"
}

replica() { # KEY STORE OPTION...
	[ -e "$1" ] || mosaik-key gen "$1" >/dev/null
	background mosaik-map serve "$2" --lan -i "$1" --data "$1.d" "${@:3}" </dev/null 2>>replica.err
}

# The two find each other only through the daemon, so they know of the upgrade before they bootstrap.
pair_of_replicas() { # STORE
	replica "$1.1" "$1" --expect 2
	pair=("$pid")
	replica "$1.2" "$1" --expect 2
	pair+=("$pid")
}

has_content() {
	[ "$(mosaik-map get m k) $(mosaik-vec get v 0) $(mosaik-set ls s -k key) $(mosaik-cell get c)" = 'kept kept kept kept' ]
	[ "$(mosaik-once get o) $(mosaik-pqueue ls q -o key) $(mosaik-group log g)" = 'kept kept kept' ]
	[ "$(mosaik-consume --peek --from begin --to end r)" = kept ]
}

@test "every kind of group waits for the command, which lasts across a restart and a recovery" {
	sample
	daemon closed
	has_content
	[ "$(mosaik-consume --as g --ordered -c 1 r -- cat)" = kept ]
	revision=$(mosaik-map get m k -o revision)
	eventually reminds_of 9
	run -0 mosaik-status
	[[ $output == *"note: "*"mosaik node end-upgrade"* ]]
	run -77 --separate-stderr mosaik-node end-upgrade -o kind,state
	[[ $stderr == *"set 's' was skipped: give its key"* ]]
	[ "$(grep -v ended <<<"$output")" = $'set\tfailed' ]
	reminds_of 1
	[ "$(states -k key)" = '1 ended 8 unchanged' ]
	[ -z "$(notes)" ]
	stop "$daemon"
	mosaik-map recover m --lan --data closed --from-survivors
	daemon closed
	mosaik-map put m k kept --if-revision "$revision"
	[ "$(states -k key)" = '9 unchanged' ]
	has_content
}

has_features_of_0_5_and_waits() { # DIRECTORY
	daemon "$1"
	has_content
	mosaik-map get m k --revisions
	[ "$(mosaik-consume --as g --ordered -c 1 r -- cat)" = kept ]
	pair_of_replicas during
	mosaik-map put during k v --if-revision 0 -w "$(scaled 30)"
	eventually reminds_of 10
	[ "$(states -k key)" = '10 ended' ]
	[ -z "$(notes)" ]
}

has_features_of_0_6_and_waits() { # DIRECTORY
	daemon "$1"
	has_content
	mosaik-produce --replicated r --as relay --number-by id <<<'{"id":1}'
	eventually reminds_of 9
	[ "$(states -k key)" = '9 ended' ]
}

@test "a cluster whose upgrade to 0.5 was ended keeps its features, and waits for the command again" {
	sample
	has_features_of_0_5_and_waits open
}

@test "a cluster that 0.5 created keeps its features, and waits for the command" {
	sample 2
	has_features_of_0_5_and_waits closed
}

@test "a cluster whose upgrade to 0.6 was ended keeps its features, and waits for the command again" {
	sample 2
	has_features_of_0_6_and_waits open
}

@test "a cluster that 0.6 created keeps its features, and waits for the command" {
	sample 3
	has_features_of_0_6_and_waits closed
}

@test "a cluster whose upgrade to 0.7 was ended keeps its features, and waits for the command again" {
	sample 3
	has_features_of_0_6_and_waits open
}

has_features_of_0_8_and_waits() { # DIRECTORY
	daemon "$1"
	has_content
	mosaik-map incr m counter
	run -76 mosaik-map incr m counter --ttl 1h
	run -76 mosaik-produce --replicated r --id-by id -m '{"id":1}'
	run -76 mosaik-stream edit r --dedup 1h
	mosaik-map edit m --quota 32M
	mosaik-pqueue pause q
	mosaik-stream create-group r g --backoff 1s
	mosaik-stream pause r g
	eventually reminds_of 9
	[ "$(states -k key)" = '9 ended' ]
}

@test "a cluster that skipped the command in 0.8 has the features of 0.8, and waits for the command" {
	sample 4
	has_features_of_0_8_and_waits closed
}

@test "a cluster whose upgrade to 0.8 was ended keeps its features, and waits for the command again" {
	sample 4
	has_features_of_0_8_and_waits open
}

@test "a cluster that 0.8 created keeps its features, and waits for the command" {
	sample 5
	has_features_of_0_8_and_waits closed
}

@test "data with an open gate in its log or snapshot opens" {
	sample 5
	daemon open
	[ "$(states -k key)" = '9 unchanged' ]
	has_content
}

@test "a store that is created during the upgrade waits too, and a later one does not" {
	sample
	daemon closed
	pair_of_replicas during
	mosaik-map put during k v -w "$(scaled 30)"
	eventually reminds_of 10
	[ "$(states -k key)" = '10 ended' ]
	stop "${pair[0]}"
	stop "${pair[1]}"
	stop "$daemon"
	daemon closed
	pair_of_replicas after
	mosaik-map put after k v -w "$(scaled 30)"
	[ -z "$(notes)" ]
}

@test "a store whose only running member has no history is not reported as ended" {
	replica a m --expect 3
	mosaik-catalog wait --group 'map m=1' -W "$(scaled 40)"
	run -69 mosaik-node end-upgrade
	[[ $output == *"map 'm' has no quorum"* ]]
}

@test "a new cluster needs no command, and a voter that is down prevents it" {
	has_voters() { [ "$(mosaik-map status m -o voters,voters_up)" = "3"$'\t'"$1" ]; }
	for key in a b c; do replica $key m --expect 3; done
	eventually has_voters 3
	[ -z "$(notes)" ]
	kill -KILL "$pid"
	eventually has_voters 2
	run -76 mosaik-node end-upgrade
	[[ $output == *"of map 'm' is down"*"Nothing was changed"* ]]
}

@test "restore --all fills an empty store before the end of the upgrade, and spares one with entries" {
	sample 5
	daemon closed
	mosaik-backup save saved m
	mosaik-map put m k later
	run -65 mosaik-backup restore saved --all
	[ "$(mosaik-map get m k)" = later ]
	mosaik-map clear m
	mosaik-backup restore saved --all
	[ "$(mosaik-map get m k)" = kept ]
	eventually reminds_of 9
}
