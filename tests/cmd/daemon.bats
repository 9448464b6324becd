#!/usr/bin/env bats
# mosaik-bootstrap as all that a host runs: several stores in one process, a file of options, and restarts.
# tests/run: main
# tests/run: sanitized
load helper
load collections

says() { # STATUS OUTPUT COMMAND...
	run -"$1" "${@:3}"
	[ "$output" = "$2" ] || { echo "it said: $output" >&2; return 1; }
}

# host N [OPTION...]: the daemon of host N, which is ready when this returns; its pid is host_N
host() {
	ready mosaik-bootstrap -b 127.0.0.1:0 --name "host$1" --config "conf.$1" "${@:2}" >"token.$1" 2>>"host$1.err"
	declare -g "host_$1=$pid"
}

health() { mosaik-catalog groups -j | jq -r "select(.name == \"$1\") | \"\(.health) \(.voters) \(.entries)\""; }

@test "three hosts, one program each: what is stopped stays a voter, and comes back as the member that it was" {
	for n in 1 2 3; do
		printf '%s\r\n' "# host $n" "data $PWD/data.$n" 'serve map conf -T str:json --expect 3 --lan' "serve group log --expect 3 --lan" >"conf.$n"
		host "$n"
	done
	mosaik-map put conf one 1 -w "$(scaled 20)"
	says 0 1 mosaik-group propose log hello -w "$(scaled 20)"
	says 0 hello mosaik-group log log
	eventually says 0 "good 3 1" health "map conf str:json"
	kill "$host_1"
	status_of "$host_1"
	[ "$exit_status" = 0 ]
	mosaik-map put conf two 2 -w "$(scaled 20)"
	says 0 "weak 3 2" health "map conf str:json"
	host 1
	eventually says 0 "good 3 2" health "map conf str:json"
	[ "$(mosaik-map members conf -o host | sort | xargs)" = "host1 host2 host3" ]
	run -78 mosaik-bootstrap --data data.1 --serve 'map other'
	[[ "$output" == *"another node uses"* ]]
}

@test "SIGHUP serves what the file says now, and nothing changes if anything in it is wrong" {
	printf '%s\n' "data $PWD/data" 'serve map conf --lan' 'serve set gone --lan' >conf.1
	host 1
	mosaik-map put conf key value -w "$(scaled 20)"
	mosaik-catalog wait --group 'set gone'
	printf '%s\n' "data $PWD/data" 'serve map conf --lan' 'serve cell new --lan' >conf.1
	kill -HUP "$host_1"
	mosaik-cell set new 1 -w "$(scaled 20)"
	eventually says 0 $'cell new bytes\nmap conf bytes:bytes' eval 'mosaik-catalog groups -o name | sort'
	for wrong in 'serve mpa conf' 'nonsense' 'serve map conf'; do
		printf '%s\n' "data $PWD/data" 'serve map conf' "$wrong" >conf.1
		kill -HUP "$host_1"
		eventually grep -q "error" host1.err
		: >host1.err
	done
	printf '%s\n' "data $PWD/data" >conf.1       # nobody else has what is in conf
	kill -HUP "$host_1"
	eventually grep -q "no other member has its data" host1.err
	says 0 value mosaik-map get conf key
}

@test "a configuration file that is too large is refused with that reason" {
	head -c 1048577 /dev/zero | tr '\0' '#' >large.conf
	run -78 mosaik-bootstrap --config large.conf
	[[ $output == *"'large.conf': File too large"* ]]
}

@test "a store whose data cannot be used is named and tried again, and the others are served" {
	local id
	printf '%s\n' "data $PWD/data" 'serve map one two --lan' >conf.1
	host 1
	mosaik-map put two key value -w "$(scaled 20)"
	id=$(mosaik-catalog id map two)
	kill "$host_1"
	status_of "$host_1"
	mv "data/$id" aside
	echo "no folder" >"data/$id"
	host 1
	grep -q "error\[.*data" host1.err
	mosaik-map put one key value -w "$(scaled 20)"
	run -69 mosaik-map get two key
	[[ "$output" == *"host1: map 'two' is not served"* ]]
	mosaik-catalog top -c 1 | grep "host1: map 'two' is not served"
	mosaik-catalog metrics --name host1 | grep -x "mosaik_troubles 1"
	rm "data/$id"
	mv aside "data/$id"
	says 0 value mosaik-map get two key -w "$(scaled 20)"
}

@test "a damaged file is named until somebody has looked, and the other stores serve" {
	local id said="map 'two' is not served: its damaged data is in"
	printf '%s\n' "data $PWD/data" 'serve map one two three --lan' >conf.1
	host 1
	for store in one two three; do mosaik-map put $store key value -w "$(scaled 20)"; done
	id=$(mosaik-catalog id map two)
	kill "$host_1"
	status_of "$host_1"
	truncate -s 12288 "data/$id/data.mdb"
	host 1
	grep -q "damaged and is quarantined in" host1.err
	for store in one three; do says 0 value mosaik-map get $store key -w "$(scaled 20)"; done
	run -1 mosaik-map status two
	[[ $output == *"trouble	host1: $said"* ]]
	[[ "$(mosaik-map status two -j | jq -r '.troubles[0]')" == "host1: $said"* ]]
	says 0 "" mosaik-map status one -o troubles
	mosaik-catalog top -c 1 | grep -F "host1: $said"
	mv data/damaged-* seen
	eventually says 0 "" mosaik-map status two -o troubles
}

