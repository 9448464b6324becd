#!/usr/bin/env bats
# A client of one store asks only for its name, and fetches the whole catalog only to explain a failure.
# tests/run: sanitized
load helper

# The entry of this daemon has over 16 kB.
start_daemon() {
	local padding n
	padding=$(printf '%0100d' 0 | tr 0 x)
	for n in $(seq 80); do echo "serve map $padding$n --lan"; done >daemon.conf
	echo 'serve map users --lan' >>daemon.conf
	ready mosaik-bootstrap -b 127.0.0.1:0 --config daemon.conf >token 2>>daemon.err
	daemon=$pid
	mosaik-map put users key value -w "$(scaled 20)"
	mosaik-catalog wait --group "map ${padding}80" -W "$(scaled 20)"
}

# counter NAME: of the daemon
counter() {
	: >daemon.err
	request_stats "$daemon"
	eventually grep -q " sync_bytes=" daemon.err
	grep -o " $1=[0-9]*" daemon.err | tail -n 1 | cut -d = -f 2
}

@test "a client receives nothing about other stores, over QUIC or the Unix socket" {
	start_daemon
	before=$(counter sent)
	[ "$(mosaik-map get users key --no-local -p "$(<token)")" = value ]
	[ $(($(counter sent) - before)) -lt 16000 ]
	before=$(counter sync_bytes)
	[ "$(mosaik-map get users key)" = value ]
	[ $(($(counter sync_bytes) - before)) -lt 2000 ]
}

@test "a client that does not find its store suggests a similar name, also while it waits" {
	start_daemon
	run -69 mosaik-map get user key --no-local -p "$(<token)"
	[[ $output == *"no live replica of map 'user'"*"did you mean map 'users'?"* ]]
	background mosaik-set has users key -w 1h 2>client.err
	eventually grep "still waiting for set 'users'.*did you mean map 'users'?" client.err
	before=$(counter sync_bytes)
	has_asked_again() { after=$(counter sync_bytes) && [ "$after" -gt "$before" ]; }
	eventually has_asked_again
	[ $((after - before)) -lt 16000 ]
}
