#!/usr/bin/env bats
# Replicas of collections and the one-shots of all six kinds: what each verb prints and exits with, types, keys, readers.
load ../helper

setup() {
	setup_network
	mkfifo silence
}

# serve N KIND STORE [OPTION...]: N replicas, which are up when it returns
serve() {
	local count=$1 kind=$2 store=$3 fifos=() fifo
	shift 3
	for ((i = 1; i <= count; i++)); do
		fifo=ready.$RANDOM.$RANDOM
		mkfifo "$fifo"
		exec {fd}<>"$fifo"
		fifos+=("$fd")
		background mosaik-"$kind" -q serve "$store" --lan --expect "$count" --ready-fd 9 "$@" 9>"$fifo" <>silence 2>>serve.err
	done
	for fd in "${fifos[@]}"; do
		read -r -t "$(scaled 20)" -u "$fd" || { cat serve.err >&2; return 1; }
		exec {fd}<&-
	done
}

# says STATUS OUTPUT COMMAND...
says() {
	run -"$1" "${@:3}"
	[ "$output" = "$2" ] || { echo "it said: $output" >&2; return 1; }
}

@test "map: put, get, has, del, cas, len, keys, values, ls, clear over three replicas" {
	serve 3 map users -T str:u64
	says 0 "" mosaik-map put users alice 17
	says 0 2 mosaik-map put users bob 18 --print-version
	says 0 17 mosaik-map get users alice
	says 1 17 mosaik-map get users alice carol
	says 1 "" mosaik-map get users carol
	says 0 "" mosaik-map has users bob
	says 1 "" mosaik-map has users carol
	says 0 2 mosaik-map len users
	says 0 $'alice\t17\nbob\t18' mosaik-map ls users
	says 0 $'{"key":"alice","value":17}\n{"key":"bob","value":18}' mosaik-map ls users -j
	says 0 bob mosaik-map keys users --prefix b
	says 0 $'17\n18' mosaik-map values users
	says 0 "" mosaik-map cas users alice --from 17 --to 20
	says 1 20 mosaik-map cas users alice --from 17 --to 20
	says 1 20 mosaik-map cas users alice --absent --to 1
	says 0 "" mosaik-map cas users carol --absent --to 1
	says 0 "" mosaik-map cas users carol --from 1 --delete
	says 0 "" mosaik-map del users alice nobody
	says 0 "" mosaik-map put users -- -x 5
	says 0 $'-x\t5\nbob\t18' mosaik-map ls users -L --min-version 8
	says 124 "mosaik-map: error[deadline]: no answer within the timeout" mosaik-map ls users -L --min-version 100 -W 100ms
	says 0 "" mosaik-map clear users
	says 0 0 mosaik-map len users
}

@test "map: a value from stdin comes back byte for byte, also a large one" {
	serve 1 map blobs
	for size in 0 1 65535 65536 1048000; do
		head -c "$size" /dev/urandom >in
		run -0 mosaik-map put blobs "k $size" - <in
		mosaik-map get blobs "k $size" >out
		cmp in out
	done
	printf 'a\0b\tc\n' >in
	mosaik-map put blobs $'key\twith tab' - <in
	mosaik-map get blobs $'key\twith tab' | cmp - in
	run -0 mosaik-map keys blobs
	[[ $output == *$'key\twith tab'* ]]
	head -c 1100000 /dev/zero >in
	run -65 mosaik-map put blobs large - <in
}

