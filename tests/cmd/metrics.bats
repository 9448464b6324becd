#!/usr/bin/env bats
# How a node is, for those who collect metrics: over HTTP from the daemon, and from mosaik-catalog for a file.
load helper

# What `promtool check metrics` looks at: each metric has its help and type before its samples, and no two samples are the same.
well_formed() { # FILE
	awk '
		/^# HELP / { helped = $3; next }
		/^# TYPE / { typed = $3; if ($3 != helped || ($4 == "counter") != ($3 ~ /_total$/)) bad = $0; next }
		{ name = $1; sub(/{.*/, "", name); sample = $0; sub(/ [0-9.]+$/, "", sample) }
		name != typed || seen[sample]++ || $0 !~ /^[a-z_]+({[a-z]+="[^"]*"(,[a-z]+="[^"]*")*})? [0-9]+(\.[0-9]+)?$/ { bad = $0 }
		$0 ~ /\.[0-9]+$/ && name !~ /_((sync|commit)_seconds_total|write_seconds)$/ { bad = $0 }
		END { if (bad) print bad; exit bad != "" }' "$1"
}

free_port() {
	free_address | cut -d : -f 2
}

# fetch REQUEST: what the daemon answers; the head in `head`, the rest in `body`
fetch() {
	exec 7<>"/dev/tcp/127.0.0.1/$port"
	printf '%s HTTP/1.0\r\n\r\n' "$1" >&7
	sed $'s/\r$//' <&7 >answer
	exec 7>&-
	sed '/^$/,$d' answer >./head
	sed '1,/^$/d' answer >body
}

daemon() { # OPTION...
	port=$(free_port)
	MOSAIK_BIND=127.0.0.1:0 ready mosaik-bootstrap -q --metrics "$port" "$@" >token
}

@test "the daemon answers over HTTP what mosaik-catalog says, and nothing else" {
	daemon --serve 'map conf -T str:u64 --lan' --serve 'group log --lan'
	mosaik-map put conf one 1 -w "$(scaled 20)"
	background mosaik-consume -q logs <>"$(mkfifo silence; echo silence)"
	mosaik-catalog wait --consumers logs
	mosaik-catalog metrics >metrics
	fetch 'GET /metrics'
	grep -x 'HTTP/1.[01] 200 OK' head
	grep -x 'Content-Type: text/plain; version=0.0.4.*' head
	for file in metrics body; do
		well_formed $file
		grep -x 'mosaik_store_entries{kind="map",store="conf"} 1' $file
		grep -x 'mosaik_store_voters_up{kind="group",store="log"} 1' $file
		grep -x 'mosaik_peers_discovered_total 1' $file
		run ! grep "$MOSAIK_NETWORK" $file
	done
	[ "$(grep '^# TYPE' metrics)" = "$(grep '^# TYPE' body)" ]
	fetch 'GET /etc/passwd'
	grep -x 'HTTP/1.[01] 404 Not Found' head
	fetch 'POST /metrics'
	grep -x 'HTTP/1.[01] 405 Method Not Allowed' head
	run -71 mosaik-bootstrap -b 127.0.0.1:0 --metrics "$port" --no-local
	[[ "$output" == *"cannot listen for --metrics on 127.0.0.1:$port: Address already in use"* ]]
	run -64 mosaik-bootstrap --metrics localhost:x
	run -69 mosaik-catalog metrics abcdefabcdef
}

