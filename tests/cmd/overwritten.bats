#!/usr/bin/env bats
# A backup that is copied over the directory of a running member.
# shellcheck disable=SC2154 # collections.bash sets pid_a, and helper.bash sets exit_status
load helper
load collections

refuses_after_overwrite() {
	mosaik-map put bank second 2
	cp -a backup/. d/
	run ! mosaik-map put bank third 3
	status_of "$pid_a"
	[ "$exit_status" = 74 ]
	replicas map bank a -- --data d
	[ "$(mosaik-map keys bank)" = first ]
}

@test "a member acknowledges no write after the copy of a stopped member has overwritten its files" {
	replicas map bank a -- --data d
	mosaik-map put bank first 1
	kill -TERM "$pid_a"
	status_of "$pid_a"
	cp -a d backup
	replicas map bank a -- --data d
	refuses_after_overwrite
}

@test "the same after a copy that was taken while it ran" {
	replicas map bank a -- --data d
	mosaik-map put bank first 1
	eventually copy_running d backup
	refuses_after_overwrite
}

@test "a member with other replicas quarantines the overwritten files at its next start, and fetches the store" {
	replicas map bank a b c -- --data d%NAME
	eventually replicas_vote a b c
	mosaik-map put bank first 1
	eventually copy_running da backup
	mosaik-map put bank second 2
	eventually grep -rqa second da
	cp -a backup/. da/
	eventually compgen -G 'da/*/overwritten'
	kill -KILL "$pid_a" || true # a write may have ended it
	status_of "$pid_a"
	replica map bank a --expect 3 --data da
	eventually grep -q 'error.damaged' a.err
	[ "$(mosaik-map get bank second -w "$(scaled 20)")" = 2 ]
}

@test "a member reports a truncated data file instead of crashing" {
	replicas map bank a -- --data d
	mosaik-map put bank first 1
	truncate -s 0 d/*/data.mdb
	run ! mosaik-map put bank second 2
	status_of "$pid_a"
	[ "$exit_status" = 74 ]
	grep -qF 'error[storage]' a.err
}

@test "a damaged label of a store without a key file is replaced" {
	replicas map bank a -- --data d
	mosaik-map put bank first 1
	crash a
	sed -i s/bank/bXnk/ d/*/label
	replicas map bank a -- --data d
	[ "$(mosaik-map get bank first)" = 1 ]
	grep -qx 'name bank' d/*/label
}
