#!/usr/bin/env bats
# The backoff of consumer groups.
# shellcheck disable=SC2154,SC2016  # helper.bash sets pid; workers expand their own scripts
load helper

# Fails while the file "down" exists.
JOB='read -r job; echo "$job" >>tries; [ ! -e down ] && echo "$job" >>out'

stream() { mosaik-stream "$1" events -w "$(scaled 60)" -W "$(scaled 60)" "${@:2}"; }
publish() { mosaik-produce --replicated -w "$(scaled 60)" events; }
group_has() { stream groups -j | jq -e "$1"; }
has_tried() { [ "$(grep -cx "$1" tries)" -ge "$2" ]; } # RECORD TIMES
both_wait_for_hours() { stream failed db --delayed -j | jq -se 'map(select(.ready_at / 1000 > now + 3600)) | length == 2'; }

serve() { # OPTION...
	background mosaik-stream serve events --keep all --expect 1 --keep-vote --lan --data d "$@" 2>>server.err
	server=$pid
	eventually stream info
}

member() { background mosaik-consume --as db "$@" events -- sh -c "$JOB" 2>>member.err; }

@test "an outage fails no record of a producer with --backoff" {
	touch down
	member -e
	seq 2 >input
	background sh -c 'exec mosaik-produce --retry 100000 --backoff 1ms..20ms --linger inf events <input'
	eventually has_tried 2 20 # the default backoff would take 14 minutes
	rm down
	status_of "$pid"
	[ "$exit_status" = 0 ]
	[ "$(sort out | xargs)" = "1 2" ]
	run -64 mosaik-produce --backoff 2s..1s events </dev/null
	run -64 mosaik-produce --backoff 1s --replicated events </dev/null
}

@test "an outage fails no record of a replicated stream, whose edited backoff outlasts a restart" {
	serve --attempts inf --backoff 1ms..20ms
	touch down
	seq 2 | publish
	member
	eventually has_tried 2 20
	stream edit --backoff 1d
	eventually both_wait_for_hours
	kill -KILL "$server"
	status_of "$server"
	serve
	rm down
	echo 3 | publish
	eventually grep -qx 3 out
	[ "$(cat out)" = 3 ]
	stream retry db --now
	eventually group_has '.backlog == 0 and .failed == 0'
	[ "$(sort -u out | xargs)" = "1 2 3" ]
}

@test "the stored sample keeps its hold, its backoff and its waiting record" {
	use_sample_network delayed
	tar -xzf "$BATS_TEST_DIRNAME/../stores/delayed-1.tar.gz" --no-same-owner
	serve
	group_has '.on_hold and .attempts == 20 and .backoff == "29d..30d" and .delayed == 1 and .backlog == 1'
}
