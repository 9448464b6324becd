#!/usr/bin/env bats
# The replicas of a replicated stream: their files, faults and backups. Replica N has the data directory dN.
# tests/run: sanitized
# shellcheck disable=SC2154  # helper.bash sets pid and exit_status
# tests/run: long

load helper

replica() { # N [OPTION...]
	background "${wrapper[@]}" mosaik-stream serve orders --keep "${keep:-all}" --lan --keep-vote --name "host$1" --data "d$1" \
		"${@:2}" 2>>"$1.err"
	replicas[$1]=$pid
}

end() { # SIGNAL N...
	local n
	for n in "${@:2}"; do kill "-$1" "${replicas[n]}"; done
	for n in "${@:2}"; do status_of "${replicas[n]}"; done
}

prints() { [ "$("${@:2}" | xargs)" = "$1" ]; } # WORDS COMMAND...
# The tests fill segments and disks with regular text, and search the journal for it. compression.bats has the other form.
publish() { mosaik-produce --replicated --no-compress -w "$(scaled 60)" orders "$@"; }
read_all() { mosaik-consume --from begin --to end -w "$(scaled 60)" -W "$(scaled 60)" orders; }
stream() { mosaik-stream "$1" orders -w "$(scaled 60)" -W "$(scaled 60)" "${@:2}"; }
backup() { mosaik-backup "$@" -w "$(scaled 60)"; }
megabytes() { seq -f %09999g $(($1 * 100)); }
journal_has() { cat "d$1"/*/journal/*/0* | grep -aqF "$2"; } # N TEXT
# The offsets file is written after the segment's sync. A replica exits if it loses the segment before that.
journal_has_synced() { journal_has "$@" && [ -z "$(find "d$1"/*/journal/*/0* -newer "d$1"/*/journal/*/places)" ]; } # N TEXT
journal_is_below() { [ "$(cat "d$1"/*/journal/*/0* | wc -c)" -lt "$2" ]; } # N BYTES
is_healthy() { has_voter_set 3 stream status; }
has_compacted() { [ "$(stream status -o log_first)" -gt 10 ]; }
overwrite() { printf damage | dd of="$1" bs=1 seek="$2" conv=notrunc status=none; } # FILE POSITION

on_small_disk() { # N SIZE
	unshare -rm mount -t tmpfs none . 2>/dev/null || skip "needs a mount namespace"
	mkdir "d$1"
	wrapper=(unshare -rm sh -c "mount -t tmpfs -o size=$2,mode=700 none d$1 && exec \"\$@\"" sh)
	replica "$1"
}

three_replicas() {
	for n in 1 2 3; do replica $n --expect 3; done
	eventually is_healthy
}

has_stored_all() { has_stored "$(stream status -o committed)" "d$1" mosaik-stream recover orders --lan; } # N

# Only a replica with a complete journal passes this.
has_all_alone() { # N FILE
	prints "$(wc -l <"$2")" mosaik-stream recover orders --lan --data "d$1" --from-survivors
	replica "$1"
	read_all | cmp - "$2"
}

@test "an empty replica copies the records before a snapshot, and repairs damaged, truncated and deleted segments" {
	keep=24M
	three_replicas
	end KILL 3
	rm -r d3/*/
	{ megabytes 20 && echo the-end; } >input
	publish <input
	replica 3 --expect 3
	eventually journal_has 3 the-end
	eventually is_healthy
	end TERM 3
	segments=(d3/*/journal/*/0*)
	overwrite "${segments[0]}" 1000
	truncate -s -50000 "${segments[0]}"
	rm "${segments[1]}"
	replica 3 --expect 3
	eventually grep -q 'no longer has damaged records' 3.err
	eventually journal_has 3 the-end
	eventually is_healthy
	eventually has_stored_all 3
	end KILL 1 2 3
	cp -a d3 copy
	run -64 mosaik-stream recover orders --lan --data copy
	[[ $output != *damaged* ]]
	rm copy/*/journal/*/00000000000000000000
	run -64 mosaik-stream recover orders --lan --data copy
	[[ $output == *"missing or damaged records in 'copy', the first at offset 0"* ]]
	mosaik-stream dump --archive d3/*/journal --from 7 | cmp - <(tail -n +8 input)
	has_all_alone 3 input
}

