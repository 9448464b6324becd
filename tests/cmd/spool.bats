#!/usr/bin/env bats
# The data directory of a stream: full disks, failed syncs, damage and retention.
# tests/run: long
load helper
load delivery

# ---- full disks ----

@test "a fast input that fills the disk makes the producer warn and wait" {
	small_disk 2m
	wide 1 6000 >input
	for _ in $(seq 12); do
		background mosaik-produce --data d s <input 2>producer.err
		eventually grep -q full producer.err
		stop "$pid" KILL
		[ "$exit_status" = 137 ]
		rm -r d/*
	done
}

@test "-W on a full disk exits with status 124 and has stored every record that was read" {
	small_disk 2m
	wide 1 6000 >input
	exec 9<input
	run -124 mosaik-produce --data d --stats=1h -W "$(scaled 3)" s <&9
	accepted=$(sed -n 's/.* stats records=\([0-9]*\) .*/\1/p' <<<"$output")
	stored=$(sed -n 's/.*: \([0-9]*\) records are unprocessed.*/\1/p' <<<"$output")
	[[ $output != *lost* ]]
	[ "$stored" -ge "$accepted" ]
	[ $((stored * 1001)) = "$(sed -n 's/^pos:\s*//p' /proc/self/fdinfo/9)" ]
	drain
	[ "$produced $consumed" = '0 0' ]
	cmp out <(wide 1 "${stored:-0}")
}

@test "the backlog of the only group includes the records that a stop stores" {
	small_disk 1m
	echo first | store
	drain --as g
	wide 1 3000 >input
	background mosaik-produce --data d s <input 2>producer.err
	eventually grep -q 'is full' producer.err
	stop "$pid"
	grep "has a backlog of $(sed -n 's/.*: \([0-9]*\) records are unprocessed.*/\1/p' producer.err) records" producer.err
}

@test "a stop on a full disk leaves the rest of the input in the pipe" {
	small_disk 1m
	serve --data d
	background wide 1 3000 >feed
	eventually grep -q full producer.err
	exec 9<feed
	stop "$producer"
	[ "$exit_status" = 143 ]
	run ! grep lost producer.err
	end_input
	cat <&9 >rest
	drain
	cmp <(cat out rest) <(wide 1 3000)
}

@test "filtered records do not block a full disk, and their deletion is counted" {
	small_disk 1m
	wide 1 3000 >input
	background mosaik-produce --data d s <input 2>producer.err
	producer=$pid
	eventually grep -q full producer.err
	ready mosaik-consume --ack --prefix none s
	exits 0 "$producer"
	grep 'records that all consumers filtered out were deleted' producer.err
}

@test "a record that does not fit on the disk is counted as lost at a stop" {
	small_disk 1m
	printf '%02000000d\n' 1 >input
	run -124 mosaik-produce --data d -W "$(scaled 3)" s <input
	[[ $output == *': 1 records were lost'* ]]
}

@test "the warning about a full disk names a retention that is too large" {
	small_disk 1m
	ready mosaik-consume s >out
	wide 1 3000 >input
	background mosaik-produce --data d --keep 1G s <input 2>producer.err
	eventually grep -q 'is full.*lower --keep.*--keep none' producer.err
}

@test "the first start on a full disk delivers what was enqueued before" {
	small_disk 1m
	seq 100 | mosaik-produce --data d --enqueue s
	head -c 64K /dev/zero >disk/room
	fill_disk
	ready mosaik-consume -e s >out
	background mosaik-produce --data d --min-consumers 1 "${patient[@]}" s </dev/null 2>producer.err
	eventually grep -q full producer.err
	rm disk/room
	exits 0 "$pid"
	is out "$(seq 100)"
}

# starts_on_full_disk OPTION...: of the consumer.
starts_on_full_disk() {
	small_disk 1m
	seq 4000 | store
	fill_disk
	drain "$@" -W "$(scaled 5)"
	[ "$produced $consumed" = '0 0' ]
	is out "$(seq 4000)"
}

@test "a producer starts on a full disk and sends its spool to a plain consumer" {
	starts_on_full_disk
}

@test "a producer starts on a full disk and sends its spool to a new group" {
	starts_on_full_disk --as g
}