@test "vec: both ends, the middle, and what is beyond the end" {
	serve 1 vec v
	says 0 1 mosaik-vec push v a b c --print-version
	says 0 "" mosaik-vec push-front v zero
	says 0 $'zero\na\nb\nc' mosaik-vec ls v
	says 0 "" mosaik-vec insert v 4 end
	says 65 "mosaik-vec: error[refused]: the index is out of range: the length is 5" mosaik-vec insert v 6 x
	says 1 a mosaik-vec get v 1 9
	says 0 "" mosaik-vec swap v 0 4
	says 1 "" mosaik-vec swap v 0 5
	says 0 4 mosaik-vec index-of v zero
	says 1 "" mosaik-vec index-of v nothing
	says 0 "" mosaik-vec rm v 1
	says 1 "" mosaik-vec rm v 9
	says 0 zero mosaik-vec pop v
	says 0 end mosaik-vec pop-front v
	says 0 '{"index":1,"value":"c"}' mosaik-vec get v 1 -j
	says 0 "" mosaik-vec truncate v 1
	says 0 1 mosaik-vec len v
	says 0 "" mosaik-vec clear v
	says 1 "" mosaik-vec pop v
}

@test "set, cell, once" {
	serve 1 set s -T str
	says 0 "" mosaik-set add s c a b a
	says 0 $'a\nb\nc' mosaik-set ls s
	says 0 "" mosaik-set rm s a nothing
	says 1 "" mosaik-set has s a
	says 0 2 mosaik-set len s
	serve 1 cell c -T json
	says 1 "" mosaik-cell get c
	run -0 mosaik-cell set c - <<<'{"b": 1, "a": [1, 2]}'
	says 0 '{"a":[1,2],"b":1}' mosaik-cell get c
	says 0 "" mosaik-cell cas c --from '{"b":1,"a":[1,2]}' --to 5
	says 1 5 mosaik-cell cas c --from 4 --delete
	says 0 "" mosaik-cell clear c
	says 64 "mosaik-cell: error[operand]: '{' is not of type json: a member of an object has no name in quotes" mosaik-cell set c '{'
	serve 1 once o
	says 1 "" mosaik-once get o
	says 0 first mosaik-once set o first
	says 1 first mosaik-once set o second
	says 1 first mosaik-once set o first
	says 0 first mosaik-once get o
}

@test "pqueue: by priority from both ends, by key, and with a capacity" {
	serve 1 pqueue q -T i64:str:json
	says 0 "" mosaik-pqueue push q -- -5 low '{"x": 1}'
	says 0 "" mosaik-pqueue push q 7 high true
	says 0 "" mosaik-pqueue push q 3 middle '"t\tb"'
	says 0 $'-5\tlow\t{"x":1}\n3\tmiddle\t"t\\\\tb"\n7\thigh\ttrue' mosaik-pqueue ls q
	says 0 '{"priority":7,"key":"high","value":true}' mosaik-pqueue max q -j
	says 0 $'-5\tlow\t{"x":1}' mosaik-pqueue take q
	says 0 $'7\thigh\ttrue' mosaik-pqueue take q --max
	says 0 "" mosaik-pqueue reprio q middle 9
	says 1 "" mosaik-pqueue reprio q nothing 9
	says 0 "" mosaik-pqueue set q middle 1
	says 1 "" mosaik-pqueue set q nothing 1
	says 0 "" mosaik-pqueue cas q middle --from 1 --to 2
	says 1 2 mosaik-pqueue cas q middle --from 1 --delete
	says 0 $'9\tmiddle\t2' mosaik-pqueue get q middle
	says 0 "" mosaik-pqueue rm-range q 0..9
	says 0 1 mosaik-pqueue len q
	says 0 "" mosaik-pqueue rm-range q 0..=9
	says 1 "" mosaik-pqueue min q
	serve 1 pqueue small --capacity 2
	for i in 1 2 3; do mosaik-pqueue push small "$i" "k$i" v --evict; done
	says 1 "mosaik-pqueue: error[full]: the queue is full, so the job was not stored" mosaik-pqueue push small 1 k4 v --evict
	says 0 $'2\tk2\tv\n3\tk3\tv' mosaik-pqueue ls small
}

