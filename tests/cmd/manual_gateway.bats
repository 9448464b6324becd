#!/usr/bin/env bats
# Runs the examples of mosaik-gateway(1).
load helper
load typist
load gateway

teardown() { leave; teardown_network; }

page=$BATS_TEST_DIRNAME/../../man/mosaik-gateway.1

@test "DESCRIPTION with curl" {
	sed "s/mosaik bootstrap -q/& -b $(free_address)/" "$page" >page.1
	try page.1 DESCRIPTION
	eventually is_ready '$'
	run -1 grep -a '"error"' here.screen
}

has_no_jobs() { [ "$(mosaik-pqueue len jobs --taken)$(mosaik-pqueue len jobs)" = 00 ]; }
has_waiter() { [ "$(mosaik-group locks -o waiters)" = 1 ]; }

@test "EXAMPLES with Python" {
	awk '/^# [a-z]+\.py$/ { file = $2 } /^\.Ed/ { file = "" } file { gsub(/\\e/, "\\"); print >file }' "$page"
	python3 - <<-'END'
		import gateway, http.client, io, os, unittest, unittest.mock as mock
		os.environ.update(GATEWAY="http://127.0.0.1", TOKEN="")
		for cut in b"Transfer-Encoding: chunked\r\n\r\n3\r\n{}\n\r\n", b"Content-Length: 6\r\n\r\n{}\n":
		    wire = io.BufferedReader(io.BytesIO(b"HTTP/1.1 200 OK\r\n" + cut))
		    response = http.client.HTTPResponse(mock.Mock(makefile=lambda mode: wire))
		    response.begin()
		    with mock.patch("urllib.request.urlopen", return_value=response):
		        unittest.TestCase().assertRaises(gateway.FAILURES, list, gateway.stream("map/m/ls"))
		too_large = gateway.urllib.error.HTTPError("", 413, "", {}, io.BytesIO(b'{"detail":""}'))
		with mock.patch("urllib.request.urlopen", side_effect=too_large):
		    unittest.TestCase().assertRaises(ValueError, gateway.call, "map/m/put")
	END
	daemon 'map conf' 'pqueue jobs' 'stream orders --keep 1G'
	address=$(free_address)
	tcp_gateway "$address"
	first=$pid
	mosaik-map put conf a 1
	for program in worker config; do background python3 $program.py >$program.out 2>$program.err; done
	mosaik-pqueue push jobs 1 job 'a.png b.png'
	eventually has_no_jobs
	eventually grep -qx 'resized b.png' worker.out
	eventually grep -qx "{'a': '1'}" config.out
	kill -KILL "$first"
	status_of "$first"
	printf 'del a\nput b 2\n' | mosaik-map txn conf
	tcp_gateway "$address"
	eventually grep -qx "{'b': '2'}" config.out
	run -1 grep -x '{}' config.out
	printf '\xff' | mosaik-map put conf b -
	eventually grep -qxF "{'b': b'\\xff'}" config.out

	sed -n '/^# billing\.py$/,/^```$/{/^```/!p}' "${page%/*}/mosaik-guide.7.md" >billing.py
	printf '%s\n' x '{"user":"ann"}' | mosaik-produce --replicated orders
	background python3 billing.py >billing.out
	eventually grep -qx 'billed ann' billing.out
	mosaik-stream failed orders -j | grep 'Expecting value'

	background python3 leader.py >one 2>one.err
	first=$pid
	eventually test -s one
	background python3 leader.py >two 2>two.err
	eventually has_waiter
	[ ! -s two ]
	kill -STOP "$first"
	eventually test -s two
	[ "$(awk '{ print $4; exit }' two)" -gt "$(awk '{ print $4; exit }' one)" ]
}
