#!/usr/bin/env bats
# mosaik status, /health and the daemon's log, on one cluster. tests/unit/client/survey/overview_test.c covers the judgement.
# tests/run: main
# tests/run: sanitized
load helper

# host N: starts a daemon; its pid is daemons[N], and its metrics port is at addresses[N].
host() {
	addresses[$1]=127.$((1 + RANDOM % 254)).$((RANDOM % 255)).$1:$((20000 + RANDOM % 12000))
	ready mosaik-bootstrap -b 127.0.0.1:0 --name "web$1" --data "data$1" --metrics "${addresses[$1]}" \
		--serve 'map conf --expect 3 --lan' --serve 'set secret -k key --expect 3 --lan' >/dev/null 2>"web$1.err"
	daemons[$1]=$pid
}

# health_is N STATUS TEXT
health_is() {
	exec 7<>"/dev/tcp/${addresses[$1]/://}"
	printf 'GET /health HTTP/1.0\r\n\r\n' >&7
	cat <&7 >answer
	exec 7>&-
	grep "^HTTP/1.[01] $2 " answer && grep -x "$3" answer
}

# reports STATUS FILTER [STORE...]: the exit status, and a condition on the JSON output
reports() {
	local status=0
	mosaik status -j "${@:3}" >report.err || status=$?
	[ "$status" = "$1" ] && jq -e "$2" report.err
}

# ends_with STATUS PATTERN: the exit status, and the last line of the text
ends_with() {
	local status=0
	mosaik status >screen.err || status=$?
	[ "$status" = "$1" ] && tail -n 1 screen.err | grep "$2"
}

logs() { grep -E "^20[0-9-]{8}T[0-9:]{8}Z mosaik-bootstrap: $2" "web$1.err"; }

@test "status, /health and the log follow a cluster from healthy to degraded to unavailable" {
	mosaik-key gen key >/dev/null
	host 1
	eventually reports 69 '[.problems[].problem] == ["no-quorum", "no-quorum"]'
	health_is 1 503 "map 'conf' has no quorum"
	host 2
	host 3
	eventually reports 0 '[.stores[] | [.store, .health, .up, .survives, .disk_bytes > 0]] ==
		[["conf", "good", 3, 1, true], ["secret", "good", 3, 1, true]]' conf 'set secret'
	reports 0 '[.nodes[] | [.host, .role, .version]][0] == ["web1", ["daemon", "replica"], "'"$(mosaik -V | cut -d ' ' -f 2)"'"]'
	reports 69 '.status == "unavailable" and .problems[0].problem == "missing"' conf jobs
	eventually health_is 1 200 ok
	eventually logs 1 'notice: started version '
	eventually logs 1 "notice: map 'conf': the leader is web[123] "

	kill -STOP "${daemons[3]}"
	eventually reports 1 '[.problems[].problem] == ["voter-down"] and [.stores[].up] == [2, 2]'
	eventually ends_with 1 "^voter-down: web3 (.*; start it, or .*'mosaik node remove web3'"
	eventually health_is 1 200 ok
	eventually logs 1 "warning: map 'conf': voter web3 .* is lost: "

	kill "${daemons[2]}"
	status_of "${daemons[2]}"
	logs 2 'notice: stopping on SIGTERM'
	logs 2 'notice: stopped'
	eventually logs 1 "warning: map 'conf': voter web2 .* is lost: down"
	eventually health_is 1 503 "map 'conf' has no quorum"
	eventually reports 69 '.problems[0].problem == "no-quorum"'
	kill -CONT "${daemons[3]}"
	eventually logs 1 "notice: map 'conf': voter web3 .* is up again"
}

@test "status shows locks and consumer lag, and gives up on a frozen network" {
	run -69 mosaik status
	[[ $output == *"error[no-peer]"* ]]
	ready mosaik-bootstrap -q -b "$(free_address)" >/dev/null
	background mosaik-group lock backup -- tail -f /dev/null
	background mosaik-produce -q --data spool --keep all --linger inf jobs < <(seq 10)
	background mosaik-consume -q --as workers --from begin jobs -- tail -f /dev/null
	eventually reports 0 '.locks == 1 and [.consumer_groups[] | [.stream, .group, .lag]] == [["jobs", "workers", 10]]'
	eventually reports 0 '[.consumer_groups[], .backlogs[] | .backlog] == [10, 10]'
	run -74 sh -c 'mosaik status >/dev/full'
	kill -STOP "${children[@]}"
	run -69 timeout "$(scaled 9)" mosaik status
	[[ $output == *"error[no-answer]"* ]]
}

