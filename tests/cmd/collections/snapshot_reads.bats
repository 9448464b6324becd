#!/usr/bin/env bats
# ls and dump read one snapshot; dump and load carry TTLs and the state of jobs.
# shellcheck disable=SC2154 # the helpers set pid_a and stderr
load ../helper
load ../collections
load ../gateway

# meanwhile COMMAND...: copies stdin, and runs the command after the first line, while the writer is blocked
meanwhile() { IFS= read -r line && echo "$line" && "$@" >/dev/null </dev/null && cat; }

@test "ls, keys and dump of every kind show one version to a slow reader" {
	set -o pipefail
	replicas map s a
	replicas set s b
	replicas vec s c
	replicas pqueue s d
	seq -f '%0100g' 25000 >set.in
	cp set.in vec.in
	sed 's/$/\tv/' set.in >map.in
	sed 's/^/1\t/' map.in >pqueue.in
	for read in map:ls map:keys map:dump set:ls set:dump vec:ls vec:dump pqueue:ls pqueue:dump; do
		kind=${read%:*}
		"mosaik-$kind" load s <"$kind.in"
		"mosaik-$kind" "${read#*:}" s 2>err | meanwhile "mosaik-$kind" clear s >out
		[ "$(wc -l <out)" = 25000 ] && [ ! -s err ] || { echo "$read" && false; }
	done
}

@test "a blocked reader ends ls only if -W is given" {
	set -o pipefail
	replicas map m a
	seq -f $'%0100g\t0' 25000 | mosaik-map load m
	mkfifo unread
	exec 8<>unread
	# This deadline is later than the default timeout of the first ls.
	times_out() { mosaik-map ls m -W 7s >unread || echo $? >second.status; }
	mosaik-map ls m | meanwhile times_out >out
	[ "$(wc -l <out)" = 25000 ]
	[ "$(<second.status)" = 124 ]
}

