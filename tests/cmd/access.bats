#!/usr/bin/env bats
# mosaik-access: the CA directory, hosts, enforce and revoke.
load helper

setup() {
	setup_network
	declare -gA address process
	export MOSAIK_NO_LOCAL=1
}

# on HOST COMMAND...: each host has its own state, and the host file HOST.host if that exists.
on() {
	local file=
	[ ! -e "$1.host" ] || file=$PWD/$1.host
	MOSAIK_HOST_FILE=$file MOSAIK_RUNTIME_DIR=$PWD/$1.run XDG_STATE_HOME=$PWD/$1.state "${@:2}"
}

issue() { for name; do mosaik-access issue ca "$name" --allow all >"$name.host"; done; }

# start HOST [OPTION...]
start() {
	address[$1]=${address[$1]:-$(free_address)}
	on "$1" ready mosaik-bootstrap --name "$1" -b "${address[$1]}" "${@:2}" >/dev/null 2>>"$1.err"
	process[$1]=$pid
}

stop() {
	kill "${process[$1]}"
	status_of "${process[$1]}"
}

# via HOST SUBCOMMAND [ARGUMENT...]: a CA command whose only peer is HOST
via() { mosaik-access "$2" ca "${@:3}" -p "${address[$1]}"; }

# hosts_are HOST COLUMNS TEXT
hosts_are() { [ "$(via "$1" hosts -o "$2" | xargs)" = "$3" ]; }

# network HOST...: certified daemons that know each other
network() {
	issue "$@"
	start "$1"
	for name in "${@:2}"; do start "$name" -p "${address[$1]}"; done
	for name; do eventually lists "$name" $#; done
}

lists() { [ "$(on "$1" mosaik-catalog -p "${address[$1]}" peers | wc -l)" = "$2" ]; }
peers_of() { on "$1" mosaik-catalog -p "${address[$2]}" peers; }

@test "init never overwrites, and finishes an interrupted init" {
	mosaik-access init ca
	cp -a ca before
	run -78 mosaik-access init ca
	diff -r ca before
	rm ca/format
	run -78 mosaik-access init ca
	cmp ca/key before/key
	mv before/format before/format.pending
	run -78 mosaik-access issue before a --allow all
	mosaik-access init before
	[ "$(stat -c %a before before/key | xargs)" = "700 600" ]
	mosaik-access issue before a --allow all >a.host
}

@test "issue checks its arguments and its output before it uses a serial number" {
	mosaik-access init ca
	run -64 mosaik-access issue ca a
	run -64 mosaik-access issue ca a --allow write:maps/conf
	run -64 mosaik-access issue ca 'a b' --allow all
	run -64 mosaik-access issue ca a "--allow=read:map/$(printf %0200d 0)x"{1..12}
	run -64 script -qec 'mosaik-access issue ca a --allow all' /dev/null </dev/null
	[[ $output == *"not printed to a terminal"* ]]
	(umask 022 && issue a)
	[ "$(stat -c %a a.host)" = 600 ]
	grep -q 'of a, serial 1 ' a.host
}

@test "simultaneous commands get different serial numbers, and a failed write changes nothing" {
	mosaik-access init ca
	for n in {1..12}; do background mosaik-access issue ca "h$n" --allow all >"h$n.host"; done
	wait "${children[@]}"
	[ "$(grep -ho 'serial [0-9]*' h*.host | sort -u | wc -l)" = 12 ]
	cp -a ca before
	run -74 bash -c 'trap "" XFSZ; ulimit -f 1; mosaik-access issue ca late --allow all'
	[[ $output == *"cannot write 'ca/certificates'"* && $output != *"key "* ]]
	diff -r ca before
}