@test "a full disk refuses a new group that a restart would forget" {
	local producer group=0
	small_disk 1m
	seq 3 | store --keep all
	ready mosaik-produce --data d --keep all --linger inf -W inf s </dev/null 2>producer.err
	producer=$pid
	fill_disk
	is_answered() { [ -s out ] || grep -q 10509 consumer.err; }
	while [ "$group" -lt 200 ]; do
		rm -f out consumer.err
		background mosaik-consume --as "$(printf 'g%0249d' "$group")" --from begin -c 1 s >out 2>consumer.err
		eventually is_answered
		[ -s out ] || break
		exits 0 "$pid"
		group=$((group + 1))
	done
	[ "$group" -gt 30 ]
	eventually grep -q 'too full to store a new consumer group' producer.err
	stop "$pid"
	[ "$(mosaik-consume --as "$(printf 'g%0249d' 0)" -c 1 s)" = 2 ]
	stop "$producer"
	run ! grep -q 'store the offsets' producer.err
	rm disk/filler
	ready mosaik-produce --data d --keep all --linger inf s </dev/null 2>producer.err
	has_all_groups() { [ "$(mosaik-catalog -o group backlog s | grep -c '^g')" = "$group" ]; }
	eventually has_all_groups
}

@test "a spool that has filled its disk drains when a consumer connects, and the input resumes" {
	small_disk 3m
	serve --data d
	for part in 0 1; do
		wide $((part * 1100 + 1)) $((part * 1100 + 1100)) >&8
		eventually counter_is records $((part * 1100 + 1100))
	done
	background wide 2201 5000 >feed
	end_input
	eventually grep -q full producer.err
	mosaik-consume -e --as g -W "$(scaled 15)" s >out
	exits 0 "$producer"
	cmp out <(wide 1 5000)
}

@test "an input larger than the disk flows through a spool" {
	small_disk 2m
	wide 1 5000 >input
	ready mosaik-consume -e s >out
	run -0 mosaik-produce --data d -W "$(scaled 15)" "${patient[@]}" s <input
	exits 0 "$pid"
	cmp out input
}

@test "the input resumes when another file on the full disk is deleted" {
	small_disk 1m
	serve --data d
	fill_disk
	wide 1 20 >&8
	eventually grep -q full producer.err
	rm disk/filler
	end_input
	mosaik-consume -e s >out
	exits 0 "$producer"
	cmp out <(wide 1 20)
}

# ---- failed syncs ----

@test "a record whose sync failed is counted as lost and is never sent" {
	needs_strace
	echo synced | store
	# The first sync of the segment may belong to the start, so the fault is injected into the running producer.
	serve --data d
	background strace -f -p "$producer" -o trace -P "$PWD/$(segments | tail -n 1)" -e trace=fsync,fdatasync \
		-e inject=fsync,fdatasync:error=EIO 2>strace.err
	eventually test -s strace.err
	grep -q attached strace.err || skip "needs permission to attach strace"
	echo unsynced >&8
	exits 74 "$producer"
	grep -q 'Input/output error' producer.err
	grep -q ': 1 record.* lost' producer.err
	drain
	is out synced
}

@test "a restart syncs the last segment before it sends from it" {
	needs_strace
	echo first | store
	segment=$PWD/$(segments | tail -n 1)
	run -137 strace -f -o trace -P "$segment" -e trace=fsync,fdatasync -e inject=fsync,fdatasync:signal=KILL \
		mosaik-produce --data d --linger 0 s <<<second
	ready mosaik-consume s >out
	run -74 strace -f -o trace -P "$segment" -e trace=fsync,fdatasync -e inject=fsync,fdatasync:error=EIO \
		mosaik-produce --data d --min-consumers 1 s </dev/null
	run ! grep second out
}

# ---- damage ----

# five_batches: stores records r0 to r9 in batches of two. Sets $segment, and start[N] to the position of batch N in it.
five_batches() {
	store_nothing
	segment=$(segments)
	for batch in 0 1 2 3 4; do
		start[batch]=$(stat -c %s "$segment")
		printf 'record-%s\n' $((2 * batch)) $((2 * batch + 1)) | store
	done
	[ "$(segments)" = "$segment" ]
}