@test "serve -: lines of stdin are verbs, in order, and a bad one does not end it" {
	serve 1 map m
	mosaik-map put m there before
	mkfifo lines
	exec {in}<>lines
	background mosaik-map -q serve m --lan - <lines >out 2>err
	printf '%s\n' 'get there' 'put a 1' $'put\ttwo words\tx\\ny' 'ls' 'nonsense' 'cas a --from 1 --to 2' 'get a' 'get b' 'len' >&"$in"
	answered() { [ "$(tail -n 1 out)" = 3 ]; }
	eventually answered
	[ "$(cat out)" = $'before\na\t1\nthere\tbefore\ntwo words\tx\\ny\n2\n3' ]
	[ "$(cat err)" = "mosaik-map: error[line]: line 5 of stdin: 'nonsense' is an unknown verb" ]
	exec {in}>&-
	says 0 2 mosaik-map get m a
}

@test "serve -: writes wait for a leader in order, and unreadable lines do not end the replica" {
	{ seq -f 'push %g' 600; printf 'push %1500000s\npush 601\nls\n' x; } >lines
	background mosaik-vec serve v --lan --expect 2 - <lines >out 2>err
	eventually grep -q 'line 1 of stdin is waiting for a leader' err
	printf '\xff\xfel\0e\0n\0\n\0\0\xd8\n\0' >broken
	background mosaik-vec serve v --lan --expect 2 - <broken >length 2>other
	eventually eval 'seq 601 | cmp - out'
	grep -q 'line 601: .* longer than' err
	eventually test -s length
	grep -q 'rest of stdin is ignored' other
	kill "$pid"
	status_of "$pid"
	[ "$exit_status" = 65 ]
	grep -q '1 of the lines of stdin failed' other
}

@test "serve -: thousands of lines are under way together, and come out as one after the other" {
	serve 2 map m
	mkfifo lines
	exec {in}<>lines
	background mosaik-map -q serve m --lan - <lines >out 2>err
	seq 3000 | awk '{ print "put k" $1 " " $1; if ($1 % 500 == 0) { print "get k" $1; print "len" } }' >&"$in"
	answered() { [ "$(wc -l <out)" = "$count" ]; }
	count=12 eventually answered
	[ "$(cat out)" = "$(seq 500 500 3000 | awk '{ print $1; print $1 }')" ]
	# Writes that depend on each other; then reads of several requests each.
	{ echo 'put n 0'; seq 0 999 | awk '{ print "cas n --from " $1 " --to " ($1 + 1) }'; echo 'get n k1 k2'; echo 'get k3 k4'; } >&"$in"
	count=17 eventually answered
	[ "$(tail -n 5 out)" = $'1000\n1\n2\n3\n4' ]
	[ ! -s err ]
	exec {in}>&-
}

@test "put STORE -, push STORE -: many entries from stdin, as ls prints them or as dump does" {
	serve 1 map m -T bytes:u64
	printf 'a\t1\nb\\tb\t2\n' | mosaik-map put m -
	mosaik-map put m - <<<'{"key":"c","value":3}'
	says 0 $'a\t1\nb\\tb\t2\nc\t3' mosaik-map ls m
	mosaik-map ls m >all
	mosaik-map clear m
	mosaik-map load m <all
	[ "$(mosaik-map ls m)" = "$(cat all)" ]
	for bad in 'd' $'d\tx' $'d\t1\t2' $'d\\x\t1'; do
		run -65 mosaik-map put m - <<<"$bad"
		[[ ${lines[0]} == "mosaik-map: error[entry]: "?*": line 1 is not a valid entry for a map of types bytes:u64" ]]
	done
	says 0 3 mosaik-map len m
	serve 1 pqueue q
	seq 100 | awk '{ print $1 % 10 "\tkey" $1 "\tvalue" }' | mosaik-pqueue push q -
	says 0 100 mosaik-pqueue len q
	says 0 $'0\tkey10\tvalue' mosaik-pqueue min q
	serve 1 set s
	printf 'one\ntwo words\\t\n' | mosaik-set load s
	says 0 $'one\ntwo words\\t' mosaik-set ls s
}

