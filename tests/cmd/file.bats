#!/usr/bin/env bats
# mosaik-produce --file. logrotate.bats rotates the files under load.
# tests/run: sanitized
load helper

start() { # OPTION...
	ready mosaik-produce --data data "$@" logs 2>>producer.err
	producer=$pid
}

stop() { # SIGNAL
	kill "-$1" "$producer"
	status_of "$producer"
}

archive() { ready mosaik-consume --as archive logs >>out 2>consumer.err; }
has() { printf '%s\n' "$@" | cmp - out; }

@test "lines stay byte for byte, and a restart continues inside an unfinished line" {
	printf '\xef\xbb\xbfone\r\n\n\0\xff two\nthr' >app.log
	archive
	start --file app.log
	eventually grep -qa two out
	stop TERM
	[ "$exit_status" = 143 ]
	echo ee >>app.log
	start --file "$PWD//./app.log"
	eventually cmp app.log out
}

@test "files and directories that appear later are followed, but not the producer's own" {
	archive
	start --file 'hosts/*/log/*.log' --file 'data/*' --file 'data/*/*'
	grep -F "no regular file matches '$(pwd -P)/hosts/*/log/*.log'" producer.err
	mkdir -p hosts/a/log
	echo one >hosts/a/log/app.log
	eventually has one
	mosaik-produce --data data --enqueue -m two logs
	eventually has one two
	echo three >target
	ln -s "$PWD/target" hosts/a/log/link.log
	eventually has one two three
	echo four >>target
	eventually has one two three four
}

@test "an archive with a date and a time continues its log, although the pattern matches its name too" {
	echo one >app.log
	archive
	start --file 'app.log*'
	eventually has one
	stop TERM
	echo two >>app.log
	mv app.log app.log-20260131-1769817600
	echo three >app.log
	gzip app.log-*
	start --file 'app.log*'
	eventually has one two three
}

@test "log directories that are renamed twice during a stop are read" {
	mkdir a b
	echo a0 >a/app.log
	echo b0 >b/app.log
	archive
	start --file a/app.log --file b/app.log
	has_lines() { [ "$(sort -u out | xargs)" = "$*" ]; }
	eventually has_lines a0 b0
	stop TERM
	for name in a.1 b.1 a.2 b.2; do
		mv "${name%.*}" "$name"
		mkdir "${name%.*}"
		echo "${name/./}" >"${name%.*}/app.log"
	done
	start --file a/app.log --file b/app.log
	eventually has_lines a0 a1 a2 b0 b1 b2
	run -1 grep 'not read' producer.err
}

@test "an unreadable file is named and tried again" {
	local unprivileged=()
	[ "$(id -u)" != 0 ] || unprivileged=(setpriv '--bounding-set=-dac_override,-dac_read_search')
	echo one >app.log
	chmod 0 app.log
	"${unprivileged[@]}" test ! -r app.log -a -x "$MOSAIK_BIN/mosaik-produce" || skip "cannot make only the log unreadable"
	archive
	ready "${unprivileged[@]}" mosaik-produce --data data --file app.log logs 2>producer.err
	grep "cannot read '.*/app.log': Permission denied" producer.err
	chmod 600 app.log
	eventually has one
}