@test "a dump that continues at another replica after a write exits with status 75" {
	replicas map m a b c -- -i %NAME.key
	eventually replicas_vote a b c
	seq -f $'%0100g\t0' 25000 | mosaik-map load m
	address=$(cat "$MOSAIK_RUNTIME_DIR"/*/"$(mosaik-key pub a.key)")
	fail_over() { kill "$pid_a" && status_of "$pid_a" && mosaik-map put m later 1 -w "$(scaled 20)"; }
	mkfifo pipe
	background sh -c 'exec "$@" >pipe 2>err' - mosaik-map dump m --no-local -p "$address"
	dumper=$pid
	meanwhile fail_over <pipe >out
	status_of "$dumper"
	[ "$exit_status" = 75 ]
	grep -q 'error\[torn\]' err
	[ "$(wc -l <out)" = 25001 ]
}

@test "dump and load keep TTLs, and load skips keys of --while" {
	replicas map from a
	replicas map to b
	replicas set from c
	replicas set to d
	mosaik-map put from a plain
	mosaik-map put from b long --ttl 1h
	mosaik-map put from c plain
	mosaik-map put from d held --while -- mosaik-map dump from >dump
	[ "$(head -1 dump)" = '{"key":"a","value":"plain"}' ]
	[ "$(tail -1 dump)" = '{"key":"d","value":"held","mosaik":{"state":"leased"}}' ]
	echo '{"key":"e","value":"short","mosaik":{"ttl_ms":0}}' >>dump
	run -0 mosaik-map load to <dump
	[[ $output == *"skipped 1 key written with --while"* ]]
	mosaik-map wait to e --absent -W "$(scaled 20)"
	[ "$(mosaik-map dump to | jq -r '"\(.key)=\((.mosaik.ttl_ms // 0) / 600000 | ceil)"' | xargs)" = "a=0 b=6 c=0" ]
	mosaik-set add from x --ttl 1h
	run -0 bash -c 'mosaik-set dump from | mosaik-set load to'
	[ -z "$output" ]
	mosaik-set dump to | jq -e '.mosaik.ttl_ms > 3000000'
	for bad in 7 '{"ttl_ms":-1}' '{"ttl_ms":"1h"}' '{"state":"odd"}' '{"later":true}'; do
		run -65 mosaik-map load to <<<"{\"key\":\"bad\",\"value\":\"\",\"mosaik\":$bad}"
		[[ $output == *'"mosaik"'*'line 1'* ]]
	done
	run -1 mosaik-map has to bad
}

@test "dump and load keep failed and delayed jobs with their attempts, and a running job is ready again" {
	replicas pqueue from a
	replicas pqueue to b
	replicas map other c
	mosaik-pqueue push from 1 broken x
	run -1 mosaik-pqueue take from --retry 0 -- false
	mosaik-pqueue push from 2 running x
	mosaik-pqueue push from 3 plain x
	head -c 1048499 /dev/zero | tr '\0' x | jq -Rc '{priority: 4, key: "later", value: ., mosaik: {delay_ms: 3600000}}' |
		mosaik-pqueue load from
	mosaik-pqueue take from -- sh -c 'mosaik-pqueue dump from >dump'
	states() { jq -r '"\(.key):\(.mosaik.state):\(.mosaik.attempts)"' | xargs; }
	[ "$(states <dump)" = "plain:null:null later:delayed:0 running:running:1 broken:failed:1" ]
	mosaik-pqueue load to <dump
	[ "$(mosaik-pqueue dump to | states)" = "running:ready:1 plain:null:null later:delayed:0 broken:failed:1" ]
	[ "$(mosaik-pqueue len to)" = 2 ]
	run -65 mosaik-map load other <dump
	[[ $output == *'"priority" would be dropped'* ]]
	run -65 mosaik-map load other < <(jq -c 'del(.priority)' dump)
	[[ $output == *'in "mosaik" would be dropped'* ]]
	jq -c '{key, value}' dump | mosaik-map load other
	[ "$(mosaik-map len other)" = 4 ]
}

@test "ls on the stdin of a replica lists several pages" {
	replicas map m a
	seq -f $'%0100g\t0' 25000 | mosaik-map load m
	mkfifo lines
	exec 8<>lines
	ready mosaik-map serve m - -q --lan <lines >out
	echo ls >&8
	eventually grep -q 025000 out
	mosaik-map ls m | cmp - out
}

@test "a dump fails if its only replica stops meanwhile" {
	replicas map m a
	seq -f $'%0100g\t0' 25000 | mosaik-map load m
	dump() {
		set -o pipefail
		timeout "$(scaled 60)" mosaik-map dump m | meanwhile kill "$pid_a" >out
	}
	run ! dump
	[[ $output == *'error['* ]]
}

@test "a list of only keys refuses a key that would be read as two" {
	replicas map m a
	replicas pqueue q b
	mosaik-map put m $'tmp/x\nadmin' junk
	mosaik-map put m admin precious
	run -65 --separate-stderr mosaik-map keys m --prefix tmp/
	[[ -z $output && $stderr == *'-0 or -j'* ]]
	mosaik-map ls m
	mosaik-map keys -0 m --prefix tmp/ | mosaik-map del -0 m -
	[ "$(mosaik-map keys m)" = admin ]
	mosaik-pqueue push q 1 $'a\nb' v
	run ! mosaik-pqueue take q --attempts 1 -- false
	run -65 mosaik-pqueue ls q --failed -o key
}

@test "load refuses -0, which would make one entry of a whole listing" {
	replicas set s a
	run -64 mosaik-set load -0 s < <(printf 'a\0b\0')
	[ "$(mosaik-set len s)" = 0 ]
}

@test "ls of a vec fails at a value that load would read as two" {
	replicas vec v a
	mosaik-vec push v plain $'two\nlines'
	run -65 --separate-stderr mosaik-vec ls v
	[[ $output = plain && $stderr == *'line break'*-j* ]]
	[ "$(mosaik-vec ls v -j | wc -l) $(mosaik-vec ls v -o index,value | wc -l)" = '2 2' ]
}

@test "so does any other list with one column, and a single value on stdin refuses -0" {
	replicas pqueue q a
	mosaik-pqueue add q 1 $'cd build\nmake clean'
	run -65 --separate-stderr mosaik-pqueue ls q -o value
	[[ $output = '' && $stderr == *'line break'* ]]
	run -1 mosaik-pqueue take q --attempts 1 -- false
	run -65 mosaik-pqueue ls q --failed -o value
	run -64 mosaik-pqueue push q 1 key - -0 < <(printf 'a\0b\0')
}

@test "a get of many keys keeps their order, whatever their values add up to" {
	set -o pipefail
	replicas map m a
	gateway g
	seq -f '%0300g' 9000 | paste <(seq 9000) - | mosaik-map load m
	head -c $((1048512 - 7)) /dev/zero | tr '\0' x | mosaik-map put m largest -
	mapfile -t keys < <(seq 9000 -1 1)
	mosaik-map get m "${keys[@]}" | cmp - <(seq -f '%0300g' 9000 -1 1)
	[ "$(mosaik-map get m 1 largest 2 largest | wc -c)" = $((2 * 301 + 2 * 1048506)) ]
	run -1 mosaik-map get m 2 missing 1 -o key
	[ "$output" = $'2\n1' ]
	[ "$(mosaik-map get m 2 1 -o revision | uniq)" = "$(mosaik-map get m 1 -o revision)" ]
	post 200 map/m/get "$(seq 9000 -1 1 | jq -Rnc '{keys: [inputs]}')"
	jq -r .key <<<"$reply" | cmp - <(seq 9000 -1 1)
	post 404 map/m/get "$(seq 0 9000 | jq -Rnc '{keys: [inputs]}')"
	[ "$(jq '.found | length' <<<"$reply")" = 9000 ]
}

# fill FIRST LAST: stores values of 100 kB under these keys.
fill() { seq -f "%04g	$(head -c 100000 /dev/zero | tr '\0' x)" "$1" "$2" | mosaik-map load m -W "$(scaled 120)"; }

@test "watch --initial does not hold the map in memory, and reports the writes during the listing after it" {
	replicas map m a
	gateway g
	fill 1 1000
	mkfifo pipe
	background sh -c 'exec "$@" >pipe' - mosaik-map watch m --initial -o op,key,last
	watcher=$pid
	meanwhile mosaik-map del m 1000 <pipe >out 3>&- &
	eventually grep -q remove out
	cmp out <(seq -f $'put\t%04g\tfalse' 999 && printf '%s\t1000\ttrue\n' put remove)
	[ -n "$SANITIZED" ] || (($(resident_kib "$watcher") < 64 << 10))
	post_later map/m/watch '{"initial":true}' >listed
	eventually sh -c 'tail -n 1 listed | grep -q ready'
	[ "$(grep -c '"op":"put"' listed)" = 999 ]
	[ -n "$SANITIZED" ] || (($(resident_kib "$pid_g") < 64 << 10))
}

@test "watch --initial needs no more memory for short entries" {
	[ -z "$SANITIZED" ] || skip "measures memory"
	replicas set s a
	seq 500000 | mosaik-set load s -W "$(scaled 120)"
	mkfifo unread
	exec 8<>unread
	ready mosaik-set watch s --initial >unread
	(($(resident_kib "$pid") < 64 << 10))
}

@test "watch --initial reports a reset if it loses its snapshot, and lists the entries again" {
	replicas map m a -- --data data -i a.key
	fill 1 250
	mkfifo pipe
	background sh -c 'exec "$@" >pipe' - mosaik-map watch m --initial -o op,key,value
	watcher=$pid
	exec 8<pipe
	read -r -u 8
	kill -STOP "$watcher"
	kill "$pid_a" && status_of "$pid_a"
	replicas map m a -- --data data -i a.key
	mosaik-map del m 0001
	kill -CONT "$watcher"
	sed 's/\tx*$//; /0250/q' <&8 >out
	sed '1,/^reset/d' out | cmp - <(seq -f $'put\t%04g' 2 250)
}