@test "three hundred stores in each of three processes are all served, and found by their names" {
	local stores
	stores=$(seq -f s%g 300)
	for name in a b c; do background mosaik-map -q serve $stores --expect 3 <>silence 2>$name.err; done
	says 0 "" mosaik-map put s300 first 1 -w "$(scaled 20)" -W "$(scaled 20)"
	all_online() {
		: >c.err
		request_stats "$pid"
		eventually eval '[ "$(grep -c " seconds=" c.err)" = 300 ]'
		[ "$(grep -c 'online=1 .*voters=3 voters_up=3' c.err)" = 300 ]
	}
	eventually all_online
	for store in s1 s257 s300; do says 0 "" mosaik-map put $store k v -w 10; done
}

@test "two hundred stores with their data, where a process begins with few files" {
	ulimit -S -n 300
	ready mosaik-map -q serve $(seq 200) --data disk <>silence 2>>err
	for store in 1 200; do says 0 "" mosaik-map put $store k v; done
}

@test "several stores in one process: ready with the last, each a store of its own, on one disk" {
	mosaik-key gen me.key
	for round in 1 2; do
		ready mosaik-map -q serve a b c -T str:u64 --lan -i me.key --data disk <>silence 2>>err
		server=$pid
		if [ $round = 1 ]; then
			for store in a b c; do says 0 "" mosaik-map put $store $store 1; done
			says 0 "" mosaik-map put b both 2
		fi
		says 0 $'a\t1' mosaik-map ls a
		says 0 $'b\t1\nboth\t2' mosaik-map ls b
		says 0 1 mosaik-map len c
		request_stats "$server"
		told() { [ "$(grep -c "stats store=[abc] online=1 " err)" -eq $((3 * round)) ]; }
		eventually told
		kill "$server"
		wait "$server"
	done
	[ "$(grep -c "store=b .*committed=2 .*snapshots=0" err)" = 2 ]
	run -64 mosaik-map serve a b a
	[ "${lines[0]}" = "mosaik-map: error[usage]: serve: store 'a' is named twice" ]
	run -64 mosaik-map serve a b -
	[ "${lines[0]}" = "mosaik-map: error[usage]: serve: '-' works with only one store, because input lines do not name a store" ]
	run -64 mosaik-map serve $(seq 1025)
	[ "${lines[0]}" = "mosaik-map: error[usage]: serve: one process can serve at most 1024 stores, not 1025" ]
}

@test "a reader reads, refuses writes, and one-shots that write go past it" {
	serve 1 map m
	mosaik-map put m a 1
	mkfifo lines
	exec {in}<>lines
	for i in 1 2 3 4; do
		background mosaik-map -q serve m --reader --lan - <lines >>out 2>>err
	done
	eventually mosaik-catalog wait --group "map m=5" -W 100ms
	# Wherever it arrives first; four of five only read.
	for i in {1..10}; do says 0 "" mosaik-map put m "k$i" "$i"; done
	echo "put b 2" >&"$in"
	refused() { [ "$(cat err)" = "mosaik-map: error[line]: line 1 of stdin: this replica is not allowed to do that" ]; }
	eventually refused
	echo "get a" >&"$in"
	read_it() { [ "$(cat out)" = 1 ]; }
	eventually read_it
	says 1 "" mosaik-map has m b
	kill -KILL "${children[0]}"
	run mosaik-map put m c 3 -W 2s
	[ "$status" -ne 0 ]
	exec {in}>&-
}

@test "types are inferred; others, another key and another name are told in one line, at once" {
	serve 1 map users -T str:u64
	mosaik-map put users a 1
	run timeout "$(scaled 60)" mosaik-map get users a -T str:str -W 1h
	[ "$status" -eq 69 ]
	[ "$output" = "mosaik-map: error[types]: map 'users' on network '$(network_hash)' has types str:u64, not str:str" ]
	mosaik-key gen other.key
	says 77 "mosaik-map: error[wrong-key]: the members of map 'users' use a different key" mosaik-map get users a -k other.key
	run -69 mosaik-map -v get user a
	[ "${lines[0]}" = "mosaik-map: error[no-replica]: no live replica of map 'user' on network '$(network_hash)'; did you mean map 'users'?" ]
	run -69 mosaik-vec -v ls users
	[[ $output == *"did you mean map 'users'?"* ]]
	# Two stores of one name are two stores.
	serve 1 map users -T str:str
	run -69 mosaik-map get users a
	[[ $output == *"choose one with -T" ]]
	says 0 1 mosaik-map get users a -T str:u64
	says 1 "" mosaik-map get users a -T str:str
}

