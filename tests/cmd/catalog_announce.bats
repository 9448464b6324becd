#!/usr/bin/env bats
# mosaik-catalog announce: a member while a command runs.
load helper

@test "announce: there with its tags while CMD runs, gone after it, with its status" {
	ready mosaik-bootstrap -b 127.0.0.1:0 >/dev/null
	mkfifo go
	background mosaik-catalog announce -t red -t worker -- sh -c 'read -r line <go; exit 7'
	announcer=$pid
	mosaik-catalog wait --tag red --tag worker
	[ "$(mosaik-catalog -o tags peers -t red -t worker | tr , '\n' | sort | paste -sd,)" = red,worker ]
	echo >go
	status_of "$announcer"
	[ "$exit_status" = 7 ]
	run -1 mosaik-catalog peers -t red
}

@test "announce: members that are there for a moment leave nobody behind in the catalog" {
	ready mosaik-bootstrap -b 127.0.0.1:0 >/dev/null
	for n in 1 2 3 4 5 6 7 8; do
		run -0 mosaik-catalog announce -t "w$n" -- true
		run -69 mosaik-consume --for 0.01 "s$n"
	done
	is_alone() { [ "$(mosaik-catalog -o tags peers)" = bootstrap ]; }
	eventually is_alone
}

@test "announce: MOSAIK_TAGS are its tags unless -t names some; no filter of peers" {
	ready mosaik-bootstrap -b 127.0.0.1:0 >/dev/null
	export MOSAIK_TAGS="red worker"
	run -0 mosaik-catalog announce -- mosaik-catalog wait --tag red --tag worker
	run -0 mosaik-catalog announce -t blue -- mosaik-catalog wait --tag blue --peers 2
	run -1 mosaik-catalog announce -t blue -- mosaik-catalog peers -t red
	run -0 mosaik-catalog -o tags peers
	[ "$output" = bootstrap ]
	MOSAIK_TAGS=$(printf 'ab%.0s' {1..31}) run -64 mosaik-catalog announce -- true
}

@test "announce: CMD has our stdin and stdout" {
	run -0 mosaik-catalog announce -t x -- tr a-z A-Z <<<hello
	[ "$output" = HELLO ]
}

@test "announce: signals go to the group of CMD; how it dies is said" {
	background mosaik-catalog announce -t x -- sh -c 'echo $$ >child; exec tail -f /dev/null'
	eventually test -s child
	[ "$(ps -o pgid= -p "$(cat child)" | tr -d ' ')" = "$(cat child)" ]
	kill -KILL "$(cat child)"
	status_of "$pid"
	[ "$exit_status" = 137 ]
	rm child
	background mosaik-catalog announce -t x -- sh -c 'echo $$ >child; exec tail -f /dev/null'
	eventually test -s child
	kill -TERM "$pid"
	status_of "$pid"
	[ "$exit_status" = 143 ]
	run -1 kill -0 "$(cat child)"
}

@test "announce: on a terminal CMD has that too" {
	command -v script >/dev/null || skip "no script(1)"
	# shellcheck disable=SC2016
	echo 'read -r line; echo "it says $line"' >listen
	# The kernel stops whoever reads a terminal that is not in front.
	timeout "$(scaled 10)" script -qec "mosaik-catalog announce -t x -- sh listen" /dev/null < <(echo hello) >out
	grep -q "it says hello" out
}

@test "announce: killed, it takes CMD along" {
	background mosaik-catalog announce -t x -- sh -c 'echo $$ >child; exec tail -f /dev/null'
	eventually test -s child
	kill -KILL "$pid"
	gone() { ! kill -0 "$(cat child)"; }
	eventually gone
}

@test "announce: after -W CMD is told to end, 124" {
	run -124 mosaik-catalog announce -t x -W 200ms -- tail -f /dev/null
}

@test "announce: 127 no such command, 126 not runnable, 64 none" {
	run -127 mosaik-catalog announce -t x -- ./nothing
	touch plain
	run -126 mosaik-catalog announce -t x -- ./plain
	run -64 mosaik-catalog announce -t x
}

has_tags() { [ "$(mosaik-catalog peers service -o tags | tr , '\n' | sort | xargs)" = "$1" ]; }

@test "announce --tag-file: the tags follow the file, whether it is rewritten, replaced or emptied" {
	ready mosaik-bootstrap -b 127.0.0.1:0 >/dev/null
	ready mosaik-catalog watch -c 1 -o event,tags >first
	local watcher=$pid
	printf '\xef\xbb\xbf# state\r\nstarting' >tags
	ready_before mosaik-catalog announce --name service --tag-file tags -t web -- tail -f /dev/null 2>err
	status_of "$watcher"
	grep -Ex $'peer-join\t(web,starting|starting,web)' first
	printf 'ready\nweb\n' >tags
	eventually has_tags "ready web"
	echo port=8080 >new
	mv new tags
	eventually has_tags "port=8080 web"
	: >tags
	eventually has_tags web
	[ ! -s err ]
}

@test "announce --tag-file: an unusable file is refused at the start, and later keeps the tags" {
	run -78 mosaik-catalog announce --tag-file tags -- touch ran
	[[ $output == *"error[config]: tag file 'tags': No such file"* ]]
	mkfifo fifo
	run -78 mosaik-catalog announce --tag-file fifo -- touch ran
	truncate -s 2M large
	run -78 mosaik-catalog announce --tag-file large -- touch ran
	[[ $output == *"larger than 1 MiB" ]]
	printf 'one\ntwo\tthree\n' >invalid
	run -78 mosaik-catalog announce --tag-file invalid -- touch ran
	[ ! -e ran ]

	echo ready >tags
	ready_before mosaik-catalog announce --name service --tag-file tags -- tail -f /dev/null 2>err
	mv invalid tags
	eventually grep "tag file 'tags': line 2: .*; the tags stay as they were" err
	has_tags ready
	rm tags
	eventually grep "No such file" err
	has_tags ready
	echo draining >tags
	eventually has_tags draining
	[ "$(wc -l <err)" = 2 ]
}

@test "wait: a tag with a number blocks --absent, and satisfies a wait while no node has the bare tag" {
	printf 'port=2\nshard=0\n' >tags
	ready_before mosaik-catalog announce --tag-file tags -- tail -f /dev/null
	mosaik-catalog wait -t port=2 -t shard=0=1 -W "$(scaled 20)"
	times_out() { # MESSAGE ARGUMENT...
		run -124 mosaik-catalog wait "${@:2}" -W 500ms
		[[ $output == *"$1"* ]]
	}
	eventually times_out "tag 'port=2': still 1 " --absent -t port=2
	run -64 mosaik-catalog wait -t shard=0
	[[ $output == *"write 'shard=0=1'"* ]]

	echo port >>tags
	mosaik-catalog wait -t port -W "$(scaled 20)"
	eventually times_out "tag 'port': 1 of 2 " -t port=2
	eventually times_out "write 'port=2=1'" -t port=2
	mosaik-catalog wait -t port=2=1 -W "$(scaled 20)"
	run -124 mosaik-catalog wait -t port=3 -W 1
	[[ $output != *"write '"* ]]
	eventually times_out "tag 'port=2': still 1 " --absent -t port=2
	echo port >tags
	mosaik-catalog wait --absent -t port=2 -W "$(scaled 20)"
}