@test "a journal is rebuilt from the Raft log, and is quarantined and dropped with its store" {
	three_replicas
	publish -m first
	eventually has_stored_all 3 # so the next record is a plain append, which makes the store depend on its write-ahead log
	publish -m second
	for n in 1 2 3; do eventually has_stored_all $n; done
	for n in 1 2 3; do eventually journal_has $n second; done
	end KILL 1 2 3
	rm -r d1/*/journal
	overwrite d2/*/journal/*/00000000000000000000 80
	truncate -s 100 d3/*/wal
	cp d3/reserve d3/*/journal/.. # as in version 0.6
	three_replicas
	prints "first second" read_all
	eventually grep -q 'damaged record at offset 0, and replaces its copy up to offset 1' 2.err
	grep -rq second d3/damaged-*/journal
	run ! ls d3/damaged-*/reserve
	for n in 1 2 3; do eventually journal_has $n second; done
	run -75 mosaik-stream drop orders --data d1
	end TERM 1
	mosaik-stream drop orders --data d1
	run -1 grep -r second d1
	[ ! -e d1/reserve ]
}

@test "a journal that is newer than its Raft store does not hide new records" {
	replica 1
	publish -m first
	end TERM 1
	cp -a d1 d2
	replica 1
	publish -m forgotten
	eventually journal_has 1 forgotten
	end TERM 1
	cp -a d1/*/journal "$(dirname d2/*/journal)"
	replica 2
	publish -m second
	eventually journal_has 2 second
	prints "first second" read_all
}

@test "retention frees the disk, and another --keep deletes nothing" {
	replica 1
	megabytes 1 | publish
	end TERM 1
	keep=1K replica 1
	eventually grep -q "has the setting --keep 'all'.* --keep 1K" 1.err
	prints "0 100" stream info -o first,next
	stream keep 1M
	for _ in 1 2 3 4 5; do megabytes 1 | publish; done
	eventually bash -c '! ls d1/*/journal/*/00000000000000000000'
	[ "$(stream info -o bytes)" -ge 1048576 ]
	stream keep 1ms --force
	eventually journal_is_below 1 100
}

@test "a full disk pauses publishers, and trim lets them continue" {
	on_small_disk 1 80m
	disk=/proc/$pid/root$PWD/d1
	{ megabytes 10 && echo older; } | publish
	eventually grep -rq older "$disk"/*/journal
	publish -m the-end
	eventually grep -rq the-end "$disk"/*/journal
	run ! dd if=/dev/zero of="$disk/filler" bs=1M
	printf '%09999d\n' 0 | publish
	eventually grep -q 'accepts no records' 1.err
	background mosaik-produce --replicated -m stopped orders 2>stopped.err
	eventually grep -q 'waiting for space' stopped.err
	kill "$pid"
	eventually grep -q '0 records were confirmed' stopped.err
	background publish -m waiting 2>publisher.err
	eventually grep -q 'disk' publisher.err
	eventually bash -c "mosaik-status | grep \"disk-full: stream 'orders' accepts no records, because 1 of 1\""
	prints 1003 stream info -o next
	stream trim 1001
	status_of "$pid"
	[ "$exit_status" -eq 0 ]
	printf 'the-end\n%09999d\nwaiting\n' 0 | cmp - <(read_all)
	run -1 grep 'mosaik stream edit' 1.err # half of this stream is less than the space that it needs
}

@test "on a full disk, the advice to halve a large stream lets publishers continue" {
	on_small_disk 1 260m
	disk=/proc/$pid/root$PWD/d1
	{ megabytes 80 && echo last; } | publish
	eventually grep -rq last "$disk"/*/journal
	# The replica can still free space after such a load. A record may then fit, or be the one that is refused.
	fills_up() {
		dd if=/dev/zero bs=1M >>"$disk/filler" || true
		printf '%09999d\n' 0 | timeout "$(scaled 2)" mosaik-produce --replicated --no-compress orders || true
		grep -q 'accepts no records' 1.err
	}
	eventually fills_up
	bash -ec "$(grep -m 1 -o "mosaik stream edit orders --keep [^']*" 1.err)"
	[ "$(stream info -o keep)" = 38M ]
	publish -m again
}

@test "a discarded history keeps its records in an archive" {
	for n in 1 2; do
		replica $n
		publish -m "only-on-$n"
		eventually journal_has $n "only-on-$n"
		history=$(stream status -o lineage)
		end TERM $n
	done
	replica 1
	replica 2
	eventually grep -q 'conflicting histories' 2.err
	eventually stream resolve --discard "${history:0:10}"
	eventually journal_has 2 only-on-1
	prints only-on-2 mosaik-stream dump --archive d2/records-*
	run -1 mosaik-stream dump --archive d2/records-* --from 1
	overwrite d2/records-*/*/00000000000000000000 80
	run -65 mosaik-stream dump --archive d2/records-*
	eventually grep -q 'has archived the records' 2.err
	prints only-on-1 read_all
}