@test "of two stores of one name neither is taken by chance, and --id says which" {
	serve 1 map conf -T str:str
	ready mosaik-map -q serve conf -T str:str <silence
	eventually mosaik-catalog wait --group "conf=2"
	run -69 mosaik-map put conf a b
	[[ $output == *"map 'conf' on network '$(network_hash)' is ambiguous: it matches "*" of types str:str and "*"; choose one with --id" ]]
	run -69 mosaik-map put conf a b -w 5 -T str:str
	[[ $output == *"; choose one with --id" ]]
	read -r one other < <(mosaik-catalog -o id groups | xargs)
	mosaik-map put conf a 1 --id "$one"
	mosaik-map put conf a 2 --id "${other:0:8}"
	says 0 1 mosaik-map get conf a --id "$one"
	says 0 2 mosaik-map get conf a --id "$other"
	run -69 mosaik-map get conf a --id 0123456789
	[[ $output == *"has an id that begins with '0123456789'" ]]
	run -64 mosaik-map get conf a --id xyz
	serve 1 pqueue jobs --capacity 10
	serve 1 pqueue jobs --capacity 20
	run -69 mosaik-pqueue push jobs 1 a b
	[[ $output == *" 10"*"; choose one with --id" ]]
	# Whoever has the key of one can only mean that one.
	mosaik-key gen shared.key
	serve 1 map users
	serve 1 map users -k shared.key
	mosaik-map put users a public
	mosaik-map put users a secret -k shared.key
	says 0 public mosaik-map get users a
	says 0 secret mosaik-map get users a -k shared.key
}

@test "a store that lost its majority is not the one that is meant when another lives" {
	serve 3 map conf --lan
	mosaik-map put conf a b
	kill -KILL "${children[@]:0:2}"
	for _ in 1 2 3; do background mosaik-map -q serve conf -T str:str --lan --expect 3; done
	mosaik-map put conf a living -w "$(scaled 15)"
	says 0 living mosaik-map get conf a
}

@test "a secret store is for those who have its key" {
	mosaik-key gen shared.key
	serve 1 map m -k shared.key
	says 0 "" mosaik-map put m a 1 -k shared.key
	says 77 "mosaik-map: error[wrong-key]: the members of map 'm' use a different key" mosaik-map put m a 2
	says 0 1 mosaik-map get m a -k shared.key
}

@test "usage: too few words, contradictions, no network" {
	for words in "get" "get m" "put m k" "cas m k" "cas m k --from 1" "cas m k --from 1 --absent --to 2" "get m k --print-version" \
		"nonsense m" "serve m -T str" "serve m -T x:y" "serve a/b\ c"; do
		eval "run -64 mosaik-map $words"
	done
	run -64 env -u MOSAIK_NETWORK mosaik-map get m k
}

