#!/usr/bin/env bats
# Types the examples of mosaik-operations(7), mosaik-recovery(7), mosaik-status(1), mosaik-security(7) and mosaik-files(5), the
# tunnel of mosaik-network(7), and the serve lines of mosaik.conf(5). tests/packages types the sh blocks of the first two.
load helper
load typist
load tdx_guest

teardown() { leave; teardown_network; }

man=$BATS_TEST_DIRNAME/../../man
operations=$man/mosaik-operations.7.md
recovery=$man/mosaik-recovery.7.md

# The test's own commands and the terminal share a network and a host.
share_host() {
	mkdir here
	mosaik-key network >net
	unset MOSAIK_NETWORK
	export MOSAIK_NETWORK_FILE=$PWD/net MOSAIK_RUNTIME_DIR=$PWD/here/run
}

# block LANGUAGE [PAGE]: prints the code blocks in that language, by default those of the operations guide.
block() { awk -v start="\`\`\`$1" '/^```/ { inside = $0 == start; next } inside' "${2:-$operations}"; }

# deploy SUBNET N [NAME]: starts the service of host SUBNET.N with the guide's configuration file.
deploy() {
	mkdir "host$2" "host$2/service"
	block ini |
		sed "s|/etc/mosaik/network|$PWD/net|; s/^bind \*/bind $1.$2/; s/^metrics /&$1.$2:/
			s/a\.example\.org/$1.1/; s/b\.example\.org/$1.2/; s/c\.example\.org/$1.3/" >"host$2/conf"
	background env -u MOSAIK_BIND RUNTIME_DIRECTORY="$PWD/host$2/service" MOSAIK_RUNTIME_DIR="$PWD/host$2/run" \
		XDG_STATE_HOME="$PWD/host$2" mosaik-bootstrap --config "host$2/conf" --name "${3:-host$2}" >/dev/null 2>"host$2.err"
}

is_healthy() { [ "$(mosaik-catalog groups -o health,voters | grep -cx 'good.3')" = "${1:-2}" ]; } # [GROUPS]

# Health reports wait only one second for a member, so a loaded machine gets a second attempt.
try_report() { try "$@" || try "$@"; }

@test "mosaik-operations(7): deploy and monitor" {
	local subnet=127.$((1 + RANDOM % 254)).$((RANDOM % 255))
	unset MOSAIK_NETWORK
	mosaik-key network >net
	deploy "$subnet" 1 "$HOSTNAME"
	for n in 2 3; do deploy "$subnet" "$n"; done
	export MOSAIK_SERVICE_DIR=$PWD/host1/service
	eventually is_healthy
	try_report "$operations" Deploy
	eventually is_healthy 3
	try_report "$operations" 'Monitor and alert'
	mosaik-pqueue create jobs -W "$(scaled 60)"
	eventually is_healthy 4
	for job in a b; do mosaik-pqueue push jobs 1 "$job" work -w "$(scaled 30)"; done
	try_report "$man/mosaik-status.1" DESCRIPTION
}

@test "mosaik-recovery(7): recover from quorum loss" {
	local daemons=()
	share_host
	for data in lost1 lost2 here/data; do
		background mosaik-bootstrap --data "$data" -b "$(free_address)" --pool --expect 3 --name "${data##*/}" >/dev/null 2>>daemons.err
		daemons+=("$pid")
	done
	mosaik-map create conf -W "$(scaled 60)"
	mosaik-map put conf motd hello
	eventually has_stored 1 here/data mosaik-map recover conf
	eventually is_healthy 3
	kill -KILL "${daemons[@]:0:2}"
	kill "${daemons[2]}"
	for daemon in "${daemons[@]}"; do status_of "$daemon"; done
	# This example prints an expected warning that the typist would treat as a failure.
	examples "$recovery" 'Recover the lock group' | awk -F '\t' '$1 == "typed" { print $3 }' >recover-locks
	(cd here && sh -e ../recover-locks) 2>recover.err
	grep "warning: 'data/locks-.*' has a new lock history; " recover.err
	try "$recovery" 'Recover a single store'
}

# create_history DIR KEY=VALUE...: a replica bootstraps alone, takes these writes and stops. Sets $history.
create_history() {
	local entry
	ready mosaik-map serve conf -q --lan --data "$1"
	for entry in "${@:2}"; do mosaik-map put conf "${entry%=*}" "${entry#*=}" -w "$(scaled 30)"; done
	history=$(mosaik-map status conf -L -o lineage | cut -c 1-10)
	kill "$pid"
	status_of "$pid"
}

has_conflict() {
	mosaik-map status conf >report
	grep '^conflict.* 2 commands.*serves clients' report && grep '^conflict.* 1 command.*does not serve' report
}

@test "mosaik-recovery(7): resolve a split brain, and load the archive" {
	share_host
	create_history first motd=hello port=80
	sed "s/2f5f52e557/$history/" "$recovery" >guide.md
	create_history here/data colour=blue
	sed -i "s/34cdf17d38/$history/" guide.md
	for data in first here/data; do background mosaik-map serve conf --lan --data "$data" 2>>replicas.err; done
	eventually has_conflict
	try guide.md 'Resolve a split brain'
	eventually compgen -G 'here/data/archive-*.snapshot'
	try guide.md Archives
}

@test "the shipped alert rules use only metrics that exist" {
	grep -o 'mosaik_[a-z_]*' "$man/../cmd/package/alerts.yml" >used
	[ -s used ]
	while read -r metric; do
		grep -q "\"${metric}[\"{]" "$man"/../{lib/program/metrics/exposition.c,cmd/mosaik-gateway/monitor.c}
	done <used
}

@test "mosaik-network(7): a command carries the packets" {
	share_host
	# This ssh runs its command in the directory of the remote host, which shares no runtime directory with the client.
	printf '#!/bin/sh\nshift\ncd "%s" && MOSAIK_RUNTIME_DIR="%s" exec "$@"\n' "$PWD" "$MOSAIK_RUNTIME_DIR" >ssh
	chmod +x ssh
	ready mosaik-map serve conf -q --lan
	mosaik-map put conf motd hello -w "$(scaled 30)"
	tunnel=$(block text "$man/mosaik-network.7.md")
	PATH=$PWD:$PATH MOSAIK_RUNTIME_DIR=$PWD/client run -0 sh -c "mosaik-map get conf motd -q -w $(scaled 30) $tunnel"
	[ "$output" = hello ]
}

@test "mosaik.conf(5): the daemon serves the stores of the sample lines" {
	share_host
	mosaik-key gen payroll.key >/dev/null
	{ block ini && block ini "$man/mosaik.conf.5.md"; } |
		sed "s|/etc/mosaik/network|$PWD/net|; s|/etc/mosaik/|$PWD/|; /^bind /d
			s/^peer .*/peer $(free_address)/; s/^metrics .*/metrics $(free_address)/" >conf
	ready env -u MOSAIK_NETWORK_FILE mosaik-bootstrap --config conf -b "$(free_address)" >/dev/null 2>daemon.err
	lists_store() { mosaik-catalog groups -o name | grep "^$1"; }
	eventually lists_store 'map payroll str:json'
	eventually lists_store audit
}

@test "mosaik-security(7)" {
	start_guest here
	try "$man/mosaik-security.7.md"
}

@test "mosaik-files(5)" {
	try "$man/mosaik-files.5.md"
}