@test "a new key at a remembered address counts once, and only at the first address" {
	local up down list one two
	up=$(free_address) down=$(free_address) one=$(printf %064d 1) two=$(printf %064d 2)
	ready mosaik-bootstrap -q -b "$up" >address
	eventually mosaik-group lock job --try -- true
	list=$(echo run/*/)keepers
	for servers in "$one@$down,$up" "$one@$up $two@$up" "$(cut -d @ -f 1 address)@$down $one@$up"; do
		tr ' ' '\n' <<<"$servers" >"$list"
		eventually reports 1 '[.problems[].problem] == ["no-majority"]'
	done
	run -69 mosaik-group lock job --try -p "$one@$up" -- true
	echo "$one@$up,$down" >"$list"
	eventually reports 0 '.locks == 0'
	mosaik-group lock job --try -w "$(scaled 30)" -- true
	cmp address "$list"
}

@test "status applies the majority check of lock to named and to remembered servers" {
	local up down
	up=$(free_address) down=$(free_address)
	ready mosaik-bootstrap -q -b "$up" >/dev/null
	eventually reports 0 '.locks == 0' -p "$up" -p "localhost:${up#*:}"
	eventually reports 1 '[.problems[] | .problem, (.text | endswith("lacks '"$down"'"))] == ["no-majority", true]' -p "$up" -p "$down"
	echo "$up" >"$(echo run/*/)keepers"
	eventually reports 0 '.notes == []'
	echo "$down" >>"$(echo run/*/)keepers"
	eventually reports 1 '.problems[0].advice | contains("--forget-keepers")'
	kill "$pid"
	status_of "$pid"
	ready mosaik-consume -q logs
	eventually reports 69 '[.problems[].problem] == ["no-server"]'
	ready mosaik-produce -q --data spool --follow logs </dev/null
	eventually reports 0 '[.notes[].note] == ["no-lock-server"]'
}

@test "/health stays 200 without a lock quorum, and adds a line" {
	local second
	addresses[1]=$(free_address) second=$(free_address)
	ready mosaik-bootstrap -q -b "${addresses[1]}" --metrics "${addresses[1]}" -p "${addresses[1]}" -p "$second" >/dev/null
	eventually health_is 1 200 "locks: no lock is granted until .*$second"
	grep -x ok answer
	ready mosaik-bootstrap -q -b "$second" --data second -p "${addresses[1]}" >/dev/null
	eventually eval 'health_is 1 200 ok && ! grep locks answer'
}

@test "status and /health show a pause of the lock group" {
	addresses[1]=$(free_address)
	server() { ready mosaik-bootstrap -q -b "${addresses[1]}" --metrics "${addresses[1]}" --data data >/dev/null; }
	server
	eventually reports 0 '.locks == 0 and .notes == []'
	kill "$pid"
	status_of "$pid"
	mosaik-group recover --locks --data data --from-survivors --grace 1h
	server
	eventually reports 0 '[.notes[].note] == ["locks-paused"]'
	eventually health_is 1 200 'locks: the lock group is paused until earlier leases have ended'
}

@test "status is degraded while a store has fewer replicas than --expect" {
	for _ in 1 2 3; do background mosaik-map -q serve conf --lan --expect 3; done
	eventually reports 0 '.stores[0].voters == 3 and .notes == []'
	kill "$pid"
	eventually reports 1 '[.problems[].problem, .notes[].note, .stores[0].health] == ["few-replicas", "below-expect", "weak"]'
	background mosaik-map -q serve conf --lan --expect 3
	eventually reports 0 '.stores[0].voters == 3 and .notes == []'
}

@test "an invalid configuration file is a fault without a reload, until it is repaired" {
	echo 'name web1' >conf
	ready mosaik-bootstrap --config conf >/dev/null 2>web1.err
	echo 'serve mapp conf' >>conf
	eventually logs 1 "warning: 'conf': the configuration file is invalid"
	eventually reports 1 '.problems[0] | .problem == "fault" and (.text | contains("configuration file"))'
	sed -i s/mapp/map/ conf
	eventually logs 1 "notice: 'conf' is valid again"
	eventually reports 0 '.stores == []'
}

@test "the daemon logs no time to journald, and no notices with -q" {
	touch journal
	JOURNAL_STREAM=$(stat -c %d:%i journal) ready mosaik-bootstrap -b 127.0.0.1:0 >/dev/null 2>>journal
	eventually grep '^mosaik-bootstrap: notice: started version ' journal
	JOURNAL_STREAM=$(stat -c %d:%i journal) ready mosaik-bootstrap -b 127.0.0.1:0 --data other >/dev/null 2>web1.err
	eventually logs 1 'notice: started version '
	ready mosaik-bootstrap -q -b 127.0.0.1:0 --data quiet >/dev/null 2>quiet.err
	[ ! -s quiet.err ]
}

@test "a daemon whose log is not read serves clients, and stops on SIGTERM" {
	mkfifo log
	exec 8<>log
	run ! dd if=/dev/zero of=log bs=4096 count=1024 oflag=nonblock
	ready mosaik-bootstrap -vv -b 127.0.0.1:0 --data data --serve 'map conf --lan' >/dev/null 2>log
	mosaik-map put conf a 1 -w "$(scaled 20)" -W "$(scaled 20)"
	kill "$pid"
	status_of "$pid"
	exec 8>&-
}

@test "status and backup use every named peer, also if the peers do not know each other" {
	local one two
	one=$(free_address)
	two=$(free_address)
	ready mosaik-bootstrap -q --no-local -b "$one" --data one --serve 'map left --lan' >/dev/null
	ready mosaik-bootstrap -q --no-local -b "$two" --data two --serve 'map right --lan' >/dev/null
	mosaik-map put left a 1 -p "$one" -w "$(scaled 20)"
	mosaik-map put right a 1 -p "$two" -w "$(scaled 20)"
	for _ in 1 2 3; do
		run mosaik status -j -p "$one" -p "$two"
		jq -e '[.stores[].store] | contains(["left", "right"])' <<<"$output"
	done
	for _ in 1 2 3 4 5; do mosaik backup save all.mosaik -p "$one" -p "$two"; done
	run -0 mosaik backup list all.mosaik
	[[ $output == *left*right* ]]
}