@test "catalog: groups by the name that their members list" {
	serve 2 map users -T str:u64
	run -0 mosaik-catalog -o name,peers groups
	[ "$output" = $'map users str:u64\t2' ]
	for text in "map users str:u64" "map users" users; do
		run -0 mosaik-catalog wait --group "$text=2"
		run -0 mosaik-catalog peers -o id --group "$text"
		[ "${#lines[@]}" -eq 2 ]
	done
	run -124 mosaik-catalog wait --group "map user" -W 100ms
	id=$(mosaik-catalog groups -o id)
	run -0 mosaik-catalog wait --group "$id=2"
	run -0 mosaik-catalog -j explain map users
	[ "$(jq -r '[.id, .listed[0], (.peers|length), .next] | @tsv' <<<"$output")" = "$id"$'\tmap users str:u64\t2\tmosaik-map -n "$MOSAIK_NETWORK" ls users' ]
	run -1 mosaik-catalog explain map usres
	[[ $output == *$'near\tmap users str:u64'*"explain map users" ]]
	run -0 mosaik-catalog explain group users
	[[ $output == *"explain map users" ]]
	run -1 mosaik-catalog explain vec users
	[[ $output == *'mosaik-vec -n "$MOSAIK_NETWORK" serve users' ]]
	run -0 mosaik-catalog id map users
	[ "$output" = "$id" ]
	run -1 mosaik-catalog id group users
	[ -z "$output" ]
	run -64 mosaik-catalog id frob users
	MOSAIK_NETWORK='' run -64 mosaik-catalog id map users
}

@test "what is on disk is there again" {
	mosaik-key gen a.key
	start() { ready mosaik-map -q -i a.key serve m --lan --data data -T str:str <>silence; }
	start
	mosaik-map put m a 1
	mosaik-map put m b 2
	kill -TERM "$pid"
	status_of "$pid"
	[ "$exit_status" -eq 0 ]
	start
	says 0 $'a\t1\nb\t2' mosaik-map ls m -w "$(scaled 5)"
	kill -KILL "$pid"
	status_of "$pid"
	start
	says 0 $'a\t1\nb\t2' mosaik-map ls m -w "$(scaled 5)"
}

