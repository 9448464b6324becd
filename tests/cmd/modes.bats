#!/usr/bin/env bats
# Each option in each mode. After an intended change, write modes.txt again with 'modes.py choices'.
load helper

refuses() { # MESSAGE PROGRAM WORD...
	run -64 "mosaik-$2" -n demo "${@:3}" </dev/null
	[[ ${lines[0]} == "mosaik-$2: error[usage]: $1"* ]]
}

@test "a subcommand refuses exactly the options that it does not list" {
	run -0 "$BATS_TEST_DIRNAME/modes.py" subcommands
	((output > 1000))
}

@test "a choice refuses the recorded options" {
	"$BATS_TEST_DIRNAME/modes.py" choices <"$BATS_TEST_DIRNAME/modes.txt" >found
	diff "$BATS_TEST_DIRNAME/modes.txt" found
}

@test "the operands choose a mode too" {
	refuses '--tee does not apply without exactly one STREAM' produce -j --tee a b
	refuses '--max-record does not apply with --collect and --replicated' produce --replicated --data d --collect a --max-record 16M b
	refuses '--ttl does not apply with entries on stdin' map put m - --ttl 1h
	refuses '--delay does not apply with entries on stdin' pqueue push q - --delay 1h
}

@test "a default value and a variable are refused too, but not an option that stays off" {
	refuses '--retry does not apply with --replicated' produce --replicated --retry 5 s
	MOSAIK_RETRY=5 refuses '--retry (from the environment) does not apply with --replicated' produce --replicated s
	MOSAIK_AS=g refuses '--peek does not apply with --as (from the environment)' consume --peek s
	refuses '--linger does not apply with --replicated' produce --replicated --linger 0 s
	MOSAIK_REPLY=0 refuses 'missing operand' consume --prefetch 0 --drain 0
	MOSAIK_AS=g refuses 'missing operand' consume --attempts 2
}
