#!/usr/bin/env bats
# The packaged units and scripts, as far as they can be checked without a running systemd. See also tests/packages.
load helper

package=$BATS_TEST_DIRNAME/../../cmd/package/debian

# Copies the units, with the paths of the test.
copy_units() {
	for unit in mosaik.service mosaik@.service; do
		sed "s,/usr/bin/,$MOSAIK_BIN/,; s,/etc/mosaik/,$PWD/," "$package/$unit" >$unit
	done
}

@test "systemd-analyze verifies both units" {
	command -v systemd-analyze || skip "needs systemd"
	copy_units
	run -0 systemd-analyze verify --man=no ./mosaik.service ./mosaik@.service
	[[ $output != *mosaik* ]]
}

@test "the sandbox allows just-in-time compilers and sed -i, and restarts have no limit" {
	copy_units
	run ! grep -E '^(MemoryDenyWriteExecute=|ProcSubset=|SystemCallFilter=~)' mosaik.service
	grep -x SystemCallErrorNumber=EPERM mosaik.service
	grep -x StartLimitIntervalSec=0 mosaik.service
}

@test "the unit's reload fails for an invalid file, and applies a valid one" {
	copy_units
	sed -n 's/^ExecReload=//p' mosaik.service >reload
	echo "data $PWD/data" >mosaik.conf
	ready mosaik-bootstrap --config mosaik.conf >address
	echo 'serve mop conf --expect 1' >>mosaik.conf
	MAINPID=$pid run -78 sh -e reload
	sed -i s/mop/map/ mosaik.conf
	MAINPID=$pid sh -e reload
	mosaik-map put conf a 1 -w "$(scaled 20)"
}

@test "postinst succeeds without mosaik.conf" {
	mkdir bin
	ln -s /bin/true bin/adduser
	sed "s,/etc/mosaik/,$PWD/," "$package/mosaik.postinst" >postinst
	PATH=$PWD/bin:$PATH sh postinst configure 0.3.0
}

@test "commands do not inherit NOTIFY_SOCKET" {
	start_lock_server
	export NOTIFY_SOCKET=$PWD/notify
	mosaik-group lock name -- env >locked
	background mosaik-produce -m record logs
	mosaik-consume -c 1 logs -- env >consumed
	for file in locked consumed; do
		grep -q ^PATH= $file
		run ! grep ^NOTIFY_SOCKET= $file
	done
}
