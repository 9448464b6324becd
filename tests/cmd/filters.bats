#!/usr/bin/env bats
# --where: its operators and warnings, and how spools and replicated streams store a group's filter.
# tests/run: sanitized
load helper

RECORDS='{"n":1,"level":"debug"}
{"n":2,"level":"error","path":"/api/users"}
{"n":10,"level":"info","path":"/index"}
{"n":"11"}'

stop() { kill "$1" && status_of "$1"; }
numbers() { jq -r .n "$@" | xargs; }
peek() { mosaik-consume -W "$(scaled 60)" --peek --from begin --to end "$@" s >out 2>err; }
selects() { peek "${@:2}" && [ "$(numbers out)" = "$1" ] && run -1 grep -e --where err; }
member() { mosaik-consume -W "$(scaled 60)" --as g "$@"; }

replica() {
	ready mosaik-stream serve s --keep all --expect 1 --lan --data d 2>>log
	mosaik-produce --replicated -w "$(scaled 60)" s <<<"$RECORDS"
}

spool() {
	ready mosaik-produce --data d --follow --linger 0 s </dev/null 2>>log
	producer=$pid
}

@test "every operator selects its records, without a warning" {
	replica
	selects '2 10 11' --where 'level!=debug'
	selects '1' --where 'n<2'
	selects '1 2' --where 'n<=2'
	selects '10 11' --where 'n>2'
	selects '2 10' --where 'n>=2' --where 'level>"debug"'
	selects '2' --where 'path~/api/*'
	selects '' --where 'level=fatal'
	run -64 mosaik-consume --where '>=1' s
}

@test "a mistaken filter is refused, and its group finishes nothing" {
	local condition
	replica
	for condition in 'level==info' '.level=info' 'level = info' "level='info'"; do
		run -64 member --where "$condition" s
		[[ $output == *'if that text is meant, write'* ]]
	done
	run -64 member --where 'n~[[:digit:]]' s
	[[ $output == *'a range such as [0-9]'* ]]
	run -64 member --where level=info --where level=error s
	[[ $output == *"'level' has two values"* ]]
	run -64 member --prefix ERROR --where n=1 s
	[[ $output == *"none starts with the prefix 'ERROR'"* ]]
	[ "$(member --from begin --prefix '{' --where 'level="info"' -c 1 s | numbers)" = 10 ]
}

@test "a condition selects by the elements of an array, and an object counts as missing" {
	replica
	printf '%s\n' '{"n":20,"level":["info","audit"]}' '{"n":21,"level":[],"by":{"id":7}}' | mosaik-produce --replicated s
	selects '10 20' --where level=info
	selects '20' --where level=info --where 'level~audit'
	selects '1 2 11 21' --where 'level!=info'
	peek --where by=7
	grep "no record of stream 's' has had the field 'by'" err
}

@test "a reversed operator is refused, and quotes select such a value" {
	local value
	replica
	# shellcheck disable=SC2088  # a literal tilde
	for value in '>500' '<5' '~/api'; do
		mosaik-produce --replicated s -m "{\"n\":0,\"v\":\"$value\"}"
		run -64 mosaik-consume --where "v=$value" s
		[[ $output == *"write 'v=\"$value\"'"* ]]
		selects 0 --where "v=\"$value\""
	done
	run -64 mosaik-consume --where 'n<>2' s
	[[ $output == *'more than one operator (= != '* ]]
	for condition in 'n>5k' 'n>1,000' 'n>5 ' 'n>' 'n=' 'n<null'; do
		run -64 mosaik-consume --as g --where "$condition" s
		run -64 mosaik-stream create-group s g --where "$condition"
	done
}

@test "a day that does not exist, a short year and an age without a unit are usage errors, and delete nothing" {
	local words
	replica
	for words in 'consume s --from' 'consume s --to' 'stream rewind s g' 'stream trim s'; do
		run -64 mosaik $words 2025-11-31T12:00
		[[ $output == *"'2025-11-31T12:00' does not exist, because that month has fewer days"* ]]
		run -64 mosaik $words 25-11-30
	done
	for words in 'consume s --from' 'consume s --to' 'stream rewind s g --' 'stream trim s --'; do
		run -64 mosaik $words -2
		[[ $output == *"'-2' has no unit; write -2s"* ]]
	done
	selects '1 2 10 11'
}

