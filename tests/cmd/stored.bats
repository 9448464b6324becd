#!/usr/bin/env bats
# What an earlier release stored opens whole, under the same names and with the same identities. See tests/stores/make.
# tests/run: long
load helper
load collections

setup() {
	setup_network
	use_sample_network stored
	mkfifo silence
}

# opened FORMAT: its data is in d
opened() {
	mkdir d
	tar -xzf "$BATS_TEST_DIRNAME/../stores/$1.tar.gz" -C d --strip-components=1 --no-same-owner
}
member() { background "$@" --lan --data d <>silence >>out 2>>err; }

@test "format 1: a map with a snapshot and a log, a set, a group" {
	opened format-1
	ls d >before
	member mosaik-map -q serve bank -T str:str
	member mosaik-set -q serve words
	member mosaik-group -q join jobs
	mosaik-map dump bank -w "$(scaled 20)" >bank
	holds bank '{"key":"alice","value":"17"}
{"key":"bob","value":"4"}
{"key":"with blanks","value":"ä ö"}'
	mosaik-set dump words -w "$(scaled 20)" >words
	holds words '{"key":"one","mosaik":{}}
{"key":"three","mosaik":{}}
{"key":"two","mosaik":{}}'
	mosaik-group log jobs -w "$(scaled 20)" >./jobs
	holds jobs 'first
second
third'
	# They go on where they were, nothing was begun anew, and what was deleted long ago is given back.
	mosaik-map put bank carol 1
	[ "$(mosaik-group propose jobs fourth)" = 4 ]
	ls -I "known-stores*" d >after
	cmp before after
	[ "$(du -cm d/*/data.mdb | tail -n 1 | cut -f1)" -lt 8 ]
	run ! grep -q damaged err
}

@test "format 2: an item that was given up, an entry with a time to live" {
	opened format-2
	member mosaik-map -q serve notes
	member mosaik-pqueue -q serve mails -T u64:str:str
	[ "$(mosaik-map ls notes -w "$(scaled 20)")" = $'today\tis over in ten years\ntomorrow\tstays' ]
	[ "$(mosaik-pqueue ls mails -w "$(scaled 20)")" = $'2\tlater\texit 0' ]
	[ "$(mosaik-pqueue ls mails --failed -j | jq -r .key)" = lost ]
	mosaik-map put notes today 'is another day' --ttl 1
	mosaik-map wait notes today --absent -W "$(scaled 20)"
	run ! grep -q damaged err
}

@test "format 3: a stream with a reader that had half of it, a log that keeps its end" {
	opened format-3
	background mosaik-produce -q --data d --keep all --linger inf events </dev/null
	[ "$(mosaik-consume -w "$(scaled 20)" -c 2 --as reader events)" = $'three\nfour' ]
	[ "$(mosaik-consume -c 4 --from begin events)" = $'one\ntwo\nthree\nfour' ]
	member mosaik-group -q join kept
	mosaik-group log kept -w "$(scaled 20)" >kept
	[ "$(tail -n 1 kept)" = 1000 ]
	[ "$(wc -l <kept)" -lt 200 ]
	[ "$(mosaik-group propose kept more)" = 1001 ]
	run ! grep -q damaged err
}

@test "format 4: the store of a member that was killed" {
	opened format-4
	grep -qa blue d/*/recent.log
	member mosaik-map -q serve sudden
	[ "$(mosaik-map dump sudden -w "$(scaled 20)" | jq -r '.key + .value')" = $'blue3\ngreen2\nred1' ]
	mosaik-map put sudden blue 4
	run ! grep -q damaged err
	label=$(ls d/*/label)
	[ ! -e "${label%label}recent.log" ]
}

