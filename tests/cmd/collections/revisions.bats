#!/usr/bin/env bats
# The revisions of a map's keys, comparisons of JSON numbers, and the last change of a write.
# tests/run: sanitized
load ../helper
load ../collections
load ../gateway

revision() { mosaik-map get m "$1" -o revision; }

@test "put, del and txn require a revision, and get, ls and watch show it" {
	replicas map m a
	mosaik-map put m a 1
	first=$(revision a)
	((first > 10 ** 15 && first < 2 ** 53))
	ready mosaik-map watch m --initial -o op,key,revision -c 4 >seen
	second=$(mosaik-map put m a 1 --if-revision "$first" --revisions --ttl 1h)
	((second > first && $(mosaik-map ttl m a) > 3000))
	for stale in 0 "$first"; do
		run -1 mosaik-map put m a 2 --if-revision "$stale"
		[ "$output" = "1	$second" ]
		run -1 mosaik-map del m a --if-revision "$stale" -j
		[ "$output" = "{\"key\":\"a\",\"value\":\"1\",\"revision\":$second}" ]
		run -1 mosaik-map txn m <<<"revision a $stale"$'\ndel a'
		[ "$output" = "revision	a	$stale" ]
	done
	third=$(printf '%s\r\n' "revision a $second" 'revision b 0' 'put b 2' | mosaik-map txn m --revisions)
	[ "$(mosaik-map ls m --revisions | xargs)" = "a 1 $second b 2 $third" ]
	[ "$(mosaik-map get m b -j)" = '{"key":"b","value":"2"}' ]
	mosaik-map del m a --if-revision "$second"
	run -1 mosaik-map put m a 3 --if-revision "$second"
	status_of "$pid"
	[ "$(xargs <seen)" = "put a $first put a $second put b $third remove a" ]
	for wrong in 'del m a b' 'del m -' 'del m --prefix a' 'put m -' 'put m a 1 --while -- true'; do
		# shellcheck disable=SC2086
		run -64 mosaik-map --if-revision 0 $wrong </dev/null
	done
	run -64 mosaik-map put m a 1 --if-revision ''
	run -65 mosaik-map txn m <<<'revision a x'
}

@test "the first read enables revisions, even if it is sent to a read-only replica" {
	replicas map m a b c -- other
	replica map m reader other --reader -b "${reader:=$(free_address)}"
	mosaik-map put other k v -w "$(scaled 20)"
	eventually mosaik-map get other k -L --no-local -p "$reader"
	first=$(mosaik-map get other k -o revision -L --no-local -p "$reader")
	[ "$(mosaik-map get other k -o revision)" = "$first" ]
	ready mosaik-map watch m -o revision -c 1 >seen
	mosaik-map put m k v
	status_of "$pid"
	holds seen "$(revision k)"
}

@test "a revision survives a restart, and does not repeat after a recovery from an old copy" {
	replicas map m a -- --data data
	kept=$(mosaik-map put m k 1 --revisions)
	crash a
	cp -a data old
	replicas map m a -- --data data
	[ "$(revision k)" = "$kept" ]
	mosaik-map put m k 2
	lost=$(revision k)
	crash a
	mosaik-map recover m --lan --data old --from-survivors
	replicas map m a -- --data old
	[ "$(revision k)" = "$kept" ]
	mosaik-map put m k 3
	(($(revision k) > lost))
}

@test "a watch still shows revisions after the map was created again" {
	replicas map m a
	ready mosaik-map watch m -o op,revision -c 2 >seen
	watcher=$pid
	crash a
	replicas map m b
	eventually grep -q reset seen
	mosaik-map put m k v
	status_of "$watcher"
	[ "$(xargs <seen)" = "reset put $(revision k)" ]
}

@test "a watch and a tail notice a store that is created again before they follow it" {
	needs_strace
	replicas map m a
	replicas vec v b
	mosaik-map put m k old
	mosaik-vec push v old
	for reader in 'map watch m -o op' 'vec tail v -f'; do
		kind=${reader%% *}
		# shellcheck disable=SC2086,SC2094  # strace stops the program when it reports that it is ready
		background strace -D -o /dev/null -P "$PWD/$kind.ready" -e inject=write:signal=STOP \
			mosaik-$reader --ready-fd 9 9>"$kind.ready" >"$kind.seen" 2>"$kind.err"
		readers+=("$pid")
		eventually test -s "$kind.ready"
	done
	crash a b
	replicas map m c
	replicas vec v d
	mosaik-map put m k new
	mosaik-vec push v new
	kill -CONT "${readers[@]}"
	eventually holds map.seen $'reset\nput'
	eventually holds vec.seen $'old\nnew'
}