@test "a backup keeps offsets, consumer groups and publishers, and is restored only into a new stream" {
	run -69 mosaik-produce --replicated --data spool -w 0 orders < <(seq 0 9)
	cp -a spool copy
	replica 1
	publish --data spool </dev/null
	printf '%01047552d\n' 1 2 | publish
	prints "0 1 2 3 4" mosaik-consume --as billing -c 5 orders
	eventually prints 5 stream groups -o offset
	stream trim 3
	read_all >saved
	backup save all.mosaik
	prints "orders stream 9" mosaik-backup list all.mosaik -o name,kind,entries
	run -65 backup restore all.mosaik orders
	[[ $output == *"error[not-empty]"*"--into NAME"*"'mosaik stream destroy orders --force'"*'Delete a store'* ]]
	end TERM 1
	replica 2
	run -0 backup restore - stream:orders < <(cat all.mosaik)
	[[ $output == *"new run at offset 12"* ]]
	publish --data copy </dev/null
	prints "3 12" stream info -o first,next
	read_all | cmp - saved
	prints 5 mosaik-consume --as billing -c 1 orders
}

@test "a restored stream keeps serving when its former host returns, and clients warn of each loss" {
	replica 1
	publish -m saved
	backup save all.mosaik
	for _ in {1..10}; do publish -m lost; done
	publish --data spool -m lost
	end KILL 1
	run -69 mosaik-produce --replicated --data spool -w 0 -m restored orders
	replica 2
	backup restore all.mosaik orders
	history=$(stream status -o lineage)
	run -0 publish --data spool </dev/null
	[[ $output == *"records that 'spool' has published earlier may be lost"* ]]
	background mosaik-consume --from begin orders >plain 2>plain.err
	eventually prints "saved restored" cat plain
	replica 1
	for n in 1 2; do eventually grep -q 'conflicting histories' $n.err; done
	run -0 publish --data spool -m later
	[[ $output != *lost* ]]
	prints "saved restored later" read_all
	eventually prints "saved restored later" cat plain
	eventually stream resolve --discard "${history:0:10}"
	eventually grep 'from offset 0 on may differ .* delivered again' plain.err
}

@test "a backup that a trim overtakes starts later, and its restore checks the disk space" {
	replica 1
	head -c 10000000 /dev/urandom | tr '\n\0' xx | fold -b -w 10000 | publish -F lines    # a restore cannot compress these
	backup save - | { dd bs=100K count=1 iflag=fullblock status=none && stream trim 300 </dev/null && cat; } >all.mosaik
	prints 700 mosaik-backup list all.mosaik -o entries
	end TERM 1
	on_small_disk 2 45m
	eventually prints open stream info -o state
	run -75 backup restore all.mosaik orders
	[[ $output == *"host2 needs"*"to restore stream 'orders'"* ]]
}

@test "the stored sample of a backup is restored" {
	tar -xzf "$BATS_TEST_DIRNAME/../stores/published-1.tar.gz" spool
	use_sample_network stored
	replica 1
	backup restore "$BATS_TEST_DIRNAME/../stores/stream-backup-1.mosaik" --all
	publish --data spool </dev/null
	prints "2 3 4" read_all
	prints "billing 1 1 1" stream failed
}

@test "the scan finds a record that no journal can read; a backup fails there until a restart restores it" {
	replica 1
	publish -m record
	eventually journal_has 1 record
	overwrite d1/*/journal/*/00000000000000000000 80
	eventually grep -q 'cannot read offsets 0 to 0' 1.err
	run -65 backup save all.mosaik
	[[ $output == *"can read offset 0"* && ! -e all.mosaik ]]
	run mosaik-status
	[[ $status -ne 0 && $output == *"Restart this replica"* ]]
	end TERM 1
	replica 1
	prints record read_all
}

@test "segments that are deleted on every voter are not reported as lost while the Raft log has their records" {
	three_replicas
	publish -m record
	for n in 1 2 3; do eventually journal_has_synced $n record; done
	rm d[123]/*/journal/*/0*
	eventually grep -q 'cannot read offsets 0 to 0' 1.err
	run ! mosaik-status
	[[ $output == *"Restart this replica"* && $output != *"has lost"* && $output != *trim* ]]
	end TERM 1
	replica 1 --expect 3
	for n in 1 2 3; do eventually journal_has $n record; done
	prints record read_all
}