@test "format 4: a store without its recent.log opens with a warning" {
	opened format-4
	rm d/*/recent.log
	member mosaik-map serve sudden
	mosaik-map put sudden blue 4 -w "$(scaled 20)"
	grep -q "recent.log of map 'sudden' in 'd' is missing" err
	run ! grep -q damaged err
}

@test "format 5: a write-ahead log with sector checksums, labels, and a store that needs a capability" {
	opened format-5
	grep -qa blue d/*/wal
	run -78 mosaik-map serve sudden --data d </dev/null
	member mosaik-map -q serve sudden
	member mosaik-map -q serve counters -T str:u64
	[ "$(mosaik-map dump sudden -w "$(scaled 20)" | jq -r '.key + .value')" = $'blue3\ngreen2\nred1' ]
	[ "$(mosaik-map incr counters hits -w "$(scaled 20)")" = 3 ]
	run ! grep -q damaged err
}

# The samples of streams are described in tests/stores/make-streams.

# resumed STREAM OPTION...: prints, on one line, the records that a consumer with these options gets until the end.
resumed() {
	local stream=$1
	shift
	background mosaik-consume -e -W "$(scaled 20)" "$@" "$stream" >resumed
	mosaik-produce --data d --min-consumers 1 -W "$(scaled 20)" "$stream" </dev/null 2>>err || true
	status_of "$pid"
	[ "$exit_status" = 0 ] || return 1
	sort -V resumed | paste -sd ' '
}

groups_resume() {
	[ "$(resumed "$1" --as holes)" = 'r2 r6' ]
	[ "$(resumed "$1" --as late)" = 'r9 r10 r11' ]
	[ "$(resumed "$1" --as early)" = 'r4 r5 r6 r7 r8 r9 r10 r11' ]
	for group in holes late early; do
		records=$(resumed "$1" --as "$group")
		[ -z "$records" ]
	done
	run ! grep -E 'damaged|lost' err
}

@test "streams 1: the groups of a spool resume at their offsets" {
	opened streams-1
	groups_resume jobs
}

@test "streams 1: a retained stream is whole, its groups resume at their offsets, and new records follow" {
	opened streams-1
	# This format does not store the retention. Some group has acknowledged each record, so the backlogs are only warnings.
	run -0 mosaik-produce --data d --keep all --linger 0 events </dev/null
	[ "$(grep -o 'backlog of [0-9]*' <<<"$output" | cut -d ' ' -f 3 | sort -n | paste -sd ' ')" = '2 3 8' ]
	groups_resume events
	run mosaik-produce --data d --linger 0 -m r12 events
	[ "$(resumed events --from begin)" = "$(seq -s ' ' -f r%g 0 12)" ]
	[ "$(resumed events --from 12)" = r12 ]
}

@test "streams 2: the groups of a spool resume at their offsets" {
	opened streams-2
	groups_resume jobs
}

@test "streams 2: a retained stream keeps its retention, its groups resume at their offsets, and new records follow" {
	opened streams-2
	groups_resume events
	run -69 mosaik-produce --data d --linger 0 -m r12 events
	[ "$(resumed events --from begin)" = "$(seq -s ' ' -f r%g 0 12)" ]
	[ "$(resumed events --from 12)" = r12 ]
}

@test "streams 2: a failed attempt still counts" {
	opened streams-2
	background mosaik-consume -e -W "$(scaled 20)" --as workers retries -- sh -c 'echo "again=$MOSAIK_AGAIN"; exit 1' >attempts
	mosaik-produce --data d --min-consumers 1 --retry 2 --undelivered failed -W "$(scaled 20)" retries </dev/null
	status_of "$pid"
	holds attempts again=1
	holds failed failing
}

@test "streams 2: the inbox is imported once, after the records of the spool" {
	opened streams-2
	[ "$(resumed queued --as workers)" = 'r0 r1 r2' ]
	holds resumed $'r0\nr1\nr2'
	records=$(resumed queued --as workers)
	[ -z "$records" ]
	run ! grep -E 'damaged|lost' err
}

@test "streams 2: a collector's records keep their origins and times" {
	opened streams-2
	resumed all -j --from begin
	[ "$(jq -r '.origin_host + ": " + .data' resumed)" = $'web1: from web1\nweb2: from web2' ]
	[ "$(jq -s 'map(.origin, .from) | unique | length' resumed)" = 3 ]
	[ "$(jq -c .produced resumed | paste -sd ' ')" = '1798247306409 1798247306469' ]
}

