#!/usr/bin/env bats
# Plain and compressed bodies at mosaik-gateway, and real senders with the configurations of its manual.
# tests/run: sanitized
load helper
load collections
load gateway

records() { mosaik-consume "$1" --from begin --to end "${@:2}"; }

start_gateway() {
	ready mosaik-gateway --listen "$gateway_address" --token-file tokens -W "$(scaled 30)" >url
	gateway_pid=$pid
}

# sender PROGRAM FILE PERMISSION: starts a gateway whose only token has this permission, and writes the manual's FILE for it.
sender() {
	command -v "$1" >/dev/null || skip "needs $1"
	token=$(openssl rand -hex 32) gateway_address=$(free_address)
	(umask 077 && echo "$token $3" >tokens)
	start_gateway
	sed -En "/^# $2\$/,/^(\.Ed|\`{3})/p" "$BATS_TEST_DIRNAME"/../../man/mosaik-{gateway.1,guide.7.md} |
		sed "\$d; s|127.0.0.1:6680|$gateway_address|; s|TOKEN|$token|" >"$2"
	grep -q "$token" "$2"
}

# outage STORE COMMAND...: kills the daemon and the gateway, and runs COMMAND. Both return after a mock has sent 504 four times.
outage() {
	# shellcheck disable=SC2154  # gateway.bash sets it
	kill -KILL "$gateway_pid" "$pid_daemon"
	"${@:2}"
	timeout "$(scaled 60)" python3 - "${gateway_address#*:}" <<-'END'
		import http.server, sys
		class Late(http.server.BaseHTTPRequestHandler):
		    def do_POST(self):
		        self.rfile.read(int(self.headers["Content-Length"]))
		        self.send_error(504)
		        answers.append(self.path)
		answers, server = [], http.server.HTTPServer(("127.0.0.1", int(sys.argv[1])), Late)
		while len(answers) < 4:
		    server.handle_request()
	END
	daemon "$1"
	start_gateway
}

token_gets() { [ "$(curl -s -o /dev/null -w '%{http_code}' -u "any:$1" "$(<url)/v1/openapi.json")" = "$2" ]; } # TOKEN STATUS

# rotate FILE COMMAND...: replaces the token at the gateway and in the sender's FILE, which COMMAND reloads.
rotate() {
	local new line
	new=$(openssl rand -hex 32) line=$(<tokens)
	echo "${line/"$token"/$new}" >>tokens
	kill -HUP "$gateway_pid"
	eventually token_gets "$new" 200
	sed -i "s/$token/$new/" "$1"
	"${@:2}"
	sed -i 1d tokens
	kill -HUP "$gateway_pid"
	eventually token_gets "$token" 401
}

@test "a plain body is stored byte for byte, as one record, as lines or as a job" {
	daemon 'stream s --keep 1G' 'pqueue q'
	gateway g
	printf '{"a":\r\n\0\xff\n' >binary
	get 200 stream/s/append.raw --data-binary @binary
	records s -F raw | cmp - binary
	post 200 stream/s/append.lines $'one\r\n\nthree' '{"offset":1,"added":3,"next":4}'
	[ "$(mosaik-consume s --from 1 --to end -j | jq -sc 'map(.data)')" = '["one\r","","three"]' ]
	get 200 'pqueue/q/add.raw?priority=%37' --data-binary 'not json'
	get 200 pqueue/q/add.raw --data-binary '{"value":1}'
	[ "$(mosaik-pqueue ls q -j | jq -sc 'map([.priority, .value])')" = '[[0,"{\"value\":1}"],[7,"not json"]]' ]
	for route in 'pqueue/q/add.raw?delay=1' 'pqueue/q/add.raw?priority=1&priority=2' 'pqueue/q/add.raw?priority=x' \
		'pqueue/q/add.raw?priority=' 'pqueue/q/add?priority=1' 'stream/s/append.raw?priority=1'; do
		get 400 "$route" -d x
	done
	get 403 stream/s/append.raw -d x -H 'Origin: https://example.com'
	[ "$(mosaik-pqueue len q)" = 2 ]
}

@test "a line or a raw body above one record gets 413, and nothing of the body is stored" {
	daemon 'stream s --keep 1G' 'pqueue q'
	gateway g
	printf '%600000s\n%600000s\n%1047553s\n' a b c >large
	for route in stream/s/append.lines stream/s/append.raw pqueue/q/add.raw; do get 413 $route --data-binary @large; done
	post 200 stream/s/info '' '*"next":0,*'
}

