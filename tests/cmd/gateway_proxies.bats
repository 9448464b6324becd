#!/usr/bin/env bats
# mosaik-gateway behind nginx and haproxy, with their defaults and with the recipes of its manual.
load helper
load collections
load gateway

PATH=$PATH:/usr/sbin

# cluster PROXY: a gateway at $back. The proxy will listen at $front.
cluster() {
	"$1" -v >/dev/null 2>&1 || skip "needs $1"
	front=$(free_address) back=$(free_address)
	url=http://$front
	daemon 'map m' 'pqueue q'
	tcp_gateway "$back"
	pid_gateway=$pid
	curl=(curl -sSN -m "$(scaled 90)" -H "Authorization: Bearer $TOKEN")
}

# recipe PROXY: writes the manual's configuration to ./site.
recipe() {
	openssl req -x509 -newkey ed25519 -nodes -subj /CN=gateway -addext subjectAltName=IP:127.0.0.1 -keyout key -out cert 2>/dev/null
	cat cert key >gateway.pem
	sed -n "/^# $1\$/,/^\.Ed/p" "$BATS_TEST_DIRNAME/../../man/mosaik-gateway.1" |
		sed -E "\$d; s| :?443 | $front |; s|127.0.0.1:6680|$back|; s|/etc/ssl/private|$PWD|" >site
	grep -qF " $front " site
	url=https://$front
	export CURL_CA_BUNDLE=$PWD/cert
}

start_nginx() {
	echo "daemon off; master_process off; pid nginx.pid; events {} http { access_log off; include site;
		$(printf '%s_temp_path temp; ' client_body proxy fastcgi uwsgi scgi) }" >nginx.conf
	background nginx -p "$PWD" -e nginx.log -c nginx.conf
}

start_haproxy() {
	printf '%s\n' global 'maxconn 100' defaults 'mode http' 'timeout connect 5s' 'timeout client 50s' 'timeout server 50s' >defaults
	background haproxy -db -f defaults -f site 2>haproxy.log
}

call() { "${curl[@]}" -f "$url/v1/$1" -d "${2:-}" "${@:3}"; }
has_health() { [ "$(curl -s -o /dev/null -w '%{http_code}' "$url/health")" = "$1" ]; }
has_open() { "${curl[@]}" "$url/metrics" | grep -x "mosaik_gateway_open_requests $1"; }

check_watch() {
	background "${curl[@]}" -d '' "$url/v1/map/m/watch" >changes
	eventually grep -q '"ready"' changes
	call map/m/put '{"key":"k","value":"new"}'
	eventually grep -q '"new"' changes
}

check_claim() {
	background "${curl[@]}" -d '{"wait":600}' "$url/v1/pqueue/q/claim" >job
	eventually has_open 2
	mosaik-pqueue push q 1 a work
	wait "$pid"
	call pqueue/q/ack "$(lease_of "$(<job)")"
}

# JSON makes the list six times larger, so that it exceeds all socket buffers. nginx may still have stored all of it.
check_cut_list() {
	local result
	printf 'x%s\t%400000s\n' {1..16}{,} | tr ' ' '\001' | mosaik-map load m
	call map/m/ls.json '{"prefix":"x1"}' >list
	[ "$(wc -l <list) $(head -c 1 list) $(tail -c 2 list)" = '8 [ ]' ]
	result=$({ call map/m/ls '{"prefix":"x"}' || touch failed; } | { head -c 1 >first; kill -KILL "$pid_gateway"; wc -l; })
	[ "$(<first)" = '{' ]
	[ -e failed ] || [ "$result" = 16 ]
}

check_all() {
	eventually has_health 200
	check_watch
	check_claim
	check_cut_list
	status_of "$pid_gateway"
	tcp_gateway "$back"
	eventually has_health 200
	crash daemon
	eventually has_health 503
}

@test "nginx with its defaults" {
	cluster nginx
	echo "server { listen $front; location / { proxy_pass http://$back; } }" >site
	start_nginx
	check_all
}

@test "nginx with TLS" {
	cluster nginx
	recipe nginx
	start_nginx
	check_all
}

@test "haproxy with its defaults" {
	cluster haproxy
	printf '%s\n' 'listen mosaik' "bind $front" 'option httpchk /health' "server one $back check" >site
	start_haproxy
	check_all
}

@test "haproxy with TLS" {
	cluster haproxy
	recipe haproxy
	start_haproxy
	check_all
}

@test "over HTTP/1.0, a list has a length, or is refused with the limit" {
	daemon 'vec v'
	gateway g
	head -c 1000000 /dev/zero >zeros
	for _ in 1 2 3; do mosaik-vec push v - <zeros; done
	get 200 vec/v/ls -d '' --http1.0 -D head -o list
	grep -q "^Content-Length: $(wc -c <list)" head
	[ "$(wc -l <list)" = 3 ]
	for _ in {4..12}; do mosaik-vec push v - <zeros; done
	get 400 vec/v/ls -d '' --http1.0
	[[ $reply == '{"status":400,"error":"too-large"'*'67108864 bytes for HTTP/1.0'* ]]
}
