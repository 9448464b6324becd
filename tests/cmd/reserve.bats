#!/usr/bin/env bats
# The disk reserve that the replicated streams of a data directory share.
# tests/run: sanitized
# shellcheck disable=SC2154  # helper.bash sets pid and exit_status

load helper

streams=(s1 s2 s3 s4 s5 s6)

start_daemon() {
	printf 'serve stream %s --keep all --expect 1 --lan\n' "${streams[@]}" >conf
	ready mosaik-bootstrap -b 127.0.0.1:0 --data d --config conf >/dev/null 2>>daemon.err
	daemon=$pid
}

stop_daemon() { kill "$daemon" && status_of "$daemon"; }
publish() { mosaik-produce --replicated --no-compress -w "$(scaled 60)" "$@"; }
stream() { mosaik-stream "$@" -w "$(scaled 60)" -W "$(scaled 60)"; }
megabytes() { seq -f %09999g $(($1 * 100)); }
fill() { run ! dd if=/dev/zero of=disk/filler bs=1M oflag=append conv=notrunc; }
has_reserve() { [ "$(find d/ -name reserve -printf '%P %s')" = "reserve $((32 << 20))" ]; }
has_started() { state=$(stream info "$1" -o state) && [ "$state" != starting ]; } # STREAM: sets state
are_all() { for name in "${streams[@]}"; do eventually has_started "$name" && [ "$state" = "$1" ] || return; done; } # STATE

@test "on a full disk, all streams stop together, elect a leader and trim, although another writer takes each free byte" {
	small_disk 96m
	start_daemon
	for name in "${streams[@]}"; do { megabytes 2 && echo "the-end-of-$name"; } | publish "$name"; done
	for name in "${streams[@]}"; do eventually grep -rq "the-end-of-$name" d/*/journal; done
	has_reserve
	fill
	printf '%09999d\n' 0 | publish s1
	eventually are_all full
	stop_daemon
	fill
	start_daemon
	are_all full
	fill
	for name in "${streams[@]}"; do stream trim "$name" 200; done
	for name in "${streams[@]}"; do [ "$(stream info "$name" -o first)" = 200 ]; done
	rm disk/filler
	for name in "${streams[@]}"; do publish "$name" -m again; done
	has_reserve
}

@test "streams that fill the disk at the same time can all be trimmed" {
	small_disk 160m
	start_daemon
	megabytes 40 >input
	for name in "${streams[@]}"; do
		background mosaik-produce --replicated --no-compress -w "$(scaled 60)" "$name" <input 2>>publishers.err
		publishers+=("$pid")
	done
	eventually are_all full
	kill -KILL "${publishers[@]}"
	for name in "${streams[@]}"; do stream keep "$name" 1ms; done
	for name in "${streams[@]}"; do eventually eval '[ "$(stream info "$name" -o records)" = 0 ]'; done
}

@test "streams in separate processes share the reserve of their directory" {
	streams=(s1 s2)
	small_disk 48m
	for name in "${streams[@]}"; do
		mosaik-key gen "$name.key" >/dev/null
		ready mosaik-stream serve "$name" --keep all --expect 1 --lan --data d -i "$name.key" 2>>"$name.err"
		publish "$name" -m first
	done
	fill
	printf '%09999d\n' 0 | publish s1
	eventually are_all full
	rm disk/filler
	eventually are_all open
}

@test "the reserves of version 0.6 become one, which the last dropped stream deletes" {
	streams=(s1 s2)
	start_daemon
	are_all open
	stop_daemon
	for journal in d/*/journal; do cp d/reserve "${journal%/*}"; done
	rm d/reserve
	start_daemon
	are_all open
	has_reserve
	stop_daemon
	: >conf
	mosaik-stream drop s1 --data d
	has_reserve
	mosaik-stream drop s2 --data d
	[ ! -e d/reserve ]
}
