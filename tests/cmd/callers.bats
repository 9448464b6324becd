#!/usr/bin/env bats
# A command line has one effect and one exit status, whatever starts it and whatever reads its output.
# shellcheck disable=SC2016  # the rows are expanded when they run
load helper

# Each of these runs the command line in $1, and exits with its status.
interactive() { printf '%s\n' "set -o pipefail; $1; exit" | TERM=dumb script -qec 'bash --norc --noprofile -i' /dev/null; }
terminal() { SHELL=$BASH script -qec "set -o pipefail; $1" /dev/null </dev/null; }
detached() { setsid -w bash -o pipefail -c "$1" </dev/null; }

# The set-ups and probes use $s, which is the name of a new stream or store.
spool() {
	seq 3 | mosaik-produce --data d --enqueue "$s"
	ready mosaik-produce --data d --follow "$s" </dev/null
	eventually sh -c 'mosaik-consume --last 1 "$s" | grep -x 3'
}
memory() { ready mosaik-produce --linger inf "$s" < <(seq 3); }
raw_rest() {
	seq 20000 >input
	ready mosaik-produce -F raw --max-record 64K --keep 1M --linger inf "$s" <input
	mosaik-consume -F raw -c 1 "$s" >first
}
stream() {
	ready mosaik-stream serve "$s" --keep all --expect 1 --lan --data replica
	seq 3 | mosaik-produce --replicated -w "$(scaled 60)" "$s"
}
group() { stream && mosaik-consume --as g --from begin -c 3 "$s"; }
map() { ready mosaik-map serve "$s" --expect 1 --lan; }
queue() {
	ready mosaik-pqueue serve "$s" --expect 1 --lan
	mosaik-pqueue push "$s" 1 job old -w "$(scaled 60)"
}
out() { cat out; }
values() { mosaik-pqueue ls "$s" | cut -f 3; }
spooled() {
	background mosaik-produce --data d "$s" </dev/null >&2
	mosaik-consume -e "$s" | tr '\0\n' 0n
}

row() { # SET_UP LINE STATUS MESSAGE PROBE EFFECT
	local caller
	local -A started
	rows=$((${rows:-0} + 1))
	for caller in interactive terminal detached; do
		export s=$caller$rows
		mkdir "$BATS_TEST_TMPDIR/$s" && cd "$BATS_TEST_TMPDIR/$s" || return
		eval "$1" >set-up.err 2>&1
		background "$caller" "$2" >screen.err 2>&1
		started[$s]=$pid
	done
	for s in "${!started[@]}"; do
		cd "$BATS_TEST_TMPDIR/$s" || return
		status_of "${started[$s]}"
		eval "$5" >effect
		[[ $exit_status == "$3" && $(<screen.err) == *"$4"* && $(xargs <effect) == "$6" ]] ||
			{ echo "$s: $2: status $exit_status, effect '$(xargs <effect)'" && return 1; }
	done
}

@test "a read consumes for every caller and every reader" {
	row spool 'mosaik-consume --to end $s >out' 64 'add --peek' 'mosaik-consume -c 3 $s' '1 2 3'
	row spool 'mosaik-consume --ack --to end $s >out' 0 '' out '1 2 3'
	row spool 'mosaik-consume --prefix 2 -c 1 $s >out' 64 'filtered out; add --peek' out ''
	row spool 'mosaik-consume -c 1 $s' 0 '' 'mosaik-consume -c 1 $s' 2
	row 'ready mosaik-produce --data d --linger inf -m 1 $s' 'mosaik-consume -e $s | gzip >out' 0 '' 'zcat <out' 1
	row 'ready mosaik-produce --data d --linger inf -m 1 $s' 'mosaik-consume -e $s >/dev/null' 0 '' : ''
	row memory 'mosaik-consume -e $s | tail -n +2 >out' 0 '' out '2 3'
	row memory 'mosaik-consume -e $s | sort | head -n 1 >out' 0 '' out 1
	row memory 'mosaik-consume -e --as g $s | wc -l >out' 0 '' out 3
	row raw_rest 'mosaik-consume -e -F raw $s >out' 65 'not exactly one raw input' 'cat first out | wc -l' 20000
}

@test "the exit status of a job decides its outcome for every caller" {
	row queue 'mosaik-pqueue push $s 1 job new' 1 'use --replace' values old
	for worker in 'mosaik-pqueue take $s' 'mosaik-pqueue work $s -c 1'; do
		row queue "$worker -- echo ran >out" 0 'did not read the record' 'out; values' ran
		row queue "$worker -- echo {} >out" 0 'did not read the record' 'out; values' '{}'
		row queue "$worker -- sh -c 'while read -r j; do echo \$j; done' >out" 0 '' 'out; values' old
	done
	row queue 'mosaik-pqueue work $s -c 1 --arg -- sh -c :' 64 'add the word sh' values old
	row queue 'mosaik-pqueue work $s -c 1 --retry 0 -- sh -c ./nosuch' 0 'marking it as failed' \
		'mosaik-pqueue dump $s | jq -r .mosaik.state' failed
	for worker in 'mosaik-consume -e $s' 'mosaik-consume -e --as g $s'; do
		row memory "$worker -- echo {} >out" 0 'did not read the record' out '{} {} {}'
	done
	row memory 'mosaik-consume -e $s -- sh -c "echo ran; ./nosuch" >out' 65 'not acknowledged' out ran
}

@test "doubtful input has the same effect for every caller" {
	row stream 'mosaik-stream trim $s -- -0.001' 64 'has no unit' 'mosaik-stream info $s -o records' 3
	row stream 'mosaik-consume --from -3600 --to end $s >out' 64 'or end-3600 for records' 'cat out' ''
	row spool 'mosaik-produce --data d --rewind g=-5 $s' 64 'has no unit' : ''
	row map 'printf "key\tvalue\n" | mosaik-map load $s -w 1h' 0 'has the names of the columns' 'mosaik-map keys $s' key
	row : 'printf "a\0b" | mosaik-produce --data d --enqueue $s' 0 '-F raw on both sides' spooled a0bn
	row : 'mosaik-produce --data d --enqueue -m a -m b $s' 64 'for several records' 'find . -name d' ''
	row : 'mosaik-produce --data d --enqueue -F whole $s </dev/null' 0 'omit -F' spooled n
	start_lock_server
	row : 'mosaik-group lock -w 60 $s -- echo ran >out' 0 'use -W' out ran
	row : 'mosaik-group lock -- nice echo ran >out' 0 "in the place of the lock's name" out ran
	row : 'MOSAIK_PEERS= mosaik-group lock -n /var/lock/x $s --try -- echo ran >out' 69 'no lock server' out ''
	row 'echo "tag eu, us" >conf' 'mosaik-bootstrap --config conf --check' 0 'the comma is part of the tag' : ''
}

@test "a producer gives up on a failed consumer for every caller" {
	row 'ready_before mosaik-consume --strict $s -- false' 'seq 3 | mosaik-produce $s' 69 '' : ''
}
