#!/usr/bin/env bats
# mosaik-pqueue work, push --delay, len --failed and retry; del --prefix and ttl.
load ../helper
load ../collections

prints() { [ "$("${@:2}")" = "$1" ]; }

# A job that runs until the file KEY.go exists, and exits with the status in it.
gated_job() {
	cat >job <<-'END'
		#!/bin/sh
		echo "$MOSAIK_TRY" >"$MOSAIK_KEY.began"
		exit "$(cat "$MOSAIK_KEY.go")"
	END
	chmod +x job
	mkfifo "${@/%/.go}"
}

@test "work runs every job once, N at a time, with growing tokens and values of any size" {
	replicas pqueue q a
	seq 40 | sed 's/.*/1\t&\tv/' | mosaik-pqueue load q
	head -c 200000 /dev/zero | mosaik-pqueue push q 1 large -
	mosaik-pqueue work q -P 4 -c 41 -W "$(scaled 30)" -- sh -c 'echo "$MOSAIK_KEY $MOSAIK_TOKEN $(wc -c)"' >out
	[ "$(cut -d' ' -f1 out | sort -u | wc -l) $(cut -d' ' -f2 out | sort -u | wc -l) $(wc -l <out)" = '41 41 41' ]
	grep -q '^large [0-9]* 200000$' out
	prints '' mosaik-pqueue dump q
}

@test "the first SIGTERM lets running jobs finish, and the second returns them without counting the attempt" {
	replicas pqueue q a
	gated_job one two three
	printf '1,one,x\n2,two,x\n3,three,x\n' | mosaik-pqueue load q
	background mosaik-pqueue work q -P 2 --retry 0 -- ./job
	eventually test -s one.began -a -s two.began
	kill -TERM "$pid"
	echo 0 >one.go
	mosaik-pqueue wait q one --absent -W "$(scaled 10)"
	kill -TERM "$pid"
	status_of "$pid"
	[ "$exit_status" = 143 ]
	[ ! -e three.began ]
	prints $'two\nthree' mosaik-pqueue ls q -o key
	rm two.began
	background mosaik-pqueue work q -- ./job
	eventually holds two.began 1
	kill -TERM "$pid"
	echo 0 >two.go
	status_of "$pid"
	[ "$exit_status" = 0 ]
	prints three mosaik-pqueue ls q -o key
}

@test "work logs a failure and goes on; len --failed counts it, and retry requeues only failed jobs" {
	replicas pqueue q a
	printf '1,a,exit 3\n2,b,exit 4\n3,c,exit 5\n4,d,true\n' | mosaik-pqueue load q
	mosaik-pqueue work q --retry 0 -c 4 -- sh 2>err
	grep -qF "job 'b', attempt 1: exit status 4" err
	prints 3 mosaik-pqueue len q --failed
	prints '{"count":0}' mosaik-pqueue len q --taken -j
	mosaik-pqueue push q 9 later x --delay 1h
	run -1 mosaik-pqueue retry q b later missing
	prints $'2\tb\texit 4' mosaik-pqueue ls q
	mosaik-pqueue retry q --all
	mosaik-pqueue retry q --all
	prints $'a\nb\nc' mosaik-pqueue ls q -o key
	prints 1 mosaik-pqueue take q -- printenv MOSAIK_TRY
	run -64 mosaik-pqueue retry q
	run -64 mosaik-pqueue retry q a --all
}

@test "work continues while its stderr is blocked" {
	replicas pqueue q a
	printf '1,a,exit 3\n2,b,touch ran\n' | mosaik-pqueue load q
	mkfifo stalled
	exec {reader}<>stalled
	run ! dd if=/dev/zero of=stalled bs=4096 count=1024 oflag=nonblock
	background mosaik-pqueue work q --retry 0 -- sh 2>stalled
	eventually test -e ran
	eventually prints 1 mosaik-pqueue len q --failed
	exec {reader}<&-
}

@test "work stops if CMD is missing or -W expires, and loses no job" {
	replicas pqueue q a
	run -124 mosaik-pqueue work q -W "$(scaled 2)" -- true
	mosaik-pqueue push q 1 a x
	run -127 mosaik-pqueue work q --retry 0 -- ./missing
	prints 1 mosaik-pqueue len q
	run -64 mosaik-pqueue work q
	run -64 mosaik-pqueue work q -P 257 -- true
}

@test "a worker, its running job and a delay survive a crash of every replica" {
	replicas pqueue q a -- --data %NAME.data
	gated_job one
	mosaik-pqueue push q 1 one x
	echo 0 >late.go
	background mosaik-pqueue work q -P 2 -c 2 -- ./job
	local worker=$pid
	eventually test -s one.began
	mosaik-pqueue push q 1 never x --delay 1h
	mosaik-pqueue push q 1 late x --delay 2s
	crash a
	echo 0 >one.go
	replica pqueue q a --expect 1 --data %NAME.data
	status_of "$worker"
	[ "$exit_status $(cat one.began) $(cat late.began)" = '0 1 1' ]
	prints $'1\tnever\tx\t\t0' mosaik-pqueue ls q --taken
	prints 0 mosaik-pqueue len q
	run -64 mosaik-pqueue push q 1 a x --delay forever
}

