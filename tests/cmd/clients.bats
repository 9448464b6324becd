#!/usr/bin/env bats
# The clients for Python and Node.js, and the examples of mosaik-clients(7).
load helper
load gateway

top=$BATS_TEST_DIRNAME/../..
export PYTHONPATH=$top/cmd/clients PYTHONDONTWRITEBYTECODE=1

needs_node() { node -e 'process.exit(parseInt(process.versions.node) < 26 ? 1 : 0)' || skip "needs Node.js 26"; }

serve() {
	daemon 'map conf' 'map watched' 'pqueue jobs --attempts 2 --backoff 1ms' 'stream orders --keep 1G'
	mosaik-pqueue edit jobs --keep-done 1h -w "$(scaled 30)"
}

serve_with_proxy() {
	serve
	gateway g
	background python3 "$BATS_TEST_DIRNAME/clients/proxy.py" >url 2>proxy.err
	eventually grep -q '^http.*[0-9]$' url
	export PROXY
	PROXY=$(<url)
}

# example INTERPRETER FILE: runs the file of the manual, which must do its work, and exit cleanly after SIGTERM.
# So must a second copy, which waits for the lock.
example() {
	sed -n "/^[#/]* $2\$/,/^\`\`\`\$/{/^\`\`\`/!p}" "$top/man/mosaik-clients.7.md" | sed "s,/usr/share/mosaik,$top/cmd/clients," >"$2"
	serve
	tcp_gateway
	export GATEWAYS=$GATEWAY
	background "$@" >out 2>service.err
	eventually grep -qx 'billed ann' out
	mosaik-pqueue push jobs 1 job a.png
	eventually has_result
	mosaik-map put conf motd hello
	eventually grep -qx 'motd: hello' out
	eventually grep -qx 'leading with token [0-9]*' out
	local leader=$pid
	background "$@" >standby.out 2>standby.err
	eventually grep -qx 'motd: hello' standby.out
	kill -TERM "$pid"
	status_of "$pid"
	run -1 grep Traceback standby.err
	kill -TERM "$leader"
	status_of "$leader"
	mosaik-group lock leader --try -- true
}

has_result() { [ "$(mosaik-pqueue result jobs job)" = 'resized a.png' ]; }

@test "mosaik.py" {
	serve_with_proxy
	python3 "$BATS_TEST_DIRNAME/clients/client.py"
}

@test "mosaik.mjs" {
	needs_node
	serve_with_proxy
	node "$BATS_TEST_DIRNAME/clients/client.mjs"
}

@test "the manual's service in Python" {
	example python3 service.py
}

@test "the manual's service in Node.js" {
	needs_node
	example node service.mjs
}