@test "a field that no record has causes one warning" {
	replica
	peek --where 'n>0' --where 'lvl!=debug'
	[ "$(grep -c "no record of stream 's' has had the field 'lvl'$" err)" = 1 ]
	seq 500 | mosaik-produce --replicated s
	ready mosaik-consume --as g --where late=1 s >group 2>group.err
	eventually grep -q "field 'late' so far" group.err
	mosaik-produce --replicated s -m '{"n":0,"late":1}'
	eventually test -s group
	stop "$pid"
	[ "$(grep -c "field 'late'" group.err)" = 1 ]
	selects 0 --where late=1
}

@test "a producer without a journal reports a missing field to consumers and groups" {
	ready mosaik-consume -e --where lvl=info s 2>plain.err
	plain=$pid
	ready mosaik-consume -e --as g --where lvl=info s 2>group.err
	mosaik-produce --min-consumers 2 s <<<"$RECORDS"
	status_of "$plain"
	status_of "$pid"
	grep "field 'lvl'" plain.err
	grep "field 'lvl'" group.err
}

@test "the members of a group may give its conditions in any order" {
	replica
	[ "$(member -c 1 --where 'n>1' --where 'level!=debug' s | numbers)" = 2 ]
	[ "$(member -c 1 --where 'level!=debug' --where 'n>1' s | numbers)" = 10 ]
	run -64 member --where 'level!=debug' --where 'n>=1' s
}

@test "a spool stores a new kind of filter in its own file, and survives the loss of that file" {
	mosaik-produce --data d --enqueue s <<<"$RECORDS"
	spool
	[ "$(member -c 1 --ordered --where 'level!=debug' s -- cat | numbers)" = 2 ]
	stop "$producer"
	grep -q debug d/*/filters
	run -1 grep debug d/*/places
	spool
	run -64 member --ordered --where 'level!=info' s -- cat
	stop "$producer"
	grep -q debug d/*/filters
	rm d/*/filters
	spool
	[ "$(member -c 2 --ordered --where 'level!=debug' s -- cat | numbers)" = '10 11' ]
	stop "$producer"
	grep -q debug d/*/filters
}

@test "a group's comparison needs no end-upgrade on the data of 0.6, and neither does its restore" {
	tar -xzf "$BATS_TEST_DIRNAME/../stores/gate-3.tar.gz"
	use_sample_network stored
	export MOSAIK_TIMEOUT=$((60 * ${TEST_TIME_FACTOR:-1}))
	ready mosaik-stream serve s --keep all --expect 1 --lan --data d 2>>log
	mosaik-produce --replicated -w "$(scaled 60)" s <<<"$RECORDS"
	member -c 1 --where 'n>1' s
	mosaik-backup save saved s
	stop "$pid"
	ready mosaik-bootstrap --data closed --config conf --serve 'stream s2 --keep all --lan' >/dev/null 2>>log
	mosaik-produce --replicated -w "$(scaled 60)" r <<<"$RECORDS"
	[ "$(mosaik-consume --from begin --to end --where 'n>10' r | numbers)" = 11 ]
	[ "$(mosaik-consume --as g -c 1 --where 'n>10' r | numbers)" = 11 ]
	mosaik-backup restore saved s --into s2 -w "$(scaled 60)"
	[ "$(mosaik-consume --as g -c 1 --where 'n>1' s2 | numbers)" = 10 ]
}

@test "a spool repeats a failed write of its filters" {
	mosaik-produce --data d --enqueue s <<<"$RECORDS"
	spool
	peek
	journal=$(dirname d/*/places)
	mkdir "$journal/filters.new"
	[ "$(member -c 1 --from begin --where 'level!=debug' s | numbers)" = 2 ]
	rmdir "$journal/filters.new"
	stop "$producer"
	grep -q debug "$journal/filters"
}