@test "a store that takes long to open holds up nobody, and not the end either" {
	local id
	printf '%s\n' "data $PWD/data" 'serve map one two --lan' >conf.1
	host 1
	for store in one two; do mosaik-map put $store key value -w "$(scaled 20)"; done
	id=$(mosaik-catalog id map two)
	kill "$host_1"
	status_of "$host_1"
	mv "data/$id/data.mdb" whole
	mkfifo "data/$id/data.mdb"           # whoever opens it waits for a writer
	background mosaik-bootstrap -b 127.0.0.1:0 --config conf.1 --ready-fd 9 9>ready >token 2>host1.err
	says 0 value mosaik-map get one key -w "$(scaled 20)"
	run -69 mosaik-map get two key
	[ ! -s ready ]
	kill "$pid"
	status_of "$pid"
	[ "$exit_status" = 0 ]
	mv whole "data/$id/data.mdb"
	host 1
	says 0 value mosaik-map get two key
}

@test "who may read the folder of the host's service needs neither its network's name nor its address" {
	unset RUNTIME_DIRECTORY
	mkdir service
	RUNTIME_DIRECTORY=$PWD/service:$PWD/second ready mosaik-bootstrap -q -b 127.0.0.1:0 --name hub --serve 'map conf --lan' >token
	[ "$(stat -c %a service/* | sort -u)" = 640 ]
	local network=$MOSAIK_NETWORK
	unset MOSAIK_NETWORK
	export MOSAIK_SERVICE_DIR=$PWD/service MOSAIK_RUNTIME_DIR=$PWD/other
	mosaik-map put conf key value -w "$(scaled 20)"
	says 0 value mosaik-map get conf key
	background mosaik-consume -q --name reader logs <>"$(mkfifo silence; echo silence)"
	mosaik-catalog wait --consumers logs
	says 0 $'hub\nreader' eval 'mosaik-catalog peers -o host | sort'
	says 0 value mosaik-map -n "$network" get conf key
	run -69 mosaik-map -n another get conf key
	mkdir unit
	for directory in unit service; do   # another systemd unit, and ExecStartPost= of the service
		RUNTIME_DIRECTORY=$PWD/$directory says 0 value mosaik-map get conf key
	done
	RUNTIME_DIRECTORY=$PWD/service run -64 mosaik-bootstrap   # the service must not take the secret of its last run
	MOSAIK_SERVICE_DIR=$PWD run -64 mosaik-map get conf key
}

@test "without a daemon, commands ask a member of a store first" {
	member() { readlink "$MOSAIK_RUNTIME_DIR"/*/.member; }
	ready mosaik-map serve -q -b 127.0.0.1:0 shelf >/dev/null
	eventually eval '[ "$(member)" = "$(mosaik-catalog peers -o id)" ]'
	local gone
	# shellcheck disable=SC2034  # used in eval
	gone=$(member)
	kill -KILL "$pid"
	ready mosaik-map serve -q -b 127.0.0.1:0 board >/dev/null
	eventually eval '[ "$(member)" != "$gone" ]'
	says 0 0 mosaik-map len board
}

@test "commands ask the host's daemon first, and others if it is silent or gone" {
	ready mosaik-bootstrap -q -b 127.0.0.1:0 --name first >token
	local first=$pid
	ready mosaik-bootstrap -q -b 127.0.0.1:0 --no-local -p "$(cat token)" --name second >other
	mosaik-catalog wait --peers 2
	kill -STOP "$first"
	says 0 $'first\nsecond' eval "mosaik-catalog peers -p $(cat other) -o host | sort"
	kill -KILL "$first"
	eventually says 0 second eval "mosaik-catalog peers -p $(cat other) -o host"
}

@test "a daemon that first gets --data warns about its earlier stores, and serves them once they are moved" {
	export XDG_STATE_HOME=$PWD/state
	echo 'serve map conf --lan' >conf.1
	host 1
	mosaik-map put conf key value -w "$(scaled 20)"
	kill "$host_1"
	status_of "$host_1"
	mkdir -m 700 moved
	cp -a state/mosaik/*/bootstrap.key state/mosaik/*/stores/* moved/
	host 1 --data moved
	says 0 value mosaik-map get conf key -w "$(scaled 20)"
	run ! grep 'are not used' host1.err
	kill "$host_1"
	status_of "$host_1"
	host 1 --data empty
	grep -q "the stores in '$PWD/state/.*' are not used with --data 'empty'" host1.err
}

@test "a batch of stores finds damage, changed options and archives, and leaves no child process" {
	local damaged archived
	{ echo "data $PWD/data"; seq -f 'serve map m%g --expect 1 --lan' 18; } >conf.1
	host 1
	for n in 1 2 18; do mosaik-map put "m$n" key value -w "$(scaled 20)"; done
	kill "$host_1"
	status_of "$host_1"
	damaged=$(dirname "$(grep -lx 'name m1' data/*/label)")
	archived=$(grep -lx 'name m3' data/*/label | cut -d/ -f2)
	truncate -s 8192 "$damaged/data.mdb"
	touch "data/archive-${archived:0:10}-0123456789.snapshot"
	sed -i 's/map m2 /&-T str:str /' conf.1
	host 1
	eventually eval "! pgrep -P $host_1"
	says 0 value mosaik-map get m18 key -w "$(scaled 20)"
	eventually grep -q "error\[damaged\].*map 'm1'" host1.err
	eventually grep -q "error\[options\].*map 'm2'" host1.err
	eventually eval "{ mosaik-status || true; } | grep \"map 'm3' has an archive\""
	[ "$(find data -name 'damaged-*' | wc -l)" = 1 ]
}