@test "the position survives the deletion of all segments and a crash" {
	seq 3 >app.log
	start --keep 1s --file app.log
	eventually test ! -e data/*/00000000000000000000
	stop KILL
	echo 4 >>app.log
	start --keep all --file app.log
	run -0 --separate-stderr mosaik-consume --from begin -c 1 logs
	[ "$output" = 4 ]
}

@test "a deleted log that is still written gets a warning, and a gap at a stop" {
	exec 8>>app.log
	echo one >&8
	archive 8>&-
	start --file app.log 8>&-
	eventually has one
	rm app.log
	echo two >&8
	eventually has one two
	eventually grep 'deleted but still open for writing' producer.err
	stop TERM
	grep 'after byte 8 were not read' producer.err
	start --file app.log 8>&-
	eventually sh -c 'mosaik-status | grep "has 1 gap"'
}

@test "a damaged archive gives its readable lines, and a warning with its name" {
	echo one >app.log
	archive
	start --file app.log
	eventually has one
	stop TERM
	echo two >>app.log
	mv app.log app.log.1
	echo three >app.log
	gzip app.log.1
	truncate -s -1 app.log.1.gz
	start --file app.log
	grep "app.log.1.gz' is damaged: any lines after byte 8 " producer.err
	eventually has one two three
}

@test "an archive without a readable line is reported once, even if it is empty" {
	echo one >app.log
	archive
	start --file app.log
	eventually has one
	stop TERM
	mv app.log app.log.3
	gzip app.log.3
	: >app.log.2.gz
	eventually sh -c 'touch app.log.2.gz && [ app.log.2.gz -nt app.log.3.gz ]'
	head -c 512 /dev/zero >app.log.1.gz
	eventually sh -c 'touch app.log.1.gz && [ app.log.1.gz -nt app.log.2.gz ]'
	for line in two three four; do
		echo $line >>app.log
		start --file app.log
		eventually grep -qx $line out
		stop TERM
	done
	cat producer.err
	for n in 1 2; do [ "$(grep -c "app.log.$n.gz' is damaged" producer.err)" = 1 ]; done
}

@test "an archive that is still being written is not taken for a damaged one" {
	echo one >app.log
	archive
	start --file app.log
	eventually has one
	stop TERM
	echo two >>app.log
	gzip <app.log >whole
	exec 8>app.log.1.gz
	head -c -1 whole >&8
	start --file app.log
	eventually has one two
	: >app.log
	eventually grep 'was truncated' producer.err
	run -1 grep damaged producer.err
}

@test "while an archive is unpacked, the spool is served, and a stop loses nothing" {
	echo one >app.log
	start --file app.log
	[ "$(mosaik-consume --peek -c 1 logs)" = one ]
	stop TERM
	echo two >>app.log
	mv app.log app.log.1
	gzip app.log.1
	size=$(stat -c %s app.log.1.gz)
	truncate -s 1T app.log.1.gz # padding that takes minutes to read
	echo three >app.log
	background mosaik-produce --data data --file app.log logs 2>>producer.err
	producer=$pid
	archive
	eventually has one
	stop TERM
	[ "$exit_status" = 143 ]
	truncate -s "$size" app.log.1.gz
	start --file app.log
	eventually has one two three
	run -1 grep app.log producer.err
}

@test "a line is stored only after its log is synced, and a failed sync is a warning" {
	load sync_gate
	: >app.log
	with_sync_gate app.log start --file app.log
	archive
	hold_syncs
	echo 'line 1' >>app.log
	eventually is_sync_held
	request_stats "$producer"
	eventually grep -q stats producer.err
	[ ! -s out ]
	run -1 grep 'line 1' data/*/positions
	release_syncs
	eventually has 'line 1'
	touch syncs.fail
	echo two >>app.log
	eventually has 'line 1' two
	eventually grep 'cannot sync a followed file: Input/output error' producer.err
}

@test "files that were gzipped during a stop are read once, through a crash" {
	echo old | gzip >app.log.3.gz
	seq -f %0100.0f 50000 >all
	head -n 10 all >app.log
	start --keep all --file app.log
	mosaik-consume --from begin -c 10 logs
	stop TERM
	sed -n 11,49000p all >>app.log
	mv app.log app.log.2
	gzip -1 app.log.2
	{ sed -n 49001,49500p all | gzip && sed -n 49501,49999p all | gzip; } >app.log.1.gz
	tail -n 1 all >app.log
	start --keep all --file app.log --rate 100/s
	mosaik-consume --from begin -c 20 logs
	stop KILL
	start --keep all --file app.log
	mosaik-consume --from begin -c 50000 -W "$(scaled 60)" logs | cmp - all
	run ! grep 'not read' producer.err
}