@test "delayed jobs in a snapshot and in a log, and a restore in a log" {
	opened restored-1
	member mosaik-pqueue -q serve mails -T u64:str:str
	member mosaik-map -q serve conf
	mosaik-pqueue dump mails -w "$(scaled 20)" >mails
	[ "$(jq -r '"\(.key)=\(.mosaik.state // "ready")"' mails | sort | xargs)" = "first=delayed ready=ready second=delayed" ]
	[ "$(mosaik-pqueue len mails)" = 1 ]
	[ "$(mosaik-map ls conf -w "$(scaled 20)" | xargs)" = "later 2 motd hello" ]
	run ! grep -q damaged err
}

@test "a retry in a log requeues only its job, with a new count of attempts" {
	opened retried-1
	member mosaik-pqueue -q serve mails -T u64:str:str
	[ "$(mosaik-pqueue ls mails -w "$(scaled 20)")" = $'1\tretried\ta' ]
	[ "$(mosaik-pqueue ls mails --failed)" = $'2\tfailed\tb\tworker\t1' ]
	[ "$(mosaik-pqueue take mails -- printenv MOSAIK_TRY)" = 1 ]
	run ! grep -q damaged err
}

@test "a snapshot, a log and a backup keep generated keys and the failures of jobs" {
	opened stamped-1
	member mosaik-pqueue -q serve mails --capacity 3
	mosaik-pqueue ls mails -w "$(scaled 20)" | cmp - d/ready
	mosaik-pqueue ls mails --failed -j | sed 's/,"last_error":null//' | cmp - d/failed
	[ "$(mosaik-pqueue take mails -- printenv MOSAIK_TOKEN)" -gt "$(cut -f2 d/ready)" ]
	mosaik-pqueue clear mails
	mosaik-backup restore d/backup mails
	mosaik-pqueue ls mails --failed -j | sed 's/,"last_error":null//' | cmp - d/failed
	run ! grep -q damaged err
}

@test "a map that requires tickets opens only under its rule" {
	opened protected-1
	issuer=$(mosaik-key gen issuer.key)
	mosaik-key ticket --iss office --aud prices issuer.key "$(mosaik-key pub d/a.key)" >a.jwt
	mosaik-key ticket --iss office --aud prices issuer.key "$(mosaik-key gen b.key)" >b.jwt
	run -78 mosaik-map serve prices --lan --data d -i d/a.key
	[[ $output == *"was created with --require-ticket"* ]]
	member mosaik-map -q serve prices -i d/a.key --ticket a.jwt --require-ticket "$issuer,id=staff,iss=office,aud=prices"
	[ "$(mosaik-map get prices eth -i b.key --ticket b.jwt -w "$(scaled 20)")" = 17 ]
	run -77 mosaik-map get prices eth
}

@test "counts of lost records and of gaps, and a vanished store" {
	tar -xzf "$BATS_TEST_DIRNAME/../stores/losses-1.tar.gz" --no-same-owner
	ready mosaik-bootstrap --data daemon --serve 'stream orders --keep all --lan' >/dev/null 2>daemon.err
	: >app.log
	ready mosaik-produce --data spool --keep 1s --file app.log lines 2>producer.err
	reports() { mosaik-status | grep "$1"; }
	eventually reports "^lost: consumer group 'g' of stream 'orders' has lost 4 records"
	eventually reports "^lost: consumer group 'g' of stream 'lines' has lost 4 records"
	eventually reports "^lost: the follower .* has 1 gap"
	eventually reports "^absent: no node serves map 'gone': its last replica on web2 has vanished"
	eventually reports "^absent: the publisher of the spool web3:"
}

@test "a rollback, a failed replica and the age of a job" {
	tar -xzf "$BATS_TEST_DIRNAME/../stores/witness-1.tar.gz" --no-same-owner
	ready mosaik-bootstrap --data daemon --serve 'pqueue jobs --lan' >/dev/null 2>daemon.err
	reports() { mosaik-status | grep "$1"; }
	eventually reports "^replaced: map 'older' has lost writes"
	eventually reports "^absent: no node serves map 'broken'.* storage error"
	eventually eval "mosaik-status -j | jq '.backlogs[0].oldest_s >= 10' | grep true"
}

@test "the farewell of a follower, its id and its count of damaged records" {
	tar -xzf "$BATS_TEST_DIRNAME/../stores/farewell-1.tar.gz" --no-same-owner
	ready mosaik-bootstrap --data daemon >/dev/null 2>daemon.err
	reports() { mosaik-status | tee status.err | grep "$1"; }
	eventually reports "^note: stopped: the publisher .* with 5 records waiting"
	run -1 reports '^absent: '
	run ! compgen -G 'run/*/farewell.*'
	ready mosaik-produce --name moved --data spool --file app.log lines 2>producer.err
	eventually reports "^lost: the spool moved:.* has lost 3 records"
	eventually eval '! reports "^note: stopped: the follower"'
	kill "$pid" && status_of "$pid"
	reports '^lost: the spool .* has lost 3 records'
}

@test "the id of an inbox, and the counts of a killed producer's groups" {
	tar -xzf "$BATS_TEST_DIRNAME/../stores/enqueued-1.tar.gz" --no-same-owner
	ready mosaik-bootstrap --data daemon >/dev/null 2>daemon.err
	reports() { mosaik-status | tee status.err | grep "$1"; }
	eventually reports '^note: no-producer: the inbox .* with 3 records waiting'
	eventually reports '^failed: the spool .* has 1 failed record'
	rm spool/*/places
	ready mosaik-produce --data spool --follow lines </dev/null 2>producer.err
	eventually reports '^lost: the spool .* has lost 1 record'
	eventually eval '! reports "the inbox"'
	mosaik-node dismiss lines
	eventually mosaik-status
}

@test "the stamp of an inbox, which shows that the sample is a copy" {
	tar -xzf "$BATS_TEST_DIRNAME/../stores/enqueued-2.tar.gz" --no-same-owner
	ready mosaik-bootstrap --data daemon >/dev/null 2>daemon.err
	mosaik-produce --data spool --enqueue -m 4 lines
	lists_both() { mosaik-status -j | jq -c '[.backlogs[] | select(.kind == "inbox").lag] | sort' | grep -Fx '[3,4]'; }
	eventually lists_both
}

has_content_of_release() {
	[ "$(mosaik-map get conf motd -w "$(scaled 30)")" = hello ]
	[ "$(mosaik-pqueue ls jobs -o key,value -w "$(scaled 30)" | xargs)" = 'first a second b' ]
	[ "$(mosaik-consume --from begin --to end -w "$(scaled 30)" orders | jq .id | xargs)" = '1 2 3 4' ]
	[ "$(mosaik-consume --as large --where 'id>=2' -c 1 orders)" = '{"id":3}' ]
}

opens_release() { # MINOR_VERSION
	tar -xzf "$BATS_TEST_DIRNAME/../stores/release-$1.tar.gz" --no-same-owner
	ready mosaik-bootstrap --pool --name h1 --data h1 >/dev/null 2>daemon.err
	has_content_of_release
	[ "$(mosaik-catalog stores -o source | xargs)" = 'placed placed placed' ]
	ready mosaik-produce --data spool --keep 1M --follow events </dev/null 2>producer.err
	[ "$(mosaik-consume --as large --where 'id>=2' -c 2 events | jq .id | xargs)" = '3 4' ]
}

restores_release() { # MINOR_VERSION
	tar -xzf "$BATS_TEST_DIRNAME/../stores/release-$1.tar.gz" --no-same-owner all.mosaik
	ready mosaik-bootstrap --pool --data new >/dev/null 2>daemon.err
	mosaik-backup restore --create --all all.mosaik
	has_content_of_release
}

@test "version 0.7: placed and adopted stores, and a spool with a filter" {
	opens_release 7
}

@test "version 0.7: a backup restores into a new pool" {
	restores_release 7
}

@test "version 0.8: placed and adopted stores, and a spool with a filter" {
	opens_release 8
}

@test "version 0.8: a backup restores into a new pool" {
	restores_release 8
}
