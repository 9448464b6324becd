#!/usr/bin/env bats
# Consumers that share the work: mosaik-consume --as.
# tests/run: main
# tests/run: sanitized
load helper

# worker FILE COMMAND...: one of the crew, in the background.
worker() {
	local out=$1
	shift
	ready_before mosaik-consume -e --as crew jobs "$@" >"$out" 2>"$out.err"
}

@test "nine jobs for three workers are done nine times, and one that takes long holds nobody back" {
	mkfifo gate
	for n in 1 2 3; do
		worker done.$n -- sh -c 'read -r n; [ "$n" != 1 ] || read -r go <gate; echo "$n"'
		workers[$n]=$pid
	done
	background mosaik-produce --min-consumers 3 jobs < <(seq 9)
	producer=$pid
	eight() { [ "$(cat done.? | wc -l)" = 8 ]; }
	eventually eight
	echo go >gate
	status_of "$producer"
	[ "$exit_status" = 0 ]
	[ "$(cat done.? | sort -n)" = "$(seq 9)" ]
	for n in 1 2 3; do
		status_of "${workers[$n]}"
		[ "$exit_status" = 0 ]
	done
}

@test "a job whose worker is killed is done by another, and marked; one that fails is tried again, and given up" {
	worker one -- sh -c 'read -r n; echo "$n"; exec tail -f /dev/null'
	victim=$pid
	background mosaik-produce --retry 2 --undelivered left jobs < <(printf '%s\n' first bad last) 2>err
	producer=$pid
	eventually grep -q first one
	kill -KILL "$victim"
	worker two -- sh -c 'read -r n; [ "$n" != bad ] || exit 1; echo "$n $MOSAIK_AGAIN"'
	status_of "$producer"
	[ "$exit_status" = 0 ]
	[ "$(sort two)" = $'first 1\nlast ' ]
	[ "$(cat left)" = bad ]
	grep -q "record 1 is dead-lettered: it failed 2 times" err
}

@test "without a command, workers share what they write; the name keeps its place" {
	mkfifo feed
	exec 8<>feed    # both ends: opening one alone would block
	background mosaik-produce jobs <feed 2>err
	producer=$pid
	seq 5 >&8
	mosaik-consume -c 3 --as crew jobs >a
	eventually grep -q "waiting for one" err
	worker b
	worker c
	seq 6 100000 >&8
	exec 8>&-
	status_of "$producer"
	[ "$exit_status" = 0 ]
	cmp <(cat a b c | sort -n) <(seq 100000)
}

@test "--replies: the answers come in the order of the questions, whoever dies; what failed for good has an empty one" {
	for n in 1 2 3 4; do
		ready_before mosaik-consume -e --reply double -- sh -c 'read -r n; [ "$n" != 40 ] && echo $((n * 2))' 2>/dev/null
	done
	background mosaik-produce --retry 2 --replies double < <(seq 100) >answers 2>err
	producer=$pid
	eventually test -s answers
	kill -KILL "${children[0]}"
	status_of "$producer"
	[ "$exit_status" = 65 ]
	[ "$(wc -l <answers)" = 100 ]
	cmp <(sed 40d answers) <(seq 2 2 200 | sed 40d)
	run -64 mosaik-consume --reply double
}