@test "a watch starts at a member that answers more slowly than its health is checked" {
	needs_strace
	replicas map m a
	mosaik-map put m k v
	background strace -p "$pid" -o /dev/null -e 'inject=/^epoll_p?wait$:delay_exit=600ms' 2>strace.err
	eventually test -s strace.err
	! grep -q "not permitted" strace.err || skip "needs permission to attach to a process"
	run -0 --separate-stderr mosaik-map watch m --initial -c 1 -o op -w inf -W "$(scaled 90)"
	[ "$output" = put ]
}

@test "a stored sample opens with its revisions" {
	tar -xzf "$BATS_TEST_DIRNAME/../../stores/revisions-1.tar.gz" --no-same-owner
	use_sample_network stored
	replicas map m a -- --data data
	mosaik-map ls m --revisions | cmp - listed
}

@test "the keys of an older version's backup get new revisions" {
	replicas map sample_map a
	before=$(mosaik-map put sample_map motd hello --revisions)
	mosaik-backup restore "$BATS_TEST_DIRNAME/../../stores/backup-2.mosaik" sample_map
	after=$(mosaik-map get sample_map motd -o revision)
	((after > before))
	[ "$(mosaik-map ls sample_map --revisions | xargs)" = "motd hello $after session token $after" ]
}

@test "cas and txn match another spelling of a JSON number" {
	replicas map m a -- -T str:json
	mosaik-map put m k '{"n":1.0}'
	mosaik-map put m j 1e3
	run -1 mosaik-map cas m k --from '{"n":10}' --to 0
	run -0 mosaik-map cas m k --from '{"n":1}' --to 2 --print-version
	[ "$output" = 5 ]
	run -1 mosaik-map txn m <<<$'is k 2.0\nis missing 1\nis j 1000'
	[ "$output" = $'is\tmissing\t1' ]
	run -0 mosaik-map txn m --print-version <<<$'is k 2.0\nis k 2\nis j 1000\nis j 1000\nput k 3'
	[ "$output" = 9 ] # two commands for each transaction
	mosaik-map wait m k --value 3.0
	printf 'set 1.0\ncas --from 1 --to 2\ncas --from 2 --to 3\nget\n' >lines
	background mosaik-cell serve c - -T json --lan -q --expect 1 <lines >out
	eventually holds out 3
}

@test "respelling and revisions also work for a value that is too long for a result" {
	long=\"$(printf %070000d 0)\"
	replicas map m a -- -T str:json
	gateway g
	mosaik-map put m k "[1.0,$long]"
	run -1 mosaik-map cas m k --from "[2,$long]" --to 0
	mosaik-map cas m k --from "[1,$long]" --to "[2.0,$long]"
	run -1 mosaik-map txn m <<<$'has k\nis k 0'
	[ "$output" = $'is\tk\t0' ]
	mosaik-map txn m <<<"is k [2,$long]"
	post 409 map/m/txn '{"steps":[{"op":"is","key":"k","value":0}]}' '*steps?0?*'
	post 200 map/m/txn '{"steps":[{"op":"is","key":"k","value":[2,'"$long"']}]}'
	post 409 map/m/cas '{"key":"k","to":0,"from":1}' '*"omitted":true*'
	run -1 mosaik-map del m k --if-revision 0
	[ "$output" = "$(revision k)" ]
	post 400 map/m/del '{"key":"k","if_revision":null}' '*whole number*'
	post 409 map/m/del '{"key":"k","if_revision":0}' '*{"omitted":true,"revision":'"$output}*"
	post 200 map/m/cas '{"key":"k","to":0,"from":[2,'"$long"']}'
	[ "$(mosaik-map get m k)" = 0 ]
}

@test "watch marks the last change of each write that its filter selects" {
	last() { mosaik-map watch m -o key,last "$@" | xargs; }
	replicas map m a
	printf 'put a 1\nput ab 2\nput b 3\ndel missing\n' | mosaik-map txn m
	mosaik-map del m a
	[ "$(last --from 1 -c 4)" = 'a false ab false b true a true' ]
	[ "$(last --from 1 -c 3 --prefix a)" = 'a false ab true a true' ]
	[ "$(last --from 1 -c 2 a)" = 'a true a true' ]
	[ "$(last --initial -c 2)" = 'ab false b true' ]
}
