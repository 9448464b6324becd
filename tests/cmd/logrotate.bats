#!/usr/bin/env bats
# mosaik-produce --file with the real logrotate, while a writer runs and the producer is stopped and killed.
# ROTATE_SEED and ROTATE_STEPS select another run. A seed repeats the choices, but not their timing.
load helper

start_producer() {
	ready mosaik-produce --data data --keep all --file logs/app.log logs 2>>producer.err
	producer=$pid
}

# Appends as many numbered lines as each line of the input requests, with one write for each. Like a daemon, it keeps the file
# open for a while after a rotation. Prints a line when it begins a request.
# Lines of 8 bytes never span two pages, so no copy ends inside one.
write_lines() {
	exec python3 -c '
import sys
number = 0
for request in sys.stdin:
    with open("logs/app.log", "ab", buffering=0) as log:
        print(flush=True)
        for number in range(number + 1, number + 1 + int(request)):
            log.write(b"%07d\n" % number)'
}

has_every_line() {
	mosaik-consume --from begin --to end -W "$(scaled 30)" logs | sort >journal
	[ -z "$(comm -13 journal expected)" ]
}

restart() { start_producer && eventually has_every_line && kill "$producer" && status_of "$producer"; }

rotate_under_load() { # DIRECTIVE
	local seed=${ROTATE_SEED:-1} step choices=() choice writer signals=(TERM KILL) producer
	echo "ROTATE_SEED=$seed"
	RANDOM=$seed
	for ((step = 0; step < ${ROTATE_STEPS:-40}; step++)); do choices+=("$RANDOM"); done
	mkdir -m 700 logs logs/old
	printf '"%s" {\n rotate %d\n missingok\n %s\n}\n' "$PWD/logs/app.log" "$step" "$1" >rotate.conf
	chmod 600 rotate.conf
	start_producer
	mkfifo requests begun
	exec 8<>requests 7<>begun
	background write_lines <requests >begun
	writer=$pid written=0
	for choice in "${choices[@]}"; do
		echo $((choice % 400 * 10 + 1)) >&8
		read -r -t "$(scaled 60)" <&7
		written=$((written + choice % 400 * 10 + 1))
		if ((choice / 400 % 5 < 3)); then
			PATH=$PATH:/usr/sbin logrotate -f -s rotate.state rotate.conf
		elif [ -z "$producer" ]; then
			start_producer
		else
			kill "-${signals[choice / 2000 % 2]}" "$producer"
			status_of "$producer"
			producer=
		fi
	done
	exec 8>&-
	status_of "$writer"
	[ -n "$producer" ] || start_producer
	find logs -type f -exec zcat -f {} + | sort >expected
	eventually has_every_line
	[ -n "$(find logs -name 'app.log.5*')" ]
}

@test "with rotation by rename, every line is in the journal exactly once" {
	rotate_under_load nocreate
	seq -f %07.0f "$written" | cmp - journal
}

@test "with compression, every line is in the journal exactly once" {
	rotate_under_load $'nocreate\n compress\n delaycompress'
	seq -f %07.0f "$written" | cmp - journal
}

@test "with olddir, every line is in the journal exactly once" {
	rotate_under_load $'nocreate\n olddir old'
	seq -f %07.0f "$written" | cmp - journal
}

@test "with copy and truncate, every line of the files is in the journal exactly once" {
	rotate_under_load copytruncate
	[ -z "$(uniq -d journal)" ]
	[ -z "$(comm -23 journal <(seq -f %07.0f "$written"))" ]
}

@test "a rotation to an unknown name is reported once, also if the log was empty at the stop" {
	for pack in true gzip; do
		rm -rf logs data producer.err && mkdir logs
		touch -d '1 hour ago' logs/app.log
		: >expected
		restart
		echo unread | tee logs/app.log.errors >logs/app.log-web1-17
		$pack logs/app.log-web1-17
		echo later | tee expected >>logs/app.log
		restart
		restart
		[ "$(grep -c 'may be a rotated file' producer.err)" = 1 ]
		grep -q 'app.log-web1-17.*may be a rotated file' producer.err
	done
}

@test "a truncated log that repeats the text of its archive is reported" {
	mkdir logs
	echo banner | tee expected >logs/app.log
	restart
	cp -p logs/app.log logs/app.log.1 && gzip logs/app.log.1
	printf 'banner\nlater\n' | tee expected >logs/app.log
	restart
	restart
	[ "$(grep -c 'app.log.*left no readable copy' producer.err)" = 1 ]
}
