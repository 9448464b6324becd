#!/usr/bin/env bats
# Types the examples of the catalog, configuration, produce and consume pages, and checks the output that they show.
load helper
load typist

teardown() { leave; teardown_network; }

man=$BATS_TEST_DIRNAME/../../man

# on_host COMMAND...: runs it on the host of the prompt "$".
on_host() { MOSAIK_RUNTIME_DIR=$PWD/here/run MOSAIK_NETWORK=demo "$@"; }

# The network that mosaik-catalog(1) describes.
start_demo_network() {
	mkdir here
	bootstrap_address=$(free_address)
	on_host ready mosaik-bootstrap -q --name infra1 -b "$bootstrap_address" --serve 'map conf -T str:str' >address
	mkfifo orders
	on_host ready mosaik-produce -q --name web1 --keep 1M orders <>orders
	seq 1000 >orders
	on_host mosaik-consume -q --as audit --from begin -c 120 orders >/dev/null
	on_host background mosaik-consume -q --name app1 -t worker --as billing --from begin orders >/dev/null
	eventually is_demo_network_settled
}

is_demo_network_settled() {
	local address
	[ "$(on_host mosaik-catalog backlog -o offset | sort -n | xargs)" = '120 1000' ] &&
		[ "$(on_host mosaik-catalog groups -o health | xargs)" = 'good good' ] &&
		[ "$(on_host mosaik-catalog graph -o way | grep -c direct)" = 3 ] || return 1
	# An example may query any node, so all must have the same catalog.
	for address in $(on_host mosaik-catalog peers -o addr); do
		[ "$(on_host mosaik-catalog --no-local -p "$address" peers -o host | sort | xargs)" = 'app1 infra1 web1' ] || return 1
	done
}

# Prints mosaik-catalog(1) without its lists, which are indented like examples. Values that vary become wildcards.
catalog_examples() {
	sed -E -e '/^\.Bl /,/^\.El/d; s/-offset 2n/-offset indent/' \
		-e "s/ping 192\.0\.2\.7:6677/ping $bootstrap_address/" \
		-e '/^\$ /b' \
		-e 's/^(2f9c81d0aa|57ef937305|b01f77c2e4|c4b5d6f645)/\\\&.../; s/ (57ef937305|b01f77c2e4)/ .../' \
		-e 's/192\.0\.2\.[789]:[0-9]+| [0-9]\.[0-9]{3}/ .../g' "$man/mosaik-catalog.1"
}

@test "mosaik-catalog(1)" {
	start_demo_network
	printf '#!/bin/sh\nexec tail -f /dev/null\n' >here/server
	chmod +x here/server
	catalog_examples >catalog.1
	# shellcheck disable=SC2034  # used by typist.bash
	declare -gA keys shell screen entered since last
	type_line '$' 'export MOSAIK_NETWORK=demo'
	try catalog.1 DESCRIPTION
	try catalog.1
}

@test "mosaik.conf(5)" {
	try "$man/mosaik.conf.5.md" Examples
}

@test "mosaik-produce(1)" {
	mkdir here
	seq 20000 >here/disk.img
	try "$man/mosaik-produce.1" DESCRIPTION
	try "$man/mosaik-produce.1" EXAMPLES
}

@test "mosaik-consume(1)" {
	use_own_config
	try "$man/mosaik-consume.1" DESCRIPTION
}