@test "a record that all voters have lost does not prevent the replacement of a dead one" {
	three_replicas
	publish -m first
	publish -m second
	{ megabytes 20 && echo the-end; } | publish
	for n in 1 2; do eventually journal_has $n the-end; done
	end KILL 3
	eventually has_compacted
	for segment in d[12]/*/journal/*/00000000000000000000; do
		overwrite "$segment" "$(grep -abo second "$segment" | cut -d: -f1)"
	done
	replica 4 --expect 3
	eventually grep -q 'cannot copy offset 1' 4.err
	kill -STOP "${replicas[1]}" "${replicas[2]}"
	eventually grep -q 'has an incomplete copy' 4.err
	kill -CONT "${replicas[1]}" "${replicas[2]}"
	eventually stream declare-dead host3
	eventually grep -q 'has lost offsets 1 to 1' 4.err
	eventually journal_has 4 the-end
	eventually is_healthy
}

@test "the status reports two streams with one name" {
	replica 1
	background mosaik-stream serve orders --keep all --data d2 2>2.err
	eventually bash -c "mosaik-status | grep \"stream 'orders' exists twice\""
}

@test "a daemon serves a stream, reports it, and repairs the other replica before a drain ends" {
	for n in 1 2; do
		ready mosaik-bootstrap -b 127.0.0.1:0 --data "d$n" --serve "stream orders --keep 7d --keep 1G --lan --expect $n" \
			>/dev/null 2>"$n.err"
		replicas[n]=$pid
		publish -m "record-$n"
	done
	eventually bash -c 'mosaik-status | grep "orders .*good"'
	eventually journal_has 2 record-2
	segment=$(echo d2/*/journal/*/00000000000000000000)
	overwrite "$segment" "$(grep -abo record-1 "$segment" | cut -d: -f1)"
	eventually mosaik-node drain --force --data d1
	end TERM 1
	[ "$exit_status" -eq 0 ]
	prints "record-1 record-2" read_all
}

@test "each role works with its own permission only" {
	mosaik-access init ca --enforce
	for verb in serve write read work; do
		(umask 077 && mosaik-access issue ca "$verb" --allow "$verb:stream/orders" >"$verb.host")
	done
	with() { MOSAIK_HOST_FILE=$PWD/$1.host "${@:2}"; }
	run -77 with write mosaik-stream serve orders --keep all --data d1
	with serve background mosaik-stream serve orders --keep all --lan --data d1 2>1.err
	with write publish -m record
	prints record with read read_all
	prints record with work mosaik-consume --as billing -c 1 orders
	with work stream rewind billing begin
	with read backup save all.mosaik
	run -77 with write backup save other.mosaik
	run -77 with write backup restore all.mosaik orders
	run -77 with read publish -m refused
	run -77 with work stream trim 1
	with serve stream trim 1
}

@test "a stream that requires tickets refuses publishers, consumers and backups without one" {
	for name in issuer node client; do mosaik-key gen $name.key >/dev/null; done
	for name in node client; do mosaik-key ticket issuer.key "$(mosaik-key pub $name.key)" >$name.jwt; done
	replica 1 -i node.key --ticket node.jwt --require-ticket "$(mosaik-key pub issuer.key)"
	publish -m secret -i client.key --ticket client.jwt
	prints secret mosaik-consume --from begin -c 1 orders -i client.key --ticket client.jwt
	run -77 mosaik-produce --replicated -m refused orders
	run -77 mosaik-backup save all.mosaik
	background mosaik-consume --from begin orders >refused 2>consumer.err
	eventually grep -q ticket consumer.err
	[ ! -s refused ]
}

@test "serve refuses a missing or unclear retention, and a store key" {
	run -64 mosaik-stream serve orders --data d1
	[[ $output == *"needs --keep"* ]]
	run -64 mosaik-stream serve orders --keep all
	for limits in 30 0s none "1G --keep 2G" "all --keep 7d"; do
		# shellcheck disable=SC2086
		run -64 mosaik-stream serve orders --data d1 --keep $limits
	done
	run -64 mosaik-bootstrap --data d1 --serve 'stream orders'
	run -64 mosaik-bootstrap --data d1 --serve 'stream orders --keep 1d 100G'
	[[ $output == *"write '--keep 100G'"* ]]
	run -64 mosaik-bootstrap --data d1 --serve 'stream orders --keep all -k key'
}