store_nothing() { mosaik-produce --data d --linger 0 s </dev/null; }

# three_segments: stores 1100 wide records in each of three segments, and lists the files in $files.
three_segments() {
	for part in 0 1 2; do
		wide $((part * 1100 + 1)) $((part * 1100 + 1100)) | store
	done
	mapfile -t files < <(segments)
	[ "${#files[@]}" -ge 3 ]
}

# flip FILE POSITION: inverts one bit.
flip() {
	local byte
	byte=$(od -An -tu1 -j "$2" -N 1 "$1")
	printf '%b' "\\0$(printf %o $((byte ^ 16)))" | dd of="$1" bs=1 seek="$2" conv=notrunc status=none
}

position_of() { grep -abo "$1" "$segment" | cut -d : -f 1; }

# reports_loss COUNT FILE: the drained producer exited with status 65, and named the file and the number of records.
reports_loss() {
	[ "$produced" = 65 ]
	grep -q "${2##*/}" producer.err
	grep -q "error\[.*\]: $1 records were lost" producer.err
}

# next_offset_is OFFSET: a new record gets this offset.
next_offset_is() {
	ready mosaik-consume -e -j s >next 2>consumer.err
	run mosaik-produce --data d --min-consumers 1 "${patient[@]}" s <<<new
	status_of "$pid"
	[ "$(jq 'select(.data == "new") | .seq' next)" = "$1" ]
}

@test "damage anywhere in a batch header loses only that batch" {
	five_batches
	mv d intact
	for field in 0 3 7 15 23 30; do
		cp -a intact d
		flip "$segment" $((start[1] + field))
		drain
		is out "$(printf 'record-%s\n' 0 1 4 5 6 7 8 9)"
		reports_loss 2 "$segment"
		next_offset_is 10
		rm -r d
	done
}

@test "damage in a payload loses only that batch, also for a group" {
	five_batches
	flip "$segment" "$(position_of record-5)"
	drain --as g
	is out "$(printf 'record-%s\n' 0 1 2 3 6 7 8 9)"
	reports_loss 2 "$segment"
}

@test "damage in retained records is reported once, and later runs succeed" {
	five_batches
	flip "$segment" "$(position_of record-5)"
	drain --as g -- --keep all
	reports_loss 2 "$segment"
	drain --as g
	[ "$produced $consumed" = '0 0' ]
}

@test "damage in the last synced batch is not mistaken for a torn tail" {
	five_batches
	flip "$segment" "$(position_of record-9)"
	drain
	is out "$(seq -f record-%g 0 7)"
	reports_loss 2 "$segment"
	next_offset_is 10
}

@test "damage in a segment header is reported, and the batches after it are delivered" {
	five_batches
	flip "$segment" 20
	drain -W "$(scaled 5)"
	is out "$(seq -f record-%g 0 9)"
	[ "$produced" = 65 ]
	grep -q "${segment##*/}" producer.err
	next_offset_is 10
}

@test "a short copy is reported, whether it ends inside a batch or between two" {
	five_batches
	mv d intact
	for size in "${start[3]}" $((start[3] + 9)) $((start[4] - 1)); do
		cp -a intact d
		truncate -s "$size" "$segment"
		drain
		is out "$(seq -f record-%g 0 5)"
		reports_loss 4 "$segment"
		next_offset_is 10
		rm -r d
	done
}

