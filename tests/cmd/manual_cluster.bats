#!/usr/bin/env bats
# Types the examples of mosaik-bootstrap(1), mosaik-node(1) and mosaik-backup(1).
load helper
load typist

teardown() { leave; teardown_network; }

man=$BATS_TEST_DIRNAME/../../man

# start_pool N...: starts the daemons webN in a new network. The terminal and the test use web1 as the host's service.
start_pool() {
	local n peers=()
	declare -ga address daemon
	unset MOSAIK_NETWORK
	mosaik-key network net
	export MOSAIK_NETWORK_FILE=$PWD/net MOSAIK_SERVICE_DIR=$PWD/service.1
	for n; do
		address[n]=$(free_address)
		peers+=(-p "${address[n]}")
	done
	for n; do
		mkdir "service.$n"
		RUNTIME_DIRECTORY=$PWD/service.$n MOSAIK_RUNTIME_DIR=$PWD/run.$n ready mosaik-bootstrap --pool \
			--expect $(($# / 2 + 1)) --data "data.$n" --name "web$n" -b "${address[n]}" "${peers[@]}" >/dev/null 2>"$n.err"
		daemon[n]=$pid
	done
}

# try_example PAGE N: types the page's Nth example, and waits until its last command has succeeded.
try_example() {
	awk -v wanted="$2" '
		/^\.(Dd|Dt|Os)/ { print }
		/^\.Bd -literal/ && ++count == wanted { inside = 1; print ".Sh DESCRIPTION" }
		inside && /^\.Ed/ { print "$ echo example " wanted ": $?\nexample " wanted ": 0\n.Ed"; exit }
		inside' "$man/$1" >example.1
	try example.1 DESCRIPTION
}

has_examples() { [ "$(grep -c '^\.Bd -literal' "$man/$1")" = "$2" ]; } # PAGE COUNT

is_healthy() { mosaik status conf; }
pool_has() { [ "$(mosaik group members --pool -o up | grep -cx yes)" = "$1" ]; } # COUNT

@test "mosaik-bootstrap(1)" {
	mkdir b
	ln -s ../a/net b
	try "$man/mosaik-bootstrap.1" DESCRIPTION
}

@test "mosaik-node(1)" {
	has_examples mosaik-node.1 5
	start_pool 1 2 3 4
	mosaik map create conf -W "$(scaled 60)"
	eventually pool_has 4
	for n in 1 2 3 4; do
		[ $n != 3 ] || eventually pool_has 4
		eventually is_healthy
		try_example mosaik-node.1 $n
	done
	eventually is_healthy
	kill -KILL "${daemon[4]}"
	try_example mosaik-node.1 5
	eventually is_healthy
}

@test "mosaik-backup(1)" {
	has_examples mosaik-backup.1 5
	start_pool 1
	mosaik map create conf -W "$(scaled 60)"
	mosaik map put conf motd hello -w "$(scaled 30)"
	for n in 1 2; do try_example mosaik-backup.1 $n; done
	mosaik map put conf motd mistake -w "$(scaled 30)"
	for n in 3 4; do try_example mosaik-backup.1 $n; done
	mosaik map destroy conf --force -W "$(scaled 60)"
	try_example mosaik-backup.1 5
}
