#!/usr/bin/env bats
# Programs that run a command for each event or record, when the reader of their output exits.
# tests/run: sanitized
# shellcheck disable=SC2154,SC2016  # helper.bash sets pid and exit_status; commands expand their own scripts
load helper

# Each has at least two events.
map_watch=(mosaik-map watch m --initial)
catalog_watch=(mosaik-catalog watch --initial)
consume=(mosaik-consume s --as g --attempts 1)

serve() {
	seq 3 >input
	ready mosaik-produce --keep 1M --linger inf s <input
	background mosaik-map serve m -q --expect 1 </dev/null
	mosaik-map put m a 1 -w "$(scaled 30)"
	mosaik-map put m b 2
}

# Starts the program with a command that prints a line and waits for the lock on descriptor 8. The reader exits after that line.
lose_reader() { # SCRIPT PROGRAM...
	rm -f output log
	mkfifo output
	exec 8>gate && flock 8
	background sh -c 'exec "$@" >output' sh "${@:2}" -- \
		sh -c "cat >/dev/null; echo start >>log; echo first; flock gate true; $1" 2>err 8>&-
	[ "$(head -n 1 output)" = first ]
}

ends_with() { # STATUS
	flock -u 8
	status_of "$pid"
	[ "$exit_status" -eq "$1" ]
}

finishes_one() { # STATUS PROGRAM...
	lose_reader 'echo end >>log' "${@:2}"
	ends_with "$1"
	[ "$(xargs <log)" = 'start end' ]
	[ ! -s err ]
}

@test "the running command finishes, and no other starts" {
	serve
	finishes_one 141 "${map_watch[@]}"
	finishes_one 141 "${catalog_watch[@]}"
}

@test "a program whose last command is running keeps its exit status" {
	serve
	finishes_one 0 "${map_watch[@]}" -c 1
	finishes_one 0 "${catalog_watch[@]}" -c 1
}

@test "a command that fails on the closed output is not reported or retried, and uses no attempt" {
	serve
	for program in "${map_watch[*]} --retry 5" "${catalog_watch[*]} -c 1" "${consume[*]}"; do
		read -ra words <<<"$program"
		lose_reader 'echo second' "${words[@]}"
		ends_with 141
		[ "$(cat log err)" = start ]
	done
	[ "$("${consume[@]}" -c 3 | sort | xargs)" = '1 2 3' ]
}
