#!/usr/bin/env bats
# Recipes for logs, jobs and requests, with stops and restarts. The commands for logs are taken from mosaik-logfiles(7).
load helper
load ../roots

without_pool='s/ --replicated//; s/--to end logs/--to end all-logs/'

# Jobs and requests through a stream that is not replicated.
other_recipes='mosaik produce --data jobs.d --enqueue jobs <jobs.txt
mosaik produce --data jobs.d --linger inf --undelivered failed jobs </dev/null
mosaik consume --as workers -P 4 --job-timeout 10m --drain 1m jobs -- xargs ./work
ls *.png | mosaik produce --replies resize >done
mosaik consume --reply -P 4 resize -- xargs ./resize'

# recipe WORDS: prints the one command of the recipes that contains WORDS, after the sed script in $variant.
recipe() {
	local line man=$BATS_TEST_DIRNAME/../../man
	line=$({
		sed -n '/^## Collect logs/,/^## /p' "$man/mosaik-logfiles.7.md" | sed -n 's/ &$//; s/^[a-z]*\$ //p'
		echo "$other_recipes"
	} | grep -F -- "$1" | sed "${variant:-}")
	[ -n "$line" ] && [ "$(wc -l <<<"$line")" = 1 ] && echo "$line"
}

# start WORDS: runs that command in the background.
start() {
	local line
	line=$(recipe "$1")
	background bash -c "exec $line" 2>>recipe.err
}

# finish WORDS: the same, and waits for status 0.
finish() {
	start "$1"
	status_of "$pid"
	[ "$exit_status" = 0 ]
}

stop() { # SIGNAL PID
	kill "-$1" "$2"
	status_of "$2"
}

# rotate FIRST LAST: rotates the log file, and writes these lines to the new one.
rotate() {
	mkdir -p log
	[ ! -e log/app.log ] || mv log/app.log "log/app.log-$((20260000 + $1))"
	seq "$1" "$2" >log/app.log
}

has_lines() { [ "$(sort -u "$1" | wc -l)" -ge "$2" ]; }
is_drained() { [ "$(mosaik-catalog backlog "$1" -o records)" = 0 ]; }

# The job "bad" always fails. Jobs above 20 block while the file `hold` exists.
write_worker() {
	cat >work <<'END'
#!/bin/sh
echo "$1 ${MOSAIK_AGAIN:-0}" >>started
[ "$1" != bad ] || exit 1
[ "$1" -le 20 ] || [ ! -e hold ] || exec tail -f /dev/null
echo "$1" >>finished
END
	chmod +x work
	touch started finished hold
}

start_log_stream() {
	ready mosaik-bootstrap --pool -q >/dev/null
	finish 'stream create'
}

@test "the archive service of mosaik-operations(7) keeps its lines through a full disk" {
	local page=$BATS_TEST_DIRNAME/../../man/mosaik-operations.7.md service
	ARGS=$(sed -n "s/^echo 'ARGS=\(.*\)' .*archive.env$/\1/p" "$page")
	export ARGS
	service=$(sed -n '/ExecStart=.*all.log/{s/\$\$/$/; s/.*"\(.*\)".*/\1/p}' "$page")
	start_log_stream
	rotate 1 3
	start --file
	ln -s /dev/full all.log
	for _ in {1..7}; do run -74 sh -c "$service"; done # more than a record's attempts
	rm all.log
	background sh -c "$service"
	eventually cmp all.log log/app.log
}

@test "the producer service of mosaik-operations(7) ships files and enqueued lines, also after a restart" {
	local commands producer enqueue
	commands=$(cd "$BATS_TEST_DIRNAME/../.." && sh_block man/mosaik-operations.7.md 'mosaik@logs')
	commands=$(sed 's|/etc/mosaik/||; s|/var/log/app|log|; s|runuser.* -- ||; s|/var/lib/mosaik-app/logs/||' <<<"$commands")
	enqueue=$(tail -n 1 <<<"$commands")
	ready mosaik-bootstrap --pool -q >/dev/null
	bash -ec "$(sed '/^mkdir/,$d' <<<"$commands")"
	producer="set -f; exec mosaik $(sed 's/^ARGS=//' logs.env)"
	rotate 1 1
	start '--as archive'
	background sh -c "$producer"
	bash -ec "$enqueue"
	eventually has_lines all.log 2
	stop TERM "$pid"
	bash -ec "${enqueue/hello/again}"
	background sh -c "$producer"
	eventually has_lines all.log 3
	[ "$(sort all.log | xargs)" = '1 again hello' ]
}