@test "a file that was moved to a distant directory during a stop is found" {
	mkdir -p log far/away
	echo 1 >log/app.log
	archive
	start --file log/app.log
	eventually has 1
	stop TERM
	echo 2 >>log/app.log
	mv log/app.log far/away/saved
	echo 3 >log/app.log
	start --file log/app.log
	eventually has 1 2 3
}

@test "records have their file's name and their stack trace, without old or excluded lines" {
	echo old | tee app.log >debug.log
	ready mosaik-consume -0 --as archive logs >out
	mkdir old
	start --file '*.log' --file '*/*.log' --exclude old/ --exclude 'debug*' --exclude ./trace.log \
		--from-end --with-filename --join '^\s|^Caused by$'
	echo excluded | tee trace.log old/a.log >>debug.log
	cat >>app.log <<<$'error\n\tat main\nCaused by\r\nnext'
	printf '%s/app.log\t%s\0' "$(pwd -P)" $'error\n\tat main\nCaused by\r' "$(pwd -P)" next >expected
	eventually cmp expected out
}

@test "a hole is skipped, and UTF-16 is named" {
	echo 1 >app.log
	truncate -s 100M app.log
	archive
	start --file '*.log'
	eventually has 1
	echo 2 >>app.log
	eventually has 1 2
	printf '\xff\xfea\0\r\0\n\0' >windows.log
	eventually grep "windows.log' is UTF-16" producer.err
}

@test "the target of a link may be rotated while the producer is stopped" {
	mkdir pod
	echo 1 >pod/0.log
	ln -s pod/0.log app.log
	archive
	start --file app.log
	eventually has 1
	stop TERM
	echo 2 >>pod/0.log
	mv pod/0.log pod/0.log.2
	echo 3 >pod/0.log.1
	echo 4 >pod/0.log
	start --file app.log
	eventually has 1 2 3 4
}

@test "a link may get several new targets while the producer is stopped" {
	mkdir pod
	echo 1 >pod/1.log
	ln -s pod/1.log app.log
	archive
	start --file app.log
	eventually has 1
	stop TERM
	echo 2 >>pod/1.log
	echo 3 >pod/2.log
	echo 4 >pod/3.log
	ln -sf pod/3.log app.log
	start --file app.log
	eventually has 1 2 3 4
}

@test "generations that were moved to a distant directory during a pause or a stop are read" {
	mkdir -p log far/away
	chmod 1777 far/away
	echo 1 >log/app.log
	archive
	start --file log/app.log
	eventually has 1
	rotate() { mv log/app.log "far/away/app.log-2026010$1" && echo "$1" >log/app.log; }
	kill -STOP "$producer"
	rotate 2
	rotate 3
	kill -CONT "$producer"
	eventually has 1 2 3
	stop TERM
	rotate 4
	rotate 5
	echo private >other
	ln -s ../../other far/away/app.log-20260106
	start --file log/app.log
	eventually has 1 2 3 4 5
}

@test "more files than descriptors are followed and rotated" {
	local n
	has_numbers() { sort -n out | cmp - <(seq "$1"); }
	mkdir log
	for n in {1..100}; do echo "$n" >"log/$n.log"; done
	archive
	ready prlimit --nofile=80 mosaik-produce --data data --file 'log/*.log' logs
	eventually has_numbers 100
	mv log/1.log log/1.log.1
	for n in {1..100}; do echo $((100 + n)) >>"log/$n.log"; done
	echo 201 >>log/1.log.1
	eventually has_numbers 201
}

