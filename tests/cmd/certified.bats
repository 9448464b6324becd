#!/usr/bin/env bats
# Certified names in records, listings and logs, and the wait for the policy at a start.
# tests/run: sanitized
load helper

setup() {
	setup_network
	mosaik-access init ca --enforce
	for host in db1 web1 hub; do mosaik-access issue ca $host --allow all >$host.host; done
	export MOSAIK_HOST_FILE=db1.host
}

on() { MOSAIK_HOST_FILE=$1.host XDG_STATE_HOME=$PWD/$1.state "${@:2}"; }
first_record() { mosaik-consume -j -c 1 --from 0 -W "$(scaled 30)" "$1" | jq -r '"\(.origin_host) \(.certified_host) \(.certified_source)"'; }
lists_web1() { [ "$("$@" -o host,certified_host)" = $'db1\tweb1' ]; }

@test "a producer that claims another name is identified, and each collector replaces the source" {
	MOSAIK_NAME=db1 on web1 ready mosaik-produce --data spool --keep 1M --follow logs <<<hello
	on hub ready mosaik-produce --data one --keep 1M --collect logs site
	ready mosaik-produce --data two --keep 1M --collect site all
	[ "$(first_record logs)" = 'db1 web1 null' ]
	[ "$(first_record site)" = 'db1 hub web1' ]
	[ "$(first_record all)" = 'db1 db1 hub' ]
	[ "$(mosaik-consume -c 1 --from 0 site -- printenv MOSAIK_CERTIFIED_HOST MOSAIK_CERTIFIED_SOURCE | xargs)" = 'hub web1' ]
	eventually lists_web1 mosaik-catalog peers --stream logs
	[ "$(head -qn 1 {spool,one}/*/00000000000000000000 | xargs)" = 'mosaik stream 2 mosaik stream 3' ]
}

@test "stored certified names open, and a lock holder is identified" {
	tar -xzf "$BATS_TEST_DIRNAME/../stores/certified-1.tar.gz" --no-same-owner
	use_sample_network sample
	mosaik-access issue ca hub --allow all >hub.host
	[ "$(wc -l <ca/log)" = 3 ]
	ready mosaik-produce --data collected --keep 1M --collect logs all
	[ "$(first_record all)" = 'db1 db1 web1' ]
	server=$(free_address)
	ready mosaik-bootstrap --data daemon -b "$server" >/dev/null 2>daemon.err
	mkfifo release
	MOSAIK_NAME=db1 on web1 background mosaik-group lock job -p "$server" -w "$(scaled 30)" -- cat release
	eventually lists_web1 mosaik-group locks
	[ "$(mosaik-group locks -o token)" -gt "$(cat token)" ]
	echo >release
	status_of "$pid"
	run ! grep damaged daemon.err
}

@test "the daemon logs each host once, and the CA logs each action" {
	ready mosaik-bootstrap --no-local >address 2>daemon.err
	MOSAIK_PEERS=$(cat address)
	export MOSAIK_PEERS
	for host in web1 web1 hub; do on $host mosaik-catalog peers; done
	for host in web1 hub hub; do mosaik-access revoke ca $host -W "$(scaled 20)"; done
	for host in web1 web1 hub; do run -77 on $host mosaik-catalog peers; done
	eventually grep "refused host 'hub' (serial 3) at 127.0.0.1" daemon.err
	[ "$(grep -oE "\w+ host '(web1|hub)'" daemon.err | xargs)" = 'admitted host web1 admitted host hub refused host web1 refused host hub' ]
	grep 'admitted a command of the CA' daemon.err
	mosaik-access enforce ca --undo -W "$(scaled 20)"
	(umask 022 && mosaik-access invite ca new --allow all --users read:map/a -W 10ms >invitation) || [ $? = 124 ]
	[ "$(stat -c %a invitation)" = 600 ]
	sed -nE 's/^[0-9-]{10}T[0-9:]{8}Z [^ ]+ //; 3,$p' ca/log >actions
	diff - actions <<-END
		issue hub serial 3 --allow all
		revoke web1 policy 2 serials 2
		revoke hub policy 3 serials 3
		revoke hub policy 3 unchanged
		enforce --undo policy 4
		invite new --allow all --users read:map/a
	END
}

@test "a log that cannot be written stops issue, but not revoke" {
	rm ca/log
	mkdir ca/log
	run -74 --separate-stderr mosaik-access issue ca new --allow all
	[ -z "$output" ]
	run -69 mosaik-access revoke ca web1
	[[ $output == *"cannot write 'ca/log'"* && $output == *"revoked web1"* ]]
}

@test "the daemon and revoke point out a users' certificate with another name" {
	mosaik-access issue ca db1-users --allow all >users.host
	run -0 mosaik-bootstrap --check --users-host-file users.host
	[[ $output == *"'db1-users', so revoking 'db1' leaves it valid"* ]]
	run -69 mosaik-access revoke ca db1
	[[ $output == *"'db1-users' (serial 4) is still valid"* && $output != *"'hub' (serial"* ]]
}

@test "a revoked users' certificate is a fault of the daemon" {
	mosaik-access issue ca db1 --allow all >users.host
	mosaik-access issue ca hub --allow all >second.host
	mosaik-access issue ca db1 --allow all >third.host
	ready mosaik-bootstrap --users-host-file users.host >/dev/null 2>daemon.err
	eventually mosaik-status
	run -0 mosaik-access revoke ca --serial 4 -W "$(scaled 20)"
	[[ $output == *'answered: web1, hub. '* ]]
	has_fault() { { mosaik-status || true; } | grep "users' host file is revoked"; }
	eventually has_fault
}

@test "a node that has missed a revocation serves only the valid host after its start" {
	export MOSAIK_NO_LOCAL=1
	mosaik-access issue ca web2 --allow all >web2.host
	on hub ready mosaik-bootstrap >hub.address 2>hub.err
	hub=$pid address=$(free_address)
	on hub mosaik-access revoke ca web1 -p "$(cat hub.address)" -W "$(scaled 20)"
	kill -STOP "$hub"
	ready mosaik-produce -v -b "$address" -p "$(cat hub.address)" -m secret logs 2>producer.err
	for host in web1 web2; do on $host background mosaik-consume -p "$address" -c 1 logs >$host.out; done
	for host in web1 web2; do eventually grep "waiting for the policy host=$host" producer.err; done
	kill -CONT "$hub"
	eventually grep secret web2.out
	[ ! -s web1.out ]
}

@test "a consumer that waits for the producer's policy gets the first record" {
	on hub ready mosaik-bootstrap --no-local >hub.address 2>hub.err
	hub=$pid
	kill -STOP "$hub"
	for host in db1 web1; do on $host ready mosaik-consume -vv -c 1 logs >$host.out 2>$host.err; done
	eventually grep -q 'new peer=' db1.err # the producer learns of web1 from db1
	run -0 mosaik-produce -v -p "$(cat hub.address)" -m first logs
	kill -CONT "$hub"
	[[ $output == *'waiting for the policy host=web1'* ]]
	[ "$(cat db1.out web1.out)" = $'first\nfirst' ]
}
