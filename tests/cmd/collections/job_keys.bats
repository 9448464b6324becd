#!/usr/bin/env bats
# The keys of jobs: a push under a key that is in use, and the keys of retry.
# tests/run: sanitized
load ../helper
load ../collections
load ../gateway

prints() { [ "$("${@:2}")" = "$1" ]; }
version() { mosaik-pqueue status q -o committed | tail -n 1; }

check_commands() {
	local before
	mosaik-pqueue push q 5 ann invoice
	for options in '' '--delay 1h' --evict; do
		read -ra words <<<"$options"
		run -1 mosaik-pqueue push q 1 ann newsletter --print-version "${words[@]}"
		[[ $output == 'mosaik-pqueue: error[exists]'*--replace* && ${#lines[@]} = 1 ]]
	done
	mosaik-pqueue push q 1 ann newsletter --if-absent
	prints $'5\tann\tinvoice' mosaik-pqueue ls q
	before=$(version)
	prints $((before + 1)) mosaik-pqueue push q 4 ann invoice --print-version
	prints $'4\tann\tinvoice' mosaik-pqueue ls q
	run -0 mosaik-pqueue push q 3 ann reminder --replace
	[ -z "$output" ]
	run -64 mosaik-pqueue push q 3 ann reminder --replace --if-absent
	printf '2\tann\tloaded\n' | mosaik-pqueue load q --replace
	printf '2\tann\tpiped\n' | mosaik-pqueue push q - --replace
	run -1 mosaik-pqueue take q --attempts 1 -- mosaik-pqueue push q 1 ann other
	run -1 mosaik-pqueue push q 1 ann other
	prints piped mosaik-pqueue ls q --failed -o value
	mosaik-pqueue push q 1 ann piped
	mosaik-pqueue work q -c 1 -- mosaik-pqueue push q 1 ann piped --delay 1h
	prints piped mosaik-pqueue ls q --taken -o value
	head -c $((1048512 - 8 - 3)) /dev/zero >largest
	for _ in first again; do mosaik-pqueue push q 1 big - --delay 1h <largest; done
	run -1 mosaik-pqueue push q 1 big small
	mosaik-pqueue clear q
}

# Two queues can generate the same key, so even an equal job may be another one.
check_load() {
	mosaik-pqueue push q 5 ann invoice
	for verb in 'load q' 'push q -'; do
		read -ra words <<<"$verb"
		run -1 mosaik-pqueue "${words[@]}" <<<$'1\tann\tother\n2\tbob\tx\n3\tbob\ty'
		[[ $output == *'error[exists]: 2 entries were not stored'*--replace* && $output != *full* ]]
		prints $'2\tbob\tx\n5\tann\tinvoice' mosaik-pqueue ls q
		mosaik-pqueue rm q bob
	done
	mosaik-pqueue dump q >saved
	run -1 mosaik-pqueue load q <saved
	mosaik-pqueue load q --if-absent <saved
	mosaik-pqueue load q --replace <<<$'1\tann\tother'
	prints $'1\tann\tother' mosaik-pqueue ls q
	mosaik-pqueue clear q
}

check_gateway() {
	post 200 pqueue/q/push '{"priority":5,"key":"bob","value":"a"}' '{"added":true}'
	post 409 pqueue/q/push '{"priority":1,"key":"bob","value":"b"}' '*"error":"exists"*replace*"applied":"no"}'
	post 200 pqueue/q/push '{"priority":4,"key":"bob","value":"a"}' '{"added":true}'
	prints $'4\tbob\ta' mosaik-pqueue ls q
	post 200 pqueue/q/push '{"priority":3,"key":"bob","value":"b","replace":true}' '{"added":true}'
	prints $'3\tbob\tb' mosaik-pqueue take q
}

# check_lines OPTION...: a replica of q executes batch lines, once it has joined. Its last line shows their order.
check_lines() {
	mkfifo lines
	exec {in}<>lines
	ready mosaik-pqueue serve q - --in-memory "$@" <lines >out 2>err
	printf '%s\n' 'push 5 a x' 'push 1 a y' 'push 4 a x' 'push 5 b x' 'push 3 b y --replace' 'push 5 c x' 'push 1 c x' 'rm c' \
		'push 1 a y --replace --if-absent' ls >&"$in"
	eventually prints $'3\tb\ty\n4\ta\tx' cat out
	grep -q 'line 2 of stdin: a job with this key has another value' err
	prints $'line 2 \nline 9 ' eval "grep -o 'line [0-9]* ' err | sort"
}

@test "a push replaces only an equal job, in one write, and a load replaces none" {
	replicas pqueue q a
	check_load
	check_commands
	gateway g
	check_gateway
	check_lines --lan
}

@test "a full queue refuses a batch line without --evict" {
	background mosaik-pqueue serve q - --in-memory --expect 1 --capacity 1 >out 2>err \
		<<<$'push 1 a x\npush 2 b x\nadd 2 x\nls\npush 3 c x --evict\nls'
	eventually prints $'1\ta\tx\n3\tc\tx' cat out
	[ "$(grep -c 'line [23] of stdin: the queue is full.*--evict' err)" = 2 ]
	grep -q "evicted job 'a'" err
}

@test "retry - reads its keys as rm - does, and fails unless it has requeued them all" {
	replicas pqueue q a -- -T u64:str:str
	for key in a b c d $'two\nlines' -; do mosaik-pqueue push q 1 "$key" x; done
	mosaik-pqueue work q --attempts 1 -P 6 -c 6 -- false
	mosaik-pqueue retry q - </dev/null
	run -65 mosaik-pqueue retry q - <<<$'a\n\xff'
	run -64 mosaik-pqueue retry q a - </dev/null
	run -64 mosaik-pqueue retry q - --all </dev/null
	run -64 mosaik-pqueue ls q --failed --desc
	prints 6 mosaik-pqueue len q --failed
	printf '\xef\xbb\xbfa\r\na\r\n' | mosaik-pqueue retry q -
	run -1 mosaik-pqueue retry q - <<<$'a\nb\nmissing'
	[[ $output == *'requeued 1 of 3 jobs'* ]]
	gateway g
	post 404 pqueue/q/retry '{"keys":["c","missing","c"]}' '*requeued 1 of 2 jobs*'
	prints $'a\nb\nc' mosaik-pqueue ls q -o key
	mosaik-pqueue ls q --failed -o key -0 | mosaik-pqueue retry q - -0
	prints 6 mosaik-pqueue len q
	run -124 mosaik-pqueue retry q - -W 1 <>silence
}
