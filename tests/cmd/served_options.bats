#!/usr/bin/env bats
# The options of a served replica, against the settings in its store's log.
# tests/run: sanitized
# shellcheck disable=SC2154  # helper.bash sets pid
load helper

replica() { # N KEEP [OPTION...]
	ready mosaik-stream serve s --data "d$1" --name "host$1" --lan --keep "$2" "${@:3}" 2>>"$1.err"
	replicas[$1]=$pid
	eventually has_file "d$1"
}

stop() { kill "${replicas[$1]}" && status_of "${replicas[$1]}"; }
has_file() { compgen -G "$1/*/options"; }
stream() { mosaik-stream "$1" s -w "$(scaled 60)" "${@:2}"; }
publish() { seq -f %0999g "$1" | mosaik-produce --replicated --no-compress -w "$(scaled 60)" s; } # KILOBYTES
has_deleted() { (($(stream info -o first) > $1)); }
advice() { mosaik-status -j | jq -r '.problems[].text' | sed -n "s/.* run '\(mosaik .* edit .*\)'$/\1/p" | grep .; }
has_no_advice() { mosaik-status -j | jq -e '[.problems[].text | select(test("edit"))] == []'; }

@test "a longer --keep is a fault, and protects its records across restarts until an edit" {
	replica 1 1ms --expect 1
	stop 1
	replica 1 200K
	eventually advice
	stop 1
	replica 1 200K
	stream edit --attempts 3
	for _ in 1 2 3 4 5 6; do publish 100; done
	eventually has_deleted 0
	(($(stream info -o records) >= 200))
	[[ $(advice) == 'mosaik stream edit s --keep 200K --force --id '* ]]
	stream edit --keep 1ms
	eventually has_deleted 599
	eventually has_no_advice
}

@test "the leader honours the changed option of a follower, but not an unchanged one" {
	replica 1 1d --expect 1
	replica 2 1d --reader
	stream edit --keep 1ms
	publish 10
	eventually has_deleted 9
	stop 2
	replica 2 200K --reader
	eventually advice
	for _ in 1 2 3 4 5 6; do publish 100; done
	eventually has_deleted 10
	(($(stream info -o records) >= 200))
	bash -ec "$(advice)"
	[ "$(stream info -o keep)" = 200K ]
	eventually has_no_advice
}

@test "the stored options of 0.9 show which one has changed" {
	replica 1 1h --expect 1
	stream edit --keep 2h
	stop 1
	cp "$BATS_TEST_DIRNAME/../stores/options-1" "$(has_file d1)"
	replica 1 1h
	eventually advice
}

@test "an edit replaces the quota of a serve line, and a later change of that line is a fault" {
	serve() { ready mosaik-bootstrap --data d --expect 1 --serve "map m --quota $1" >/dev/null 2>>daemon.err && replicas[1]=$pid; }
	serve 64K
	mosaik-map edit m --quota 1M -w "$(scaled 60)"
	mosaik-map put m key "$(printf '%070000d' 0)"
	eventually has_file d
	has_no_advice
	stop 1
	serve 2M
	eventually advice
	bash -ec "$(advice)"
	[ "$(mosaik-map info m -o quota)" = 2097152 ]
	eventually has_no_advice
}