@test "a worker goes on after the loss of any replica" {
	replicas pqueue q a b c
	eventually replicas_vote a b c
	background mosaik-pqueue work q -c 2 -- printenv MOSAIK_KEY >out
	local worker=$pid
	mosaik-pqueue push q 1 before x
	mosaik-pqueue wait q before --absent -W "$(scaled 10)"
	mosaik-pqueue push q 1 after x --delay 1s
	crash a
	status_of "$worker"
	[ "$exit_status" = 0 ]
	holds out $'before\nafter'
}

@test "del --prefix deletes exactly the selected keys, in several batches" {
	replicas map m a
	{ seq 9000 | sed 's/.*/tmp.&\tx/' && printf 'tmp\tx\ntmq\tx\n'; } | mosaik-map load m
	run -64 mosaik-map del m --prefix ''
	run -64 mosaik-map del m tmp --prefix tmp.
	mosaik-map del m --prefix tmp.
	mosaik-map del m --prefix tmp.
	prints $'tmp\ntmq' mosaik-map keys m
	replicas set s b
	mosaik-set add s a1 a2 b1
	mosaik-set rm s --prefix a
	prints b1 mosaik-set ls s
}

@test "del --prefix reports a failure in its first batch as unfinished" {
	load ../delivery
	small_disk 30m
	replicas map m a -- --data d
	seq -f $'p%0800g\tx' 1000 | mosaik-map load m
	fill_disk
	run ! mosaik-map del m --prefix p -W "$(scaled 2)"
	[[ $output == *"at least "*" keys were deleted before the failure"* ]]
}

ttl_is_below() { [ "$(mosaik-map ttl m lease)" -lt "$1" ]; }

@test "ttl counts down between the leader's commits of time" {
	replicas map m a
	mosaik-map put m lease x --ttl 1h
	mosaik-map put m plain x
	eventually ttl_is_below 3600
	run -1 ttl_is_below 3500
	prints none mosaik-map ttl m plain
	prints '{"ttl_ms":null}' mosaik-map ttl m plain -j
	run -1 mosaik-map ttl m missing
	[ "$output" = '' ]
}

@test "a worker stops when the reader of its output exits, and no attempt counts" {
	replicas pqueue q a
	mkfifo output
	background sh -c 'exec mosaik-pqueue work q -- echo first >output'
	mosaik-pqueue push q 1 first x
	prints first head -1 output
	status_of "$pid"
	[ "$exit_status" = 141 ]
	seq 9 | sed 's/.*/1\t&\tv/' | mosaik-pqueue load q
	for command in 'work q -P 3 --retry 0 -- yes >output' 'work q --retry 0 -- sh -c "yes >&2" 2>output' \
		'take q --retry 0 -- yes >output'; do
		background sh -c "exec mosaik-pqueue $command"
		prints y head -1 output
		status_of "$pid"
		[ "$exit_status" = 141 ]
		prints 9 mosaik-pqueue len q
	done
	prints 1 mosaik-pqueue take q -- printenv MOSAIK_TRY
}

@test "work waits for its first replica, unless -w limits that" {
	run -69 mosaik-pqueue work q -w 0 -- true
	background mosaik-pqueue work q -c 1 -- printenv MOSAIK_KEY >out 2>err
	local worker=$pid
	replicas map m b
	run -69 mosaik-pqueue work q -w 0 -- true
	run -69 mosaik-pqueue work q -W 300ms -- true
	eventually grep -q "no replica of pqueue 'q'" err
	replicas pqueue q a
	mosaik-pqueue push q 1 one x
	status_of "$worker"
	[ "$exit_status $(cat out)" = '0 one' ]
}

@test "a job reschedules itself without a warning, and a failed job shows the worker's --name" {
	replicas pqueue q a
	printf '1,again,x\n2,bad,x\n' | mosaik-pqueue load q
	mosaik-pqueue work q -c 1 -F raw -- sh -c 'tr x y | mosaik-pqueue push q 1 again - --delay 1h --replace' 2>err
	holds err ''
	prints $'1\tagain\ty' mosaik-pqueue get q again
	mosaik-pqueue work q -c 1 --retry 0 --name worker7 -- false
	prints $'2\tbad\tx\tworker7\t1' mosaik-pqueue ls q --failed
}

@test "del --prefix refuses numeric keys and a second prefix" {
	replicas map n a -- -T i64:str
	mosaik-map put n 3 x
	run -64 mosaik-map del n --prefix $'\x80'
	[[ $output == *'have type i64'* ]]
	prints 3 mosaik-map keys n
	replicas set s b
	mosaik-set add s a1 b1
	run -64 mosaik-set rm s --prefix a --prefix b
	prints 2 mosaik-set len s
	run -64 mosaik-set ls s --prefix a --prefix b
}

@test "load refuses a backup file, and names restore" {
	replicas set s a
	mosaik-set add s one
	mosaik-backup save file s
	run -65 mosaik-set load s <file
	[[ $output == *"'mosaik backup restore'"* ]]
	prints one mosaik-set ls s
	echo 'mosaik backup 1' | mosaik-set load s --format ls
	mosaik-set has s 'mosaik backup 1'
}

@test "the help of a verb lists only the framings of stores" {
	run -0 mosaik-pqueue retry --help
	[[ $output == *'lines null json'* && $output != *cbor* ]]
}