@test "a damaged CA directory, or that of another network, is refused by name" {
	mosaik-access init good
	mosaik-access issue good a --allow all >a.host
	for file in format key policy certificates; do
		for damage in 'rm' 'truncate -s 20'; do
			rm -rf ca && cp -a good ca && $damage "ca/$file"
			run -78 mosaik-access issue ca b --allow all
			[[ $output == *"'ca/$file' is "* ]]
		done
	done
	run -78 mosaik-access hosts good -n other
	[[ $output == *"'good' is the CA of another network"* ]]
	sed -i 's/$/\r/' good/*
	mosaik-access issue good b --allow all | grep -q 'serial 2 '
	echo 'mosaik CA directory, format 2' >good/format
	run -78 mosaik-access revoke good a
	[[ $output == *"newer version"* ]]
}

@test "a CA directory of format 1 opens" {
	tar -xzf "$BATS_TEST_DIRNAME/../stores/ca-1.tar.gz" --no-same-owner
	run -69 --separate-stderr mosaik-access hosts ca -n sample -o name,serial,state,permissions
	[ "$(xargs <<<"$output")" = "db1 1 valid all web1 2 revoked write:stream/logs,read:map/conf cron 3 reported" ]
	mosaik-access issue ca new -n sample --allow all | grep -q 'serial 4 '
}

@test "enforce waits for every node and client to have a certificate, and can be undone" {
	mosaik-access init ca
	network a
	start b -p "${address[a]}"
	eventually hosts_are a name,state "a valid b uncertified uncertified-node"
	run -75 via a enforce
	[[ $output == *"of host 'b' has no certificate"* ]]
	stop b
	issue b
	start b -p "${address[a]}"
	eventually hosts_are a name,state,mode "a valid permissive b valid permissive"
	run -0 via a enforce
	[ "$output" = "policy 2 (enforcing) is stored on 2 nodes" ]
	run -77 peers_of stranger b
	run -0 via a enforce
	[ "$output" = "policy 2 (enforcing) is stored on 2 nodes" ]
	run -0 via b enforce --undo
	peers_of stranger a
	run -75 via b enforce
	[[ $output == *"saw a client without a certificate"* ]]
	run -0 via b enforce --force
	run -77 peers_of stranger a
}

@test "revoke works through the revoked host, and with the administrator's own host file damaged" {
	mosaik-access init ca --enforce
	network laptop a b
	# Until all three vote, the lock group needs the laptop, and revoke warns of that.
	all_vote() { [ "$(on a mosaik-group status --locks -p "${address[a]}" -o voters_up,changing | xargs)" = "3 no" ]; }
	eventually all_vote
	run -64 via a revoke lapotp
	[[ $output == *"Did you mean 'laptop'?"* ]]
	echo damaged >admin.host
	run -0 on admin via laptop revoke laptop
	[ "$output" = $'revoked laptop, serial 1\npolicy 2 (enforcing) is stored on 2 nodes' ]
	run -77 peers_of laptop a
	run -77 peers_of laptop b
	run -0 via a revoke --serial 1
	[ "$output" = $'already revoked laptop, serial 1\npolicy 2 (enforcing) is stored on 2 nodes' ]
	run -0 via a revoke laptop
	[[ $output == *"nothing new was revoked"*"--serial"* ]]
	[ "$(via a hosts -j | jq -sc 'map([.name, .state, .sync, .permissions])')" = \
		'[["laptop","revoked",null,["all"]],["a","valid","current",["all"]],["b","valid","current",["all"]]]' ]
}

@test "revoke works on the revoked host itself, fails until enforce, and warns of a lost quorum" {
	mosaik-access init ca
	issue a b laptop
	unset MOSAIK_NO_LOCAL
	local shared=(--serve 'map shared --expect 3 --lan')
	start a "${shared[@]}"
	start b -p "${address[a]}" "${shared[@]}"
	start laptop -p "${address[a]}" "${shared[@]}" --serve 'map conf --expect 1 --lan'
	all_vote() { [ "$(on a mosaik-map status shared -o voters_up)" = 3 ]; }
	eventually all_vote
	eventually on a mosaik-map len conf
	run -69 on laptop mosaik-access revoke ca laptop
	[[ $output == *"map 'conf' has no quorum"* && $output == *"error[permissive]"*"'mosaik access enforce ca'"* ]]
	[[ $output != *"'shared'"* ]]
	# Its voter is not waited for, even when it is down.
	stop laptop
	on a mosaik-access enforce ca --force
	run -0 on a mosaik-access revoke ca laptop
}

@test "revoke lists a node that does not answer, and finishes when it is repeated" {
	mosaik-access init ca --enforce
	network a b
	issue laptop
	kill -STOP "${process[b]}"
	run -69 via a revoke laptop -W "$(scaled 1)"
	[[ $output == *"of host 'b' did not answer"* ]]
	kill -CONT "${process[b]}"
	finishes() { via a revoke laptop | grep -qx 'policy 2 (enforcing) is stored on 2 nodes'; }
	eventually finishes
	run -77 peers_of laptop b
}

@test "a silent node that only the revoked host lists does not block the revocation" {
	mosaik-access init ca --enforce
	network a
	network laptop other
	kill -STOP "${process[other]}"
	run -0 via a revoke laptop -p "${address[laptop]}"
	[[ $output == *"policy 2 (enforcing) is stored on 1 node"* ]]
}

@test "a replica that has missed a revocation is awaited, and other unconfirmed hosts are named" {
	mosaik-access init ca --enforce
	network a
	issue solo laptop spare plain
	address[plain]=127.0.0.1:0 # with a fixed port it would run a replica of the lock group
	start plain -p "${address[a]}"
	start solo -p "${address[a]}" --serve 'map conf --expect 1 --lan'
	eventually on a mosaik-map len conf -p "${address[a]}"
	eventually lists a 3
	kill -STOP "${process[solo]}" "${process[plain]}" # a running daemon could create its directory again
	for name in solo plain; do mv "$name.state" "$name.kept" && touch "$name.state"; done # they cannot store the policy
	kill -CONT "${process[solo]}" "${process[plain]}"
	has_seen_both() {
		run via a revoke laptop -W "$(scaled 1)"
		[[ $status == 69 && $output == *solo* && $output == *plain* ]]
	}
	eventually has_seen_both
	stop solo
	stop plain
	eventually lists a 1
	run -69 via a revoke laptop
	[[ $output == *"host 'solo' (serial 2) ran a replica"* ]]
	run -0 via a revoke solo
	[[ $output == *"no node of theirs answered: spare, plain."* && $output == *"'plain' (serial 5) ran a node"* ]]
}

@test "a replacement CA without --enforce does not open the network" {
	mosaik-access init old --enforce
	mosaik-access init ca
	mosaik-access issue old a --allow all >a.host
	start a
	run -69 via a hosts
	[[ $output == *"do not trust this CA"* ]]
	stop a
	mosaik-access issue ca a --allow all | tee new >>a.host
	start a
	run -0 via a hosts
	[[ $output == *"other CA is enforcing"* ]]
	run -69 via a revoke --serial 9
	run -0 via a enforce --undo
	[[ $output == *"revoked hosts regain full access"* && $output == *"second CA that is enforcing"* ]]
	stop a
	cat new >a.host
	run -78 on a mosaik-bootstrap --check
	[[ $output == *"previous CA was enforcing"* ]]
	run -69 mosaik-access enforce ca
	cat new ca/policy | iconv -t UTF-16 >a.host
	on a mosaik-bootstrap --check
}

@test "revoke in the old CA names a node that trusts only the new one" {
	mosaik-access init ca --enforce
	mosaik-access init new --enforce
	issue a laptop
	for name in a b; do mosaik-access issue new "$name" --allow all >>"$name.host"; done
	start a
	start b -p "${address[a]}"
	eventually lists a 2
	a_has_confirmed() { run -69 via a revoke laptop -W "$(scaled 1)" && [[ $output == *"stored on 1 node"* ]]; }
	eventually a_has_confirmed
	[[ $output == *"of host 'b' refuses this CA"* && $output != *append* ]]
}

@test "a frozen host does not delay its revocation" {
	mosaik-access init ca --enforce
	network a laptop
	kill -STOP "${process[laptop]}"
	run -0 timeout "$(scaled 5)" mosaik-access revoke ca laptop -p "${address[a]}" -W 1h
}

@test "without a reachable node the policy is recorded, and can be installed by hand" {
	mosaik-access init ca --enforce
	issue a laptop
	run -69 mosaik-access revoke ca laptop
	[[ $output == *"append 'ca/policy' to the host file"* ]]
	run -69 mosaik-access revoke ca --serial 3
	issue b
	grep -q 'serial 4 ' b.host
	run -69 --separate-stderr mosaik-access hosts ca -o name,state
	[ "$(xargs <<<"$output")" = "a valid laptop revoked b valid" ]
	cat ca/policy >>a.host
	start a
	run -77 peers_of laptop a
}

@test "a restored CA directory undoes no revocation and no mode, and recovers forgotten certificates" {
	mosaik-access init ca
	network a
	issue one two three
	cp -a ca backup
	issue b client
	start b -p "${address[a]}"
	peers_of client a
	eventually lists a 2
	via a enforce
	via a revoke one
	rm -r ca && mv backup ca
	# Offline commands give the permissive policy a higher version than the nodes have.
	for name in one two three; do run -69 mosaik-access revoke ca "$name"; done
	run -0 via a revoke client
	[[ $output == *"revoked client, serial 6"* && $output == *"(enforcing) is stored on 2 nodes"* ]]
	for name in one two three client stranger; do run -77 peers_of "$name" b; done
	issue new
	grep -q 'serial 7 ' new.host
}

@test "hosts reports a conflict, and revoke merges it" {
	mosaik-access init ca --enforce
	network a
	issue one two
	cp -a ca backup
	via a revoke one
	rm -r ca && mv backup ca
	run -69 mosaik-access revoke ca two
	run -0 via a hosts -o name,sync
	[[ ${lines[0]} == $'a\tconflict' && $output == *"are in conflict"* ]]
	run -0 via a revoke two
	for name in one two; do run -77 peers_of "$name" a; done
}

@test "the administrator recovers after revoking every host" {
	mosaik-access init ca --enforce
	issue a
	start a --data a.data --serve 'map conf --expect 1 --lan'
	on a mosaik-map put conf k v -p "${address[a]}" -w "$(scaled 20)"
	run -69 via a revoke a
	[[ $output == *"no node with a valid certificate"* ]]
	run -77 peers_of a a
	hosts_are a name,state,nodes "a revoked 1"
	stop a
	issue a
	start a --data a.data --serve 'map conf --expect 1 --lan'
	[ "$(on a mosaik-map get conf k -p "${address[a]}" -w "$(scaled 20)")" = v ]
	run -0 via a revoke --serial 1
}
