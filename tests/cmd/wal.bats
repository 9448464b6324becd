#!/usr/bin/env bats
# A store that has lost its write-ahead log or its directory never acts as an intact one.
# tests/run: sanitized
load helper
load collections

# Leaves d with a store whose member was killed and whose write-ahead log, with "last" in it, is gone.
lose_wal() {
	replicas map bank a -- --data d
	mosaik-map put bank first 1
	kill -TERM "$pid_a"
	status_of "$pid_a"
	replicas map bank a -- --data d
	mosaik-map put bank second 2
	mosaik-map put bank last 3
	crash a
	grep -qa last d/*/wal
	rm d/*/wal
}

@test "a voter that lost its write-ahead log does not elect a member that missed a write" {
	replicas map bank a b c -- --data %NAME.d
	eventually replicas_vote a b c
	mosaik-map put bank old 1
	crash c
	mosaik-map put bank older 1 -w "$(scaled 20)" -W "$(scaled 20)"
	mosaik-map put bank new 2
	crash a b
	rm b.d/*/wal
	for name in b c; do replica map bank $name --expect 3 --data %NAME.d; done
	eventually grep -q 'error\[damaged\]' b.err
	run ! mosaik-map put bank later 3 -w 2 -W 2
	replica map bank a --expect 3 --data a.d
	[ "$(mosaik-map get bank new -w "$(scaled 20)" -W "$(scaled 20)")" = 2 ]
}

@test "recover accepts a store that lost only its write-ahead log" {
	lose_wal
	run -0 mosaik-map recover bank --lan --data d --from-survivors
	[[ $output = *"write-ahead log of map 'bank' is missing"* ]]
	replicas map bank a -- --data d
	[ "$(mosaik-map get bank first)" = 1 ]
	run ! grep damaged a.err
}

@test "recover finds such a store after a start has quarantined it" {
	lose_wal
	replica map bank a --data d
	eventually grep -q 'is quarantined' a.err
	crash a
	run -64 mosaik-map recover bank --lan --data d
	[ -d "$(echo d/damaged-*)" ]
	run -0 mosaik-map recover bank --lan --data d --from-survivors
	[[ $output = *"using the quarantined store 'd/damaged-"* ]]
	: >a.err
	replicas map bank a -- --data d
	[ "$(mosaik-map get bank first)" = 1 ]
	run ! grep damaged a.err
}

@test "recover prefers a store with commands to a quarantined one" {
	lose_wal
	replica map bank a --data d
	eventually grep -q 'is quarantined' a.err
	mv d/damaged-* .
	mosaik-map put bank newer 4 -w "$(scaled 20)"
	crash a
	mv damaged-* d
	mosaik-map recover bank --lan --data d --from-survivors
	replicas map bank a -- --data d
	[ "$(mosaik-map keys bank)" = newer ]
}

@test "a member whose data directory is removed acknowledges no write" {
	replicas map bank a -- --data d
	mosaik-map put bank first 1
	remove_in_use d
	run ! mosaik-map put bank second 2
	status_of "$pid_a"
	[ "$exit_status" = 74 ]
	grep -q "cannot write to 'd'" a.err
}

@test "a new store has a small write-ahead log" {
	replicas map bank a -- --data d
	mosaik-map put bank first 1
	[ "$(stat -c %s d/*/wal)" = 32768 ]
}

@test "the stored sample of a small write-ahead log opens" {
	tar -xzf "$BATS_TEST_DIRNAME/../stores/small-wal-1.tar.gz" --no-same-owner
	[ "$(stat -c %s data/*/wal)" = 32768 ]
	[ "$(grep -la blue data/*/{wal,data.mdb})" = "$(echo data/*/wal)" ]
	use_sample_network stored
	replicas map m a -- --data data
	[ "$(mosaik-map ls m)" = $'first\tred\nlast\tblue' ]
}

@test "the parents of a new data directory are synced" {
	needs_strace
	mkfifo silence
	run strace -f -y -e trace=fsync -o trace mosaik-map -q serve bank --lan --data new/d -W 0.2 <>silence
	grep -q "fsync(.*<$PWD>" trace
	grep -q "fsync(.*<$PWD/new>" trace
}