@test "the daemon serves the backlog of the producers on its host, and then their last figures" {
	daemon
	background mosaik-produce -q --data here --keep all --linger inf jobs < <(seq 10)
	local here=$pid
	background mosaik-produce -q --data there --keep all --linger inf --name elsewhere jobs < <(seq 5)
	background mosaik-consume -q --as workers --from begin jobs -- tail -f /dev/null
	both_have_the_group() { [ "$(mosaik-catalog backlog -o members | xargs)" = "1 1" ]; }
	eventually both_have_the_group
	serves() {
		fetch 'GET /metrics' && grep '^mosaik_backlog_records.*"workers",host="elsewhere"} 5$' body &&
			grep -v ',host="elsewhere"' body >own &&
			[ "$(sed -n 's/^mosaik_backlog_\(records\|members\){stream="jobs",.*} //p' own | xargs)" = "$1" ]
	}
	eventually serves "10 1"
	well_formed body
	mosaik-catalog metrics >metrics
	well_formed metrics
	[ "$(grep '^mosaik_backlog_records' metrics)" = "$(grep '^mosaik_backlog_records' own)" ]
	kill "$here"
	eventually serves "10 0"
	grep -E '^mosaik_backlog_records\{stream="jobs",group=".*/here",kind="spool"\} 10$' body
	run -1 grep workers own
}

@test "idle connections block neither a store nor a scrape, however many they are" {
	local fd open=()
	daemon --serve 'map conf --lan'
	mosaik-map put conf zero 0 -w "$(scaled 20)" # so that the election does not use up the idle timeout
	for _ in $(seq 100); do
		exec {fd}<>"/dev/tcp/127.0.0.1/$port"
		open+=("$fd")
	done
	mosaik-map put conf one 1 -w "$(scaled 20)"
	answers() { fetch "GET $1" && grep -q ' 200 ' head; }
	answers /health
	# The daemon has kept the newest idle connection, so the answer did not wait for the idle timeout.
	printf 'GET /health HTTP/1.0\r\n\r\n' >&"$fd"
	grep -q ' 200 ' <&"$fd"
	for fd in "${open[@]}"; do exec {fd}>&-; done
	answers /metrics
}

@test "the host * means all addresses of both families" {
	unshare -rn true || skip "there are no network namespaces"
	cat >inside <<-'EOF'
		ip link set lo up
		mkfifo is_ready
		timeout 60 mosaik-bootstrap -q --metrics '*:9464' --ready-fd 9 9>is_ready >/dev/null &
		trap 'kill $!; wait' EXIT
		read -r <is_ready
		for host in 127.0.0.1 127.0.0.2 $(ip -6 -o address show lo | grep -o ::1); do
			exec 7<>"/dev/tcp/$host/9464"
			printf 'GET /health HTTP/1.0\r\n\r\n' >&7
			grep -x ok <&7
		done
	EOF
	unshare -rn bash -e inside 3>&-
}

@test "the metrics count the jobs of a queue, held locks and disk use" {
	daemon -b "$(free_address)" --serve 'pqueue jobs --lan'
	for key in a b c; do mosaik-pqueue push jobs 1 "$key" job -w "$(scaled 20)"; done
	background mosaik-pqueue take jobs -q -- tail -f /dev/null
	background mosaik-group lock backup -- tail -f /dev/null
	has() { fetch 'GET /metrics' && grep -x "mosaik_store_$1" body; }
	eventually has 'jobs_running{kind="pqueue",store="jobs"} 1'
	eventually has 'locks_held{kind="locks",store="all"} 1'
	has 'jobs_ready{kind="pqueue",store="jobs"} 2'
	has 'jobs_failed{kind="pqueue",store="jobs"} 0'
	has 'disk_fault{kind="pqueue",store="jobs"} 0'
	eventually has 'disk_used_bytes{kind="pqueue",store="jobs"} [1-9][0-9]*'
	has 'disk_free_bytes{kind="pqueue",store="jobs"} [1-9][0-9]*'
	well_formed body
}

@test "promtool accepts what is served" {
	command -v promtool || skip "there is no promtool"
	daemon --serve 'map conf --lan'
	mosaik-map put conf one 1 -w "$(scaled 20)"
	fetch 'GET /metrics'
	promtool check metrics <body
}

@test "/health answers a request with 30 KB of headers" {
	daemon
	exec 7<>"/dev/tcp/127.0.0.1/$port"
	printf 'GET /health HTTP/1.0\r\nAuthorization: Bearer %020000d\r\nCookie: a=%09000d\r\n\r\n' 0 0 >&7
	grep '^HTTP/1.[01] 200 OK' <&7
}
