#!/usr/bin/env bats
# Plain and compressed bodies at mosaik-gateway, and real senders with the configurations of its manual.
# tests/run: sanitized
load helper
load collections
load gateway

records() { mosaik-consume "$1" --from begin --to end "${@:2}"; }
has_record() { records "$1" | grep -q "$2"; } # STREAM PATTERN
has_records() { [ "$(records "$1" | wc -l)" = "$2" ]; } # STREAM COUNT

# sender PROGRAM FILE PERMISSION: starts a gateway whose only token has this permission, and writes the manual's FILE for it.
sender() {
	command -v "$1" >/dev/null || skip "needs $1"
	local token
	token=$(openssl rand -hex 32)
	(umask 077 && echo "$token $3" >tokens)
	ready mosaik-gateway --listen 127.0.0.1:0 --token-file tokens -W "$(scaled 30)" >url
	sed -En "/^# $2\$/,/^(\.Ed|\`{3})/p" "$BATS_TEST_DIRNAME"/../../man/mosaik-{gateway.1,guide.7.md} |
		sed "\$d; s|127.0.0.1:6680|$(cut -d / -f 3 url)|; s|TOKEN|$token|" >"$2"
	grep -q "$token" "$2"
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

@test "simultaneous reads and claims of large records all succeed" {
	daemon 'stream s --keep 1G'
	gateway g
	printf '%900000s\n' {1..40} | mosaik-produce --replicated s
	for request in 'read {"count":1}' 'claim {"as":"g","ttl":3600,"wait":600}'; do
		curl -sZ --no-progress-meter --parallel-immediate --unix-socket g -d "${request#* }" -o 'answer#1' \
			"localhost/v1/stream/s/${request%% *}#[1-40]"
		[ "$(find . -name 'answer*' -size +900000c -print -delete | wc -l)" = 40 ]
	done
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

@test "Alertmanager posts an alert with Basic authentication" {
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
	eventually curl -sf "http://$address/api/v2/alerts" -H 'Content-Type: application/json' -d '[{"labels":{"alertname":"Fire"}}]'
	eventually has_record alerts Fire
	[ "$(records alerts -F raw | jq -r '.alerts[0].labels.alertname')" = Fire ]
}

@test "syslog-ng posts batches of lines" {
	daemon 'stream logs --keep 1G'
	sender syslog-ng syslog-ng.conf write:stream/logs
	seq -f 'line %g' 2500 >input
	{
		echo '@version: current'
		cat syslog-ng.conf
		echo "log { source { file(\"$PWD/input\" flags(no-parse)); }; destination(d_mosaik); flags(flow-control); };"
	} >all.conf
	modules=$(compgen -G "$(command -v syslog-ng).d/usr/lib/syslog-ng/*/") || true
	background syslog-ng ${modules:+--module-path "$modules"} -F --no-caps -f all.conf -R persist -p pid -c control 2>sender.err
	eventually has_records logs 2500
	records logs | cut -d ' ' -f 3- | cmp - input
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
