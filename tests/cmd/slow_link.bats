#!/usr/bin/env bats
# A plain producer compresses on a slow link: the loopback device of a network namespace, behind a token bucket.
# tests/run: main
# tests/run: sanitized
load helper

setup() {
	setup_network
	shaper='ip link set lo mtu 1500 up && tc qdisc add dev lo root tbf rate 16mbit burst 16k latency 50ms'
	unshare -rn sh -c "$shaper" 2>/dev/null || skip "needs a network namespace (unshare -rn) with tc-tbf"
	seq -f '{"id":%.0f,"text":"the same words in every line"}' 40000 >input
}

# percent_on_link [OPTION...]: sends the input, and prints the bytes on the link as a percentage of it.
percent_on_link() {
	# shellcheck disable=SC2016  # for the inner shell
	unshare -rn sh -ec "$shaper"'
		mosaik-consume -W "$0" -e s >output &
		mosaik-produce -W "$0" --min-consumers 1 "$@" s <input || kill $!
		wait $!
		cmp input output
		awk -v size="$(wc -c <input)" "/lo:/ { printf \"%d\", 100 * \$2 / size }" /proc/net/dev' "$(scaled 60)" "$@"
}

@test "records are compressed on a slow link, also from a data directory" {
	[ "$(percent_on_link)" -lt 50 ]
	[ "$(percent_on_link --data spool)" -lt 50 ]
}

@test "--no-compress and MOSAIK_NO_COMPRESS send every byte" {
	[ "$(percent_on_link --no-compress)" -ge 100 ]
	[ "$(MOSAIK_NO_COMPRESS=1 percent_on_link)" -ge 100 ]
	MOSAIK_NO_COMPRESS=1 mosaik-produce --data spool --enqueue -m record s
}
