#!/usr/bin/env bats
# Commands on a host that reaches none of its named peers, while a local node answers.
load hosts

# at NUMBER COMMAND...
at() { ip netns exec "mosaik-$$-$1" env MOSAIK_BIND='*:0' "${@:2}"; }

# lone_consumer [OPTION...]: starts a consumer on host 1, which has no route to 10.97.0.0/24.
lone_consumer() {
	host 1 || skip "needs network namespaces"
	background ip netns exec "mosaik-$$-1" env MOSAIK_BIND='*:0' mosaik-consume s "$@" >/dev/null 2>&1
	eventually at 1 mosaik-catalog wait --peers 1 -W 1
}

is_isolated() {
	at 1 mosaik status -j "$@" >status.json
	[ $? = 69 ] && jq -e '.problems[0] | .problem == "isolated" and (.text | contains("10.97.0.1:6677"))' status.json
}

@test "a local node's catalog proves no absence while the named peer is unreachable" {
	lone_consumer
	eventually is_isolated -p 10.97.0.1:6677
	run -124 at 1 mosaik-catalog wait --absent --group conf -p 10.97.0.1:6677 -W 1s
	[[ $output == *"10.97.0.1:6677"* ]]
	run -69 at 1 mosaik-map get conf k -p 10.97.0.1:6677
	[[ $output == *"error[no-answer]"*"10.97.0.1:6677"* ]]
	run -69 at 1 mosaik backup save all.mosaik -p 10.97.0.1:6677
	[[ $output == *"10.97.0.1:6677"* ]]
	run -69 at 1 mosaik-group lock l --try -p 10.97.0.1:6677 -- true
	[[ $output == *"no named peer was reached"* ]]
}

@test "status without -p reports a local node that has reached none of its peers" {
	lone_consumer -p 10.97.0.1:6677
	eventually is_isolated
}

@test "a network on one host is not isolated by a dead peer" {
	lone_consumer
	lacks_only_servers() { at 1 mosaik status -j "$@" | jq -e '[.problems[].problem] == ["no-server"]'; }
	lacks_only_servers
	lacks_only_servers -p 127.0.0.1:9
	at 1 mosaik-catalog wait --absent --group conf -p 127.0.0.1:9
	ready ip netns exec "mosaik-$$-1" mosaik-bootstrap -b '*:6677' >/dev/null
	lacks_only_locks() { at 1 mosaik status -j "$@" | jq -e '[.problems[].problem] == ["no-majority"]'; }
	eventually lacks_only_locks -p 10.97.0.1:6677 -p 10.98.0.1:6677
	at 1 mosaik-catalog wait --absent --group conf -p 10.97.0.1:6677 -p 10.98.0.1:6677
}

@test "the help of lock says which option limits the wait" {
	run -0 mosaik-group lock --help
	[[ $output == *"--timeout DUR "*"for the lock "*"--wait DUR "*"with --try"* ]]
}