@test "without -i the identity is kept with the data; data of another one is refused, not put aside" {
	# shellcheck disable=SC2120  # options are optional
	start() { ready mosaik-map -q serve m --lan --data data "$@" <>silence; }
	start
	mosaik-map put m a 1
	id=$(mosaik-catalog -o id peers)
	run -78 mosaik-map serve m --lan --data data </dev/null
	[ "$output" = "mosaik-map: error[in-use]: another process uses 'data' for this map" ]
	says 0 1 mosaik-map get m a
	kill -KILL "$pid"
	status_of "$pid"
	start
	says 0 1 mosaik-map get m a -w "$(scaled 5)"
	[ "$(mosaik-catalog -o id peers)" = "$id" ]
	kill -TERM "$pid"
	status_of "$pid"
	rm data/*.key
	run -78 mosaik-map serve m --lan --data data </dev/null
	[[ $output = "mosaik-map: error[identity]: the data in 'data' belongs to a node key that is not stored with it: "*-i* ]]
}

@test "load takes what ls prints as well as what dump prints; wait takes --version" {
	serve 1 map a
	serve 1 map b
	serve 1 pqueue q -T i64:str:json
	serve 1 pqueue r -T i64:str:json
	serve 1 vec v -T json
	printf 'a\0b\t\\c\n\r\377' >value
	mosaik-map put a $'key\twith tab' - <value
	mosaik-map put a '{"key":1}' ''
	mosaik-map ls a | mosaik-map load b
	says 0 "$(mosaik-map dump a)" mosaik-map dump b
	mosaik-pqueue push q -- -5 low '{"x": "t\tb"}'
	mosaik-pqueue push q 7 high true
	mosaik-pqueue ls q | mosaik-pqueue load r
	says 0 "$(mosaik-pqueue dump q)" mosaik-pqueue dump r
	printf '{"value":17}\n' | mosaik-vec load v --format dump
	printf '{"event":"x"}\n[1]\n' | mosaik-vec load v
	says 0 $'17\n{"event":"x"}\n[1]' mosaik-vec ls v
	for bad in $'one\ttwo\tthree' one $'a\tb\\x' '{"key":"k"}' '{'; do run -65 mosaik-map load b <<<"$bad"; done
	printf 'c\td\n{"key":"e","value":"f"}\n' >mixed
	run -65 mosaik-map load b <mixed
	[ "${lines[1]}" = "mosaik-map: error[stopped]: lines 1 to 1 are in map 'b'" ]
	says 0 "" mosaik-map wait a --version 2
	says 124 "mosaik-map: error[deadline]: no answer within the timeout" mosaik-map wait a --version 9 -W "$(scaled 1)"
	run -0 mosaik-map --version
	[[ $output == "mosaik-map "* ]]
}

@test "a replica with other types or other settings than those there is told so" {
	serve 1 map m -T str:u64
	told() { grep -q "$1" err; }
	background mosaik-map serve m --lan --reader <>silence 2>err
	eventually told "warning: another map 'm' exists with different types ('map m str:u64', not 'map m bytes:bytes'); the two do not share data"
	kill -TERM "$pid" && status_of "$pid"
	background mosaik-map serve m -T str:u64 --reader <>silence 2>err
	eventually told "warning: another map 'm' exists with a different --key, --require-ticket, --lan or state machine; the two do not share data"
	kill -TERM "$pid" && status_of "$pid"
	alone() { [ "$(mosaik-catalog -o id peers | wc -l)" = 1 ]; }
	eventually alone
	background mosaik-map serve m -T str:u64 --lan --reader --ready-fd 9 9>ready <>silence 2>err
	eventually test -s ready
	run -1 grep another err
}

@test "an explicit -W bounds an update with its command" {
	serve 1 cell c
	mosaik-cell set c x
	says 124 "mosaik-cell: error[deadline]: the condition was not met within the timeout" mosaik-cell update c -W 300ms -- tail -f /dev/null
	says 0 x mosaik-cell get c
}

@test "serve -: a stdin of nonsense without end keeps the replica from nothing" {
	background mosaik-map serve m --lan -q - < <(exec yes) 2>err >out
	run -0 mosaik-map put m key value -w "$(scaled 10)"
	says 0 value mosaik-map get m key
	kill -TERM "$pid"
	status_of "$pid"
	[ "$exit_status" = 65 ]
	grep -q 'line 1 of stdin' err
}

@test "load: lines are there as they come, and whatever ends it, it says up to which one" {
	serve 1 map m
	mkfifo lines
	background mosaik-map load m <>lines 2>err
	printf 'a\t1\nb\t2\n' >lines
	has_b() { [ "$(mosaik-map get m b)" = 2 ]; }
	eventually has_b
	printf 'c\t3\n' >lines
	eventually mosaik-map has m c
	kill -TERM "$pid"
	status_of "$pid"
	[ "$exit_status" = 143 ]
	[ "$(tail -n 1 err)" = "mosaik-map: error[stopped]: lines 1 to 3 are in map 'm'" ]
	background mosaik-map load m <>lines 2>err
	printf 'd\t4\n' >lines
	eventually mosaik-map has m d
	for child in "${children[@]}"; do [ "$child" = "$pid" ] || kill -KILL "$child" 2>/dev/null || true; done
	status_of "$pid"
	[ "$exit_status" = 75 ]
	[ "$(tail -n 1 err)" = "mosaik-map: error[stopped]: lines 1 to 1 are in map 'm'" ]
}

@test "a signal ends who waits for the reader of its output: ls, dump, tail -f, mosaik-catalog watch" {
	serve 1 map m
	serve 1 vec v
	seq 20000 | sed 's/.*/&\ta value of &/' | mosaik-map load m
	seq 20000 | mosaik-vec load v
	is_full() { ! dd if=/dev/zero of=slow bs=1 count=1 oflag=nonblock conv=notrunc status=none; }
	for what in "map ls m" "map dump m" "vec tail -f -c 20000 v"; do
		rm -f slow
		mkfifo slow
		exec {slow}<>slow
		# shellcheck disable=SC2086
		background mosaik-$what >slow
		eventually is_full
		kill -TERM "$pid"
		status_of "$pid"
		[ "$exit_status" = 143 ]
		[ "$what" = "vec tail -f -c 20000 v" ] || exec {slow}<&-
	done
	ready mosaik-catalog watch --initial >slow
	kill -TERM "$pid"
	status_of "$pid"
	[ "$exit_status" = 143 ]
}
