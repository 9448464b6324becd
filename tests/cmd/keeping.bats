#!/usr/bin/env bats
# Producers that keep their records for consumers that come later.
# tests/run: sanitized
load helper

@test "--keep: a late consumer reads from where it asks; what nobody came for is told" {
	mkfifo feed
	exec 8<>feed    # both ends: opening one alone would block
	background mosaik-produce --keep 1M logs <feed
	producer=$pid
	seq 100 >&8
	[ "$(mosaik-consume -c 100 logs)" = "$(seq 100)" ]
	[ "$(mosaik-consume -c 2 --from begin logs)" = $'1\n2' ]
	[ "$(mosaik-consume -c 2 --from 41 logs)" = $'42\n43' ]
	[ "$(mosaik-consume -c 2 --from -1h logs)" = $'1\n2' ]
	[ "$(mosaik-consume -c 2 --from "$(date -u +%FT%H:%M -d '-1 hour')Z" logs)" = $'1\n2' ]
	background mosaik-consume -e logs >new
	consumer=$pid
	echo new >&8
	exec 8>&-    # nobody has the last one yet: it is waited for
	status_of "$consumer"
	[ "$exit_status" = 0 ]
	[ "$(cat new)" = new ]
	status_of "$producer"
	[ "$exit_status" = 0 ]
	run -69 mosaik-produce --keep 1M --linger 0.1 logs < <(seq 3)
	[[ $output == *"3 records were lost"* ]]
	run -64 mosaik-consume --from yesterday logs
}

@test "--data: consumers go on where they were when the producer is killed; what nobody took is there for the next one" {
	mkfifo feed
	exec 8<>feed
	background mosaik-consume --from begin logs >all
	consumer=$pid
	for n in 1 2 3; do
		background mosaik-produce --data disk --keep all logs <feed
		producer=$pid
		seq "${n}001" "${n}999" >&8
		eventually grep -qx "${n}999" all
		run -78 mosaik-produce --data disk -m more logs   # one at a time
		kill -KILL "$producer"
		status_of "$producer"
	done
	kill "$consumer"
	exec 8>&-
	cmp all <(seq 1001 1999; seq 2001 2999; seq 3001 3999)
	run -69 mosaik-produce --data disk --linger 0.1 -m late logs
	[[ $output == *"the next run with --data disk delivers them"* ]]
	background mosaik-produce --data disk --keep 7d --linger inf logs </dev/null
	[ "$(mosaik-consume -e --from 2996 logs)" = $'3999\nlate' ]
	[ "$(mosaik-consume -c 1 --from begin logs)" = 1001 ]
	[ "$(mosaik-consume -c 1 --as worker --from begin logs)" = 1001 ]
	run -64 mosaik-produce --keep 7d logs </dev/null
	[[ $output == *"needs --data DIR"* ]]
}

@test "--data: a consumer that is stopped holds nobody up for long, and reads what it missed from the disk" {
	mkfifo feed
	exec 8<>feed
	background mosaik-produce --data disk logs <feed
	producer=$pid
	background mosaik-consume -e logs >all
	consumer=$pid
	echo first >&8
	eventually grep -qx first all
	kill -STOP "$consumer"
	timeout "$(scaled 20)" seq 6000000 >&8    # 46 MB: more than a pipe, a link and the memory hold
	kill -CONT "$consumer"
	exec 8>&-
	status_of "$consumer"
	[ "$exit_status" = 0 ]
	status_of "$producer"
	[ "$exit_status" = 0 ]
	[ "$(cksum <all)" = "$({ echo first; seq 6000000; } | cksum)" ]
}

@test "--collect: a hub that is killed has everything when it is back, and so does a name that comes back" {
	background mosaik-produce --data hub --keep all --collect logs all
	hub=$pid
	mosaik-produce --data web logs < <(seq 1 500)
	kill -KILL "$hub"
	status_of "$hub"
	background mosaik-produce --data web --linger "$(scaled 20)" logs < <(seq 501 1000)
	producer=$pid
	background mosaik-produce --data hub --keep all --collect logs all
	status_of "$producer"
	[ "$exit_status" = 0 ]
	[ "$(mosaik-consume -c 1000 --from begin all | sort -nu)" = "$(seq 1000)" ]
	run -64 mosaik-produce --collect logs all
}

@test "a retention needs a unit with one meaning, and none is printed without" {
	local words
	ready mosaik-stream serve s --keep 1h40m --keep 5000B --expect 1 --lan --data replica
	for words in 'produce p -m a --data d --keep' 'stream create t --keep' 'stream serve t --data d --keep' 'stream keep s'; do
		run -64 mosaik $words 100m
		[[ $output == *'write 6000s for minutes, or 100M for'* ]]
		run -64 mosaik $words 30
		[[ $output == *"'30' has no unit"* ]]
	done
	run -64 env MOSAIK_KEEP=100m mosaik-produce --data d -m a p
	[ ! -e d ]
	[ "$(mosaik-stream info s -w "$(scaled 60)" -o keep)" = '6000s 5000B' ]
}

@test "a serve line with an ambiguous retention creates no stream, but opens an existing one" {
	printf '%s\n' 'data d' 'serve stream s --keep 100m --expect 1 --lan' >conf
	run -0 mosaik-bootstrap --config conf --check
	[[ $output == *'line 2'*'--keep is ambiguous'* ]]
	has_fault() { mosaik-status | grep "stream 's' is not created"; }
	ready mosaik-bootstrap --config conf >token 2>daemon.err
	eventually has_fault
	sed -i s/100m/6000s/ conf
	kill "$pid"
	status_of "$pid"
	ready mosaik-bootstrap --config conf >token 2>daemon.err
	mosaik-produce --replicated -w "$(scaled 60)" -m kept s
	kill "$pid"
	status_of "$pid"
	sed -i s/6000s/100m/ conf
	ready mosaik-bootstrap --config conf >token 2>daemon.err
	mosaik-produce --replicated -w "$(scaled 60)" -m new s
	[ "$(mosaik-consume --from begin --to end s | xargs)" = 'kept new' ]
	eventually mosaik-status
}
