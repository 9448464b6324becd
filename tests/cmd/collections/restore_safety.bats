#!/usr/bin/env bats
# A restore erases only what its command selects, and applies only what it has verified.
# shellcheck disable=SC2154 # the helpers set pid and exit_status
load ../helper
load ../collections

@test "--all restores the empty stores, and the others only with --force" {
	replicas map lost a
	replicas map kept b
	replicas pqueue jobs c
	mosaik-map put lost k saved
	mosaik-map put kept k saved
	mosaik-backup save all
	mosaik-map clear lost
	mosaik-map put kept k newer
	mosaik-pqueue add jobs 1 failed
	mosaik-pqueue work jobs --retry 0 -c 1 -- false || true
	run -65 mosaik-backup restore all --all
	[[ $output == *"error[not-empty]: map 'kept' has 1 entry"* && $output == *"error[not-empty]: pqueue 'jobs'"* ]]
	[ "$(mosaik-map get lost k) $(mosaik-map get kept k)" = 'saved newer' ]
	mosaik-backup restore all --all --force
	[ "$(mosaik-map get kept k)" = saved ]
}

@test "a restore applies the content that it has verified, even if its file is then overwritten or truncated" {
	replicas map m a
	mosaik-map put m k saved
	mosaik-backup save original
	crash a
	for damage in 's/saved/wrong/' d; do
		cp original file
		background mosaik-backup restore file m -w "$(scaled 60)"
		restore=$pid
		eventually grep -q memfd:mosaik-backup "/proc/$restore/maps"
		LC_ALL=C sed "$damage" original >file
		replicas map m a
		status_of "$restore"
		[ "$exit_status" = 0 ]
		[ "$(mosaik-map get m k)" = saved ]
		crash a
	done
}
