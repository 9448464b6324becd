# delivery.bash - helpers for the tests of the delivery guarantees of streams. Load it after helper.
#
# Unless a test names others, the stream is "s" and the data directory is "d".

setup() {
	setup_network
	MOSAIK_TIMEOUT=$(scaled 30)    # bounds every program that a test runs in the foreground
	export MOSAIK_TIMEOUT
	patient=(--linger "$(scaled 20)")
}

teardown() {
	[ ! -e gate ] || open_gate
	teardown_network
}

# ---- processes ----

# exits STATUS PID [SECONDS]: waits for the child and checks its exit status.
exits() {
	status_of "${@:2}"
	[ "$exit_status" = "$1" ] || { echo "exit status $exit_status, expected $1" >&2; return 1; }
}

# stop PID [SIGNAL]: sends SIGTERM or SIGNAL, waits for the child and sets $exit_status.
stop() {
	kill "-${2:-TERM}" "$1"
	status_of "$1"
}

# serve OPTION...: starts a producer that reads the FIFO on descriptor 8 and writes statistics to producer.err. Sets $producer.
serve() {
	[ -p feed ] || mkfifo feed
	exec 8<>feed
	ready mosaik-produce --stats=50ms "${patient[@]}" "$@" s <feed 2>producer.err
	# shellcheck disable=SC2034  # used by the tests
	producer=$pid
}

end_input() { exec 8>&-; }

# store OPTION...: appends standard input to the data directory while no consumer runs.
store() {
	local status=0
	mosaik-produce --data d --linger 0 "$@" s 2>store.err || status=$?
	[ "$status" = 69 ] || { echo "storing exited with status $status, expected 69" >&2; return 1; }
}

# drain OPTION... [-- OPTION...]: runs a consumer with the first options, and a producer without input with the others, until
# both exit. Leaves the records in "out", and the exit statuses in $produced and $consumed.
drain() {
	local options=() consumer
	while [ $# -gt 0 ] && [ "$1" != -- ]; do
		options+=("$1")
		shift
	done
	ready mosaik-consume -e "${options[@]}" s >out 2>consumer.err
	consumer=$pid
	produced=0
	# shellcheck disable=SC2034  # used by the tests
	mosaik-produce --data d --min-consumers 1 "${patient[@]}" "${@:2}" s </dev/null 2>producer.err || produced=$?
	status_of "$consumer"
	# shellcheck disable=SC2034  # used by the tests
	consumed=$exit_status
}

# Commands that run `flock -s gate true` block from close_gate until open_gate.
close_gate() {
	exec 7>gate
	flock 7
}
open_gate() { flock -u 7; }

# ---- conditions ----

has_lines() { [ "$(wc -l <"$2")" -ge "$1" ]; }

# counter KEY: the value of KEY in the last line of totals in producer.err.
counter() { sed -n "/ stats records=.* seconds=/ s/.* $1=\([0-9.]*\).*/\1/p" producer.err | tail -n 1; }
counter_is() { [ "$(counter "$1")" = "$2" ]; }

# The running producer's clock, for behavior that is defined by time.
uptime_ms() {
	local seconds
	seconds=$(counter seconds)
	echo $((10#0${seconds/./}))
}
uptime_exceeds() { [ "$(uptime_ms)" -gt "$1" ]; }

# Waits until the running producer has passed its next periodic write of offsets and deletion of segments.
after_housekeeping() { eventually uptime_exceeds $(($(uptime_ms) + 1200)); }

time_is_past() { [ "$(now_ms)" -gt "$1" ]; }

# is FILE TEXT: the file holds exactly these lines.
is() { diff <([ -z "$2" ] || printf '%s\n' "$2") "$1" | head -n 20 | { ! grep .; }; }

# ---- data ----

# wide FIRST LAST: numbered records of 1000 bytes.
wide() { seq -f %01000.0f "$1" "$2"; }

# marks FILE: the data of each JSON record, followed by " again" if it is marked as redelivered.
marks() { jq -r '.data + (if .again then " again" else "" end)' "$1"; }

segments() { find d/ -mindepth 2 -maxdepth 2 -regex '.*/[0-9]+' | sort; }

# ---- tools ----

fill_disk() { ! cat /dev/zero >disk/filler 2>/dev/null; }