# rotate_all STYLE: each of 200 logs gets a line, is rotated, and gets another line.
rotate_all() {
	python3 - "$1" <<-'END'
		import glob, gzip, os, shutil, sys
		def append(path):
		    line = f"{path} {os.urandom(8).hex()}\n"
		    for name in path, "all":
		        with open(name, "a") as file:
		            file.write(line)
		for log in sorted(map(os.path.realpath, glob.glob("log/*.log"))):
		    old = os.path.dirname(log) + ("/old/" if sys.argv[1] == "olddir" else "/") + os.path.basename(log) + ".1"
		    append(log)
		    if sys.argv[1] == "copy":
		        shutil.copyfile(log, old)
		        os.truncate(log, 0)
		    else:
		        os.rename(log, old)
		    append(log)
		    if sys.argv[1] == "gzip":
		        with open(old, "rb") as plain, gzip.open(old + ".gz", "wb") as packed:
		            shutil.copyfileobj(plain, packed)
		        shutil.copystat(old, old + ".gz")
		        os.unlink(old)
	END
}

@test "many logs with few descriptors are rotated at once, in every style, and each line arrives once" {
	local style n
	has_all() { sort out | cmp - <(sort all); }
	archive
	for style in rename copy olddir gzip link; do
		rm -rf log && mkdir -p log/old real
		for n in {1..200}; do echo "$style $n" >"log/f${n}x.log"; done
		[ $style != link ] || { mv log/*.log real && ln -s "$PWD"/real/*.log log; }
		cat log/*.log >>all
		ready prlimit --nofile=100 mosaik-produce --data "data-$style" --file 'log/*.log' logs 2>>producer.err
		producer=$pid
		eventually has_all
		kill -STOP "$producer"
		rotate_all $style
		kill -CONT "$producer"
		eventually has_all
		stop TERM
	done
	has_all
	run ! grep 'Too many open files' producer.err
}

@test "files are polled if no inotify instance or watch is left" {
	local limit
	unshare -r sh -c 'echo 0 >/proc/sys/user/max_inotify_watches' 2>/dev/null || skip "needs a user namespace"
	archive
	for limit in instances watches; do
		echo 1 >"$limit"
		ready_before unshare -r sh -c "echo 0 >/proc/sys/user/max_inotify_$limit
			exec mosaik-produce --data data --file $limit logs"
		producer=$pid
		eventually has 1
		echo 2 >>"$limit"
		eventually has 1 2
		mv "$limit" "$limit.1"
		echo 3 >"$limit"
		eventually has 1 2 3
		stop TERM
		: >out
	done
}

@test "rotated files are read if the positions were lost" {
	touch app.log
	start --file app.log
	stop TERM
	echo 1 >app.log.1
	echo 2 >app.log
	truncate -s 0 data/*/positions
	archive
	start --file app.log
	eventually has 1 2
	grep 'is empty or damaged' producer.err
	stop TERM
	rm data/*/positions
	start --file app.log
	grep 'no file positions' producer.err
}

@test "a long line names its file, and --on-long continues there" {
	printf '%s\n' one 'much too long' two >app.log
	run -65 mosaik-produce --data data --file app.log --max-record 4 --linger 0 logs
	[[ $output == *"app.log', byte 4: a line is over the maximum of 4 bytes; use --on-long skip or cut, or raise --max-record"* ]]
	archive
	start --file app.log --max-record 4 --on-long cut --rate 100/s
	eventually has one much two
	stop TERM
	grep '1 were truncated' producer.err
}

@test "status shows the lag and age of a follower, and the file of a long line" {
	has_row() { mosaik-status -j | jq -e "[.. | objects | select(.kind == \"file\" and $1)] != []"; }
	ready mosaik-bootstrap --data hub >/dev/null 2>hub.err
	seq 100 >app.log
	touch -d '2 hours ago' app.log
	start --file app.log --rate 1/h
	eventually has_row '.lag == 99 and .oldest_s >= 7200'
	stop TERM
	start --file app.log --max-record 4 --linger 0
	eventually has_row '.lag == 0 and .oldest_s == 0'
	echo 'much too long' >>app.log
	status_of "$producer"
	eventually eval 'mosaik-status | grep "^stalled: the follower .* line.*/app.log"'
}

@test "a stop on a full disk loses no line" {
	unshare -rm mount -t tmpfs none . 2>/dev/null || skip "needs a mount namespace"
	seq -f '%0100g' 10000 >app.log
	mkdir small
	background unshare -rm bash -c 'mount -t tmpfs -o size=400k none small
		mosaik-produce --data small --file app.log -W 10m logs & echo $! >pid; wait; cp -r small data' 2>producer.err
	eventually grep -q full producer.err
	eventually test -s pid
	kill "$(<pid)"
	status_of "$pid"
	run ! grep lost producer.err
	archive
	start --file app.log
	eventually cmp app.log out
}

@test "a gap that is found on a full disk is stored" {
	unshare -rm mount -t tmpfs none . 2>/dev/null || skip "needs a mount namespace"
	echo 1 >app.log
	mkdir small
	background unshare -rm bash -c 'mount -t tmpfs -o size=4m none small
		mosaik-produce --data small --file app.log -W 10m logs & echo $! >pid
		mosaik-consume -c 1 logs; cat /dev/zero >small/filler; : >app.log; wait; cp -r small data' 2>producer.err
	eventually grep -q truncated producer.err
	kill "$(<pid)"
	status_of "$pid"
	[ "$(od -N 8 -An -tu8 --endian=big data/*/gaps | xargs)" = 1 ]
}

@test "100 idle files cause no system call between routine scans" {
	local n
	needs_strace
	mkdir idle
	for n in {1..100}; do echo "$n" >"idle/$n.log"; done
	ready strace -D -y -o trace -e trace=%file,%desc,%statfs mosaik-produce --data data --file 'idle/*.log' --stats=100ms logs 2>stats
	has_reports() { [ "$(grep -c "records=$1 " stats)" -ge "$2" ]; }
	eventually has_reports 100 10
	# The reports in the trace serve as a clock.
	eventually awk '/\/idle/ { quiet = 0 } /write.*stats/ && ++quiet == 25 { found = 1 } END { exit !found }' trace
	touches_only_the_written_file() {
		echo more >>idle/57.log
		awk '/\/idle\/57/ { own = quiet > 0; next } /\/idle/ { own = quiet = 0 } /write.*stats/ && ++quiet >= 10 && own { found = 1 }
			END { exit !found }' trace
	}
	eventually touches_only_the_written_file
}

@test "positions of format 1 are opened" {
	tar -xf "$BATS_TEST_DIRNAME/../stores/positions-1.tar.gz"
	unshare -rm mount --bind logs /var/log 2>/dev/null || skip "needs a mount namespace"
	use_sample_network stored
	run -0 --separate-stderr unshare -rm bash -c 'mount --bind logs /var/log
		mosaik-produce --data data --file /var/log/app.log logs >&2 &
		mosaik-consume --from begin -c 1004 -W 2m logs; kill $!; wait' 3>&-
	[ "$output" = "$(seq 1004)" ]
}

@test "options that cannot work with --file are refused" {
	local options
	run -64 mosaik-produce --file app.log logs
	[[ $output == *'without --data'* ]]
	for options in '-m x' --tee --enqueue '--collect other' -j -0 '-F raw' '--file .' '--file /dev/null' b.log; do
		# shellcheck disable=SC2086  # several words
		run -64 mosaik-produce --data data --file app.log $options logs
		[[ $output == *--file* ]]
	done
	for options in '--join (' '--join ^\d' '--with-filename --max-record 1K'; do
		# shellcheck disable=SC2086  # several words
		run -64 mosaik-produce --data data --file app.log $options logs
		[[ $output == *"${options%% *}"* ]]
	done
	run -64 mosaik-produce --data data --from-end logs
	[[ $output == *'without --file'* ]]
	[ ! -e data ]
}
