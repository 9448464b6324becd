#!/usr/bin/env bats
# A machine that has too little of something: descriptors, memory, processes. Nobody dies of a signal, and somebody says why.
load helper
load collections

# What every program does at its start, and what some do later.
starts=(
	"mosaik-bootstrap -W 0.2"
	"mosaik-consume -W 0.1 s"
	"mosaik-consume -W 0.1 -p localhost:9 s"
	"mosaik-consume -W 0.1 s -- cat"
	"mosaik-produce -W 0.1 -m x s"
	"mosaik-catalog peers"
	"mosaik-map put held a b"
	"mosaik-map serve m -T str:str -W 0.1 --data m"
	"mosaik-group join g -W 0.1 -- cat"
	"mosaik-group lock l -W 0.1 -- true"
)

# limited OPTION VALUE COMMAND...: under that limit of ulimit. It ends by itself, and says why if that was the system's doing.
limited() {
	local option=$1 value=$2
	shift 2
	exit_status=0
	(ulimit -c 0 && ulimit "$option" "$value" && exec "$@") <silence >out 2>err 3>&- 4>&- || exit_status=$?
	echo "ulimit $option $value: $* ended with $exit_status: $(tail -n 1 err)"
	[ "$exit_status" -lt 128 ]
	[ "$exit_status" != 71 ] || grep -q "^mosaik-[a-z]*: error\[[a-z]*\]: cannot .*: " err
}

setup() {
	setup_network
	mkfifo silence
	exec 8<>silence
	background mosaik-map serve held -q -T str:str <>silence
	mosaik-map put held a 1 -w "$(scaled 10)"
}

@test "too few descriptors: 71 and a sentence, whichever of them is missing" {
	local command words refused=0
	for command in "${starts[@]}"; do
		read -r -a words <<<"$command"
		for count in {5..12}; do
			limited -n "$count" "${words[@]}"
			[ "$exit_status" != 127 ]   # also a library that is opened late
			[ "$exit_status" != 71 ] || refused=$((refused + 1))
		done
	done
	[ "$refused" -ge "${#starts[@]}" ]
}

@test "a folder that cannot be read for want of descriptors is not taken for an empty one" {
	local found=0
	for count in {9..20}; do
		limited -n "$count" mosaik-map get held a
		case $exit_status in
		0) found=1 ;;
		71) ;;
		*) [ "$exit_status" = 69 ] && grep -q "cannot find nodes on this host: cannot read .*: Too many open files" err ;;
		esac
	done
	[ "$found" = 1 ]
}

@test "too little memory: 71 and a sentence" {
	[ -z "$SANITIZED" ] || skip "sanitizers map terabytes"
	local command words refused=0
	# From the least with which the libraries can be loaded, in KiB.
	local least=8000
	until (ulimit -v "$least" && exec mosaik-consume -V) >/dev/null 2>&1; do least=$((least + 100)); done
	for command in "${starts[@]}"; do
		read -r -a words <<<"$command"
		for more in 0 300 600 1200; do
			limited -v $((least + more)) "${words[@]}"
			[ "$exit_status" != 71 ] || refused=$((refused + 1))
		done
	done
	[ "$refused" -gt 0 ]
}

# confined PROCESSES COMMAND...: as a user who has no other process, and may have so many; it may read what root may.
confined() {
	local count=$1
	shift
	exit_status=0
	without_leak_check
	setpriv --reuid 64321 --regid 64321 --clear-groups --inh-caps=+dac_override --ambient-caps=+dac_override \
		bash -c 'ulimit -c 0; ulimit -u "$0" && exec "$@"' "$count" "$@" <silence 2>err 3>&- 4>&- || exit_status=$?
	echo "$count processes: $exit_status, $(cat err)"
}

@test "a command that cannot be started for want of processes: 125 and a sentence" {
	[ "$(id -u)" = 0 ] || skip "root alone can become another user"
	start_lock_server
	install -d -m 700 -o 64321 its     # a lock needs a folder of its user's
	export MOSAIK_RUNTIME_DIR=$PWD/its
	for count in 2 3; do # the log has a thread
		confined "$count" mosaik-group lock "l$count" -W "$(scaled 60)" --no-local -- true
		[ "$exit_status" = 125 ]
		grep -q "cannot run 'true': Resource temporarily unavailable" err
	done
}

@test "a store needs one process or thread for its disk: without it, 71 and a sentence, and nothing is lost" {
	[ "$(id -u)" = 0 ] || skip "root alone can become another user"
	local serve=(mosaik-map serve m -q --no-local -T str:str --data data -W 0.5)
	confined 50 "${serve[@]}"
	[ "$exit_status" = 124 ]
	confined 2 "${serve[@]}"
	[ "$exit_status" = 71 ]
	grep -q "cannot start the process that checks the data" err
	confined 3 "${serve[@]}"
	[ "$exit_status" = 124 ]
	[[ $(ls data) != *damaged* ]]
}

@test "a file that no thread can sync: 71 and a sentence, and the producer is not told that it was taken" {
	[ "$(id -u)" = 0 ] || skip "root alone can become another user"
	ready mosaik-bootstrap -q >token
	background mosaik-produce -q -m hello s
	local producer=$pid
	confined 1 mosaik-consume -q -e -W "$(scaled 20)" --no-local -p "$(cat token)" s >file
	grep -q "error\[system\]: cannot start a thread: Resource temporarily unavailable" err
	[ "$exit_status" = 71 ]
	status_of "$producer"
	[ "$exit_status" != 0 ]
}

@test "files that may not grow: 74 and a sentence, and nothing is lost" {
	replicas map m a -- -T str:str --data data
	mosaik-map put m k "$(printf '%02000d' 1)"
	run -74 bash -c 'ulimit -f 1 && exec mosaik-map get m k >printed'
	[ "$output" = "mosaik-map: error[stdout]: cannot write to stdout: File too large" ]
	run -74 bash -c 'ulimit -f 0 && exec mosaik-key gen key'
	crash a
	limited -f 1 mosaik-map serve m -q --lan -T str:str --data data -W 5
	[ "$exit_status" = 74 ]
	grep -Eq "cannot (open|write to) 'data': (File too large|No space left on device)" err
	[[ $(ls data) != *damaged* ]]
}