@test "log recipe: the stream has every line once although the producer is killed" {
	start_log_stream
	rotate 1 1000
	start --file
	local producer=$pid
	start '--as archive'
	eventually has_lines all.log 1000
	stop KILL "$producer"
	rotate 1001 2000
	echo 'ERROR last' >>log/app.log
	start --file
	eventually has_lines all.log 2001
	cmp all.log <(seq 2000 && echo 'ERROR last')
	finish '--from -1h' >errors
	[ "$(cat errors)" = 'ERROR last' ]
}

@test "log recipe without a pool: every line is archived once across graceful restarts" {
	local variant=$without_pool
	rotate 1 1000
	start --file
	local producer=$pid
	start '--as archive'
	local archive=$pid
	eventually has_lines all.log 1000
	stop TERM "$archive"
	rotate 1001 2000
	stop TERM "$producer"
	rotate 2001 3000
	start --file
	start '--as archive'
	rotate 3001 4000
	eventually has_lines all.log 4000
	eventually is_drained logs
	cmp all.log <(seq 4000)
}

@test "log recipe without a pool: no line is lost when either side is killed" {
	local variant=$without_pool producer archive round
	start --file
	producer=$pid
	start '--as archive'
	archive=$pid
	for round in 0 1 2; do
		rotate "$((round * 20000 + 1))" "$((round * 20000 + 20000))"
		eventually has_lines all.log "$((round * 20000 + 1))"
		stop KILL "$producer"
		[ "$round" != 1 ] || stop KILL "$archive"
		start --file
		producer=$pid
		[ "$round" != 1 ] || start '--as archive'
	done
	eventually grep -qx 60000 all.log
	eventually is_drained logs
	# A killed consumer can leave half a line in front of the first line of its successor.
	comm -13 <(sort -u all.log) <(seq 60000 | sort) >unmatched
	[ "$(wc -l <unmatched)" -le 1 ]
	[ ! -s unmatched ] || grep -qx "[0-9]\{1,5\}$(cat unmatched)" all.log
}

@test "log recipe without a pool: the collector retains the lines after their producer has gone" {
	local variant=$without_pool
	start '--collect logs'
	local collector=$pid
	start --file
	local producer=$pid
	mkdir log
	printf '%s\n' 'INFO one' 'ERROR two' >log/app.log
	collected() { [ "$(mosaik-consume --from begin --to end -W "$(scaled 5)" all-logs | wc -l)" = 2 ]; }
	eventually collected
	stop TERM "$producer"
	stop TERM "$collector"
	start '--collect logs'
	finish '--from -1h' >errors
	[ "$(cat errors)" = 'ERROR two' ]
}

@test "queue recipe: every job is done once although the worker and the producer are stopped" {
	write_worker
	seq 40 >jobs.txt
	finish '--enqueue jobs'
	start '--linger inf'
	local producer=$pid
	start '--as workers'
	local worker=$pid
	eventually has_lines started 24
	kill "$worker"
	eventually grep -q 'a second signal stops them' recipe.err
	stop TERM "$worker"
	stop TERM "$producer"
	[ "$exit_status" = 143 ]
	grep -F '20 records are unprocessed' recipe.err
	rm hold
	start '--as workers'
	finish '--linger inf'
	cmp <(sort -n finished) <(seq 40)
	[ "$(grep -cx '2[1-4] 1' started)" = 4 ]
	[ ! -s failed ]
	finish '--linger inf'
	[ "$(wc -l <finished)" = 40 ]
}

@test "queue recipe: jobs survive kill -9, and a job that fails five times is dead-lettered" {
	write_worker
	{ seq 40 && echo bad; } >jobs.txt
	finish '--enqueue jobs'
	start '--linger inf'
	local producer=$pid
	start '--as workers'
	local worker=$pid
	eventually has_lines started 24
	stop KILL "$producer"
	stop KILL "$worker"
	rm hold
	start '--as workers'
	start '--linger inf'
	status_of "$pid" 90
	[ "$exit_status" = 0 ]
	cmp <(sort -nu finished) <(seq 40)
	[ "$(cat failed)" = bad ]
	[ "$(grep -c '^bad' started)" = 5 ]
}

@test "request recipe: the replies are in the order of the requests" {
	touch {1..9}.png
	printf '#!/bin/sh\necho "resized $1"\n' >resize
	chmod +x resize
	start '--reply -P 4'
	finish '--replies resize'
	cmp ./done <(printf 'resized %s.png\n' {1..9})
}