@test "a missing first, middle or last segment is reported, and the other segments are delivered" {
	three_segments
	mv d intact
	for missing in 0 1 $((${#files[@]} - 1)); do
		cp -a intact d
		rm "${files[missing]}"
		first=$((10#${files[missing]##*/}))
		next=${files[missing + 1]:-3300}
		next=$((10#${next##*/}))
		drain
		cmp out <(wide 1 "$first"; wide $((next + 1)) 3300)
		reports_loss $((next - first)) "${files[missing]}"
		next_offset_is 3300
		rm -r d
	done
}

@test "a damaged file of offsets is reported, and every stored record is delivered" {
	five_batches
	flip d/*/places 40
	drain --as g -W "$(scaled 5)"
	is out "$(seq -f record-%g 0 9)"
	[ "$produced" = 65 ]
	grep -q places producer.err
	next_offset_is 10
}

@test "a torn tail after the last recorded sync is cut with a warning" {
	five_batches
	cp -a d before
	echo torn-record | store
	head -c -4 "$segment" >"before/${segment#d/}"
	rm -r d
	mv before d
	drain
	[ "$produced $consumed" = '0 0' ]
	is out "$(seq -f record-%g 0 9)"
	grep -q "${segment##*/}" producer.err
	run ! grep 'error\[' producer.err
	next_offset_is 10
}

# ---- retention ----

# acknowledged_segments OPTION...: 3300 wide records in at least three segments, which a plain consumer has acknowledged.
acknowledged_segments() {
	ready mosaik-consume s >/dev/null
	for part in 0 1 2; do
		wide $((part * 1100 + 1)) $((part * 1100 + 1100)) | mosaik-produce --data d "${patient[@]}" "$@" s
	done
	stop "$pid"
}

is_stored() { segments | xargs grep -qaF "$1"; }
is_deleted() { ! is_stored "$1"; }

@test "a run without --keep applies the stored retention, and --keep none removes it" {
	acknowledged_segments --keep 8M
	serve --data d --max-stall 0.5
	after_housekeeping
	cmp <(mosaik-consume --from begin -c 3300 -W "$(scaled 5)" s) <(wide 1 3300)
	stop "$producer"
	serve --data d --max-stall 0.5 --keep none
	eventually is_deleted "$(wide 1 1)"
}

@test "a new --keep replaces the stored retention" {
	acknowledged_segments --keep 8M
	serve --data d --max-stall 0.5 --keep 1M
	eventually is_deleted "$(wide 1 1)"
	is_stored "$(wide 3300 3300)"
}

@test "a run without --keep deletes no unacknowledged record, although the stored retention has expired it" {
	echo old | store --keep 1s
	eventually time_is_past $(($(now_ms) + 300))
	serve --data d --max-stall 0.5
	echo new >&8    # starts a new segment
	after_housekeeping
	stop "$producer"
	drain
	[ "$produced $consumed" = '0 0' ]
	is out $'old\nnew'
}

@test "--keep TIME expires the records of an idle stream, and their offsets are not reused" {
	ready mosaik-produce --data d --keep 1s --linger inf s <<<$'expiring\nexpiring' 2>producer.err
	producer=$pid
	eventually is_stored expiring
	eventually is_deleted expiring
	stop "$producer"
	next_offset_is 2
}

@test "the input is not read far ahead of a disk that fills up" {
	small_disk 1m
	wide 1 6000 >in
	exec 5<in
	background mosaik-produce --data d s <&5 2>producer.err
	eventually grep -q 'is full' producer.err
	stop "$pid"
	[ "$(wc -l <&5)" -ge 4500 ]
}

@test "a signal while a consumer syncs its full output file does not crash it, and its records return" {
	needs_strace
	small_disk 64k
	serve --data queue
	wide 1 200 >&8
	background strace -f -o /dev/null -e trace=fsync -e inject=fsync:delay_enter=2s \
		sh -c 'echo $$ >consumer; exec mosaik-consume --as crew s' >disk/first 2>consumer.err
	eventually grep -q 'cannot write to stdout' consumer.err
	kill "$(cat consumer)"
	status_of "$pid"
	[[ $exit_status == 74 || $exit_status == 143 ]]
	end_input
	mosaik-consume -e --as crew s >rest
	cmp <(cat disk/first rest) <(wide 1 200)
}

# ---- restarts ----

@test "a new group that has received a record survives a crash" {
	local tracer
	needs_strace
	seq 3 | store --keep all
	drain
	background strace -f -o /dev/null -e trace=fdatasync -e inject=fdatasync:delay_enter=300ms \
		sh -c 'echo $$ >producer; exec mosaik-produce --data d --keep all --linger inf s' </dev/null 2>producer.err
	tracer=$pid
	background mosaik-consume --as g --from begin s >first 2>consumer.err
	eventually test -s first
	kill -KILL "$(cat producer)" "$pid"
	status_of "$pid"
	status_of "$tracer"
	ready mosaik-produce --data d --keep all --linger inf s </dev/null 2>producer.err
	[ "$(mosaik-catalog -o group backlog s | grep -cx g)" = 1 ]
}

# stop_before_slow_reader OPTION...: a plain consumer has a backlog when the producer stops, and is then paused. Sets $slow.
stop_before_slow_reader() {
	wide 1 20000 >input
	mkfifo pipe
	close_gate
	background sh -c 'exec <pipe; flock -s gate true; exec cat >out'
	ready mosaik-consume s >pipe 2>consumer.err
	slow=$pid
	ready mosaik-consume ${fast_prefix:+--ack --prefix "$fast_prefix"} s >fast 2>fast.err
	serve --data d --min-consumers 2 "$@"
	cat input >&8
	eventually has_lines "$(grep -c "^${fast_prefix-}" input)" fast
	stop "$producer"
	end_input
	kill -STOP "$slow"
}

restart_before_slow_reader() {
	stop_before_slow_reader "$@"
	ready mosaik-produce --data d --stats=50ms "${patient[@]}" "$@" s </dev/null 2>producer.err
	after_housekeeping
	kill -CONT "$slow"
	open_gate
	exits 0 "$pid"
	eventually has_lines 20000 out
	cmp out input
}

@test "a restarted spool waits for the slower of two plain consumers" {
	restart_before_slow_reader
}

@test "a restart does not let the retention drop the backlog of a connected consumer" {
	restart_before_slow_reader --keep 1M
}

@test "a spool holds the backlog of a plain consumer through runs without it" {
	stop_before_slow_reader
	run -0 mosaik-produce --data d --linger 0.2 s </dev/null
	run -0 mosaik-produce --data d --linger 0.2 s </dev/null
	serve --data d
	kill -CONT "$slow"
	open_gate
	eventually has_lines 20000 out
	cmp out input
}

@test "a restarted spool counts that backlog as unprocessed if the other consumer filtered it out" {
	fast_prefix=$(wide 20000 20000) stop_before_slow_reader
	run mosaik-produce -q --data d --linger 0.2 s </dev/null
	kill -CONT "$slow"
	[ "$status" = 65 ]
	[[ $output == *' records are unprocessed; '* ]]
}

@test "beside a group, the successor of a stopped plain consumer takes over after a restart" {
	ready mosaik-consume --as crew s >crew
	close_gate
	background mosaik-consume s -- sh -c 'cat >first; flock -s gate true'
	local plain=$pid
	serve --data d --min-consumers 2
	seq 5 >&8
	eventually has_lines 5 crew
	eventually test -s first
	stop "$plain"
	eventually grep -q '5 records' producer.err
	stop "$producer"
	end_input
	serve --data d
	mosaik-consume -j -c 5 s >second
	is <(jq -r .data second) "$(seq 5)"
}

# ---- records that only a filter has passed ----

# stop_beside_filter CONSUMER_OPTIONS PRODUCER_OPTION...: a plain consumer is stopped with 5 records, of which the other one wants 1.
stop_beside_filter() {
	# shellcheck disable=SC2086 # the options are several words
	ready mosaik-consume $1 --ack --prefix 3 s >other
	close_gate
	background mosaik-consume s -- sh -c 'cat >first; flock -s gate true'
	local plain=$pid
	patient=(--linger 0.5)
	serve --data d --min-consumers 2 "${@:2}"
	seq 5 >&8
	eventually has_lines 1 other
	eventually test -s first
	stop "$plain"
}

@test "records of a stopped plain consumer stay for its successor if a group's filter only skipped them" {
	stop_beside_filter '--as alerts'
	eventually grep -q '5 records' producer.err
	end_input
	status_of "$producer"
	[ "$exit_status" != 0 ]
	grep -q ' 4 records are unprocessed' producer.err
	serve --data d
	is <(mosaik-consume -c 5 s) "$(seq 5)"
}

@test "they go to --undelivered, also if the filter is another plain consumer's" {
	stop_beside_filter '' --undelivered dead
	eventually has_lines 4 dead
	is dead $'1\n2\n4\n5'
}