@test "lines above one log command are stored in order, and a failure after the first part is not a refusal" {
	daemon 'stream s --keep 1G' 'stream small --keep 1G --quota 4M'
	gateway g
	{ seq 200000 && printf '%1047552s\n\n' longest && seq 9; } >body
	post 200 stream/s/append.lines first
	post 200 stream/s/append.lines @body '{"offset":1,"added":200011,"next":200012}'
	post 200 stream/s/append.lines last '{"offset":200012,*'
	records s | cmp - <(echo first && cat body && echo last)
	head -c 6000000 /dev/urandom | base64 -w 1000 >body
	post 504 stream/small/append.lines @body '*quota*"applied":"unknown"*'
	records small >stored
	[ -s stored ]
	cmp -n "$(wc -c <stored)" stored body
}

@test "append.lines refuses a type whose lines it cannot find, and a plain route may end with a slash" {
	daemon 'stream s --keep 1G' 'pqueue q'
	gateway g
	echo packed | gzip >packed
	for type in application/gzip 'Application/X-GZIP ; a=b' 'text/plain;charset=utf-16' 'text/plain; a=b; Charset="UTF-16LE"'; do
		get 415 stream/s/append.lines --data-binary @packed -H "Content-Type: $type"
	done
	gzip <packed | get 415 stream/s/append.lines --data-binary @- -H 'Content-Type: application/gzip' -H 'Content-Encoding: gzip'
	get 200 stream/s/append.lines --data-binary @packed -H 'Content-Type: application/gzip' -H 'Content-Encoding: gzip'
	get 200 stream/s/append.lines/ -d plain -H 'Content-Type: text/plain; charset=utf-8'
	get 200 stream/s/append.raw/ -d raw -H 'Content-Type: application/gzip'
	[ "$(records s)" = $'packed\nplain\nraw' ]
	get 200 'pqueue/q/add.raw/?priority=7' -d job
	post 400 pqueue/q/len/
	post 200 pqueue/q/ls '' '{"priority":7,*'
}

@test "a sender whose FIN arrives with half a body frees its place, and one with a whole body is answered" {
	daemon 'stream s --keep 1G'
	tcp_gateway 127.0.0.1:0
	python3 - <<-'END'
		import os, socket
		head = f"POST /v1/stream/s/append.raw HTTP/1.1\r\nHost: localhost\r\nAuthorization: Bearer {os.environ['TOKEN']}\r\n"
		for body, answer in ("ab", b""), ("abcd", b"HTTP/1.1 200"):
		    # The timeout is below the 60 s after which the gateway closes any idle connection.
		    with socket.create_connection(("127.0.0.1", int(os.environ["GATEWAY"].rpartition(":")[2])), 50) as sender:
		        sender.setsockopt(socket.IPPROTO_TCP, socket.TCP_CORK, 1)
		        sender.sendall(f"{head}Content-Length: 4\r\n\r\n{body}".encode())
		        sender.shutdown(socket.SHUT_WR)
		        assert sender.recv(12) == answer
	END
}

@test "a full queue tells a plain sender to try again" {
	daemon 'pqueue q --capacity 1'
	gateway g
	post 200 pqueue/q/add.raw one
	get 503 pqueue/q/add.raw -d two -D head
	[[ $reply == *'"error":"full"'*'"applied":"no"'* ]]
	grep -qi '^Retry-After: 1' head
	post 200 pqueue/q/take
	post 200 pqueue/q/add.raw two
}

# count_large_answers COUNT VERB BODY: sends the requests at once, each with its number in place of N.
count_large_answers() {
	local n
	for n in $(seq "$1"); do
		printf '%s\n' next unix-socket=g "max-time=$(scaled 90)" output=/dev/null 'write-out="%{size_download}\n"' \
			"data=${3/N/$n}" "url=localhost/v1/stream/s/$2"
	done | sed 1d | curl -Z --no-progress-meter --parallel-immediate --parallel-max "$1" -K - | grep -c '^900...$'
}

@test "simultaneous reads and claims of large records all succeed" {
	daemon 'stream s --keep 1G'
	gateway g
	printf '%900000s\n' x | mosaik-produce --replicated s
	[ "$(count_large_answers 80 read '{"count":1}')" = 80 ]
	[ "$(count_large_answers 24 claim '{"as":"gN","ttl":3600}')" = 24 ]
}

@test "every route takes gzip, and refuses damaged data and other codings" {
	daemon 'stream s --keep 1G'
	gateway g
	gzip=(-H 'Content-Encoding: gzip' --data-binary @body)
	{ seq 30000 | gzip; gzip </dev/null; seq 30001 60000 | gzip; } >body
	get 200 stream/s/append.lines "${gzip[@]}" -H 'Transfer-Encoding: chunked'
	echo '{"data":"60001"}' | gzip >body
	get 200 stream/s/append "${gzip[@]}"
	for damage in 'head -c -1' 'cat - url' gunzip 'sed d'; do
		echo text >url
		seq 9 | gzip | $damage >body
		get 400 stream/s/append.lines "${gzip[@]}"
		[[ $reply == *'valid gzip'*'"applied":"no"'* ]]
	done
	get 415 stream/s/append.raw -d x -H 'Content-Encoding: br'
	get 415 stream/s/append.raw -d x -H 'Content-Encoding: gzip, gzip'
	records s | cmp - <(seq 60001)
}

@test "a body that inflates past the limit gets 413 in little memory" {
	daemon 'stream s --keep 1G'
	gateway g
	head -c 64M /dev/zero | gzip >member
	cat member{,,,}{,,,}{,,,} >body # 4 GiB
	# shellcheck disable=SC2154
	[ -n "$SANITIZED" ] || prlimit --pid "$pid_g" --data=$((128 << 20))
	get 413 stream/s/append.raw -H 'Content-Encoding: gzip' --data-binary @body
	post 200 stream/s/append.raw x '{"offset":0,*'
}

# fire FIRST LAST: instances of one alert, of which 300 together exceed the size of a record.
fire() {
	seq "$1" "$2" | jq -s 'map({labels: {alertname: "Down", instance: "\(.)"}, annotations: {description: ("down " * 800)}})' |
		curl -sf "http://$address/api/v2/alerts" -H 'Content-Type: application/json' -d @-
}
has_alerts() { records alerts -F raw | jq -r '.alerts[].labels.instance' | sort -nu | cmp - <(seq "$1"); } # COUNT

@test "Alertmanager delivers every alert of a flood, through an outage and a new token" {
	daemon 'stream alerts --keep 1G'
	sender prometheus-alertmanager alertmanager.yml write:stream/alerts
	sed -i 's/receiver: mosaik/&, group_wait: 0s/' alertmanager.yml
	address=$(free_address)
	# Debian's build reads its templates from /usr/share, where the package is not installed.
	share=$(command -v prometheus-alertmanager).d/usr/share
	[ -d "$share" ] || share=/usr/share
	unshare -rm true || skip "needs a mount namespace"
	background unshare -rm sh -c 'mount --bind "$0" /usr/share && exec "$@"' "$share" \
		prometheus-alertmanager --config.file alertmanager.yml --storage.path state --web.listen-address "$address" \
		--cluster.listen-address '' 2>sender.err
	eventually curl -sf "http://$address/-/ready"
	fire 1 300
	eventually has_alerts 300
	outage 'stream alerts --keep 1G' fire 301 301
	eventually has_alerts 301
	rotate alertmanager.yml curl -sf -X POST "http://$address/-/reload"
	fire 302 302
	eventually has_alerts 302
}

log_lines() { seq -f 'line %g' "$1" "$2" | logger --socket-errors=on -u log -t app; } # FIRST LAST
has_lines() { records logs | jq -r 'select(.program == "app").message[5:]' | awk '!seen[$0]++' | cmp - <(seq "$1"); } # COUNT
reload_syslog_ng() { kill -HUP "$sender_pid" && eventually grep -q 'reload finished' sender.err; }

@test "syslog-ng delivers each message as one record with its program, through an outage and a new token" {
	daemon 'stream logs --keep 1G'
	sender syslog-ng syslog-ng.conf write:stream/logs
	{
		echo '@version: current'
		echo 'options { time-reopen(1); use-dns(no); };'
		cat syslog-ng.conf
		echo "log { source { unix-dgram(\"$PWD/log\"); }; destination(d_mosaik); flags(flow-control); };"
	} >all.conf
	modules=$(compgen -G "$(command -v syslog-ng).d/usr/lib/syslog-ng/*/") || true
	background syslog-ng ${modules:+--module-path "$modules"} -eF --no-caps -f "$PWD/all.conf" -R persist -p pid -c control \
		2>sender.err
	sender_pid=$pid
	message=$'Traceback:\n  File "café"\nValueError'
	eventually logger --socket-errors=on -u log -t shop --id=42 "$message"
	log_lines 1 1500
	eventually has_lines 1500
	[ "$(records logs -c 1 | jq -r '"\(.program) \(.pid) \(.message)"')" = "shop 42 $message" ]
	outage 'stream logs --keep 1G' log_lines 1501 1510
	eventually has_lines 1510
	rotate all.conf reload_syslog_ng
	log_lines 1511 1520
	eventually has_lines 1520
}

has_scraped() { curl -sf "http://$1/api/v1/query?query=mosaik_gateway_open_requests" | jq -e '.data.result[0]'; }

@test "Prometheus scrapes with a token that can do nothing else" {
	daemon 'map m'
	sender prometheus prometheus.yml metrics
	echo 'global: {scrape_interval: 1s}' >>prometheus.yml
	address=$(free_address)
	background prometheus --config.file prometheus.yml --storage.tsdb.path state --web.listen-address "$address" 2>sender.err
	eventually has_scraped "$address"
	[ "$(curl -s -o /dev/null -w '%{http_code}' -u "any:$(cut -d ' ' -f 1 tokens)" "$(<url)/v1/map/m/len" -d '')" = 403 ]
}
