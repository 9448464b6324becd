#!/usr/bin/env bats
# The recorded command line. After an intended change, run tests/cmd/interface --write BUILD/bin.
load helper

@test "the programs have the recorded options and subcommands, and refuse the recorded operand counts" {
	"$BATS_TEST_DIRNAME/interface" "$MOSAIK_BIN" | diff "$BATS_TEST_DIRNAME/interface.txt" -
}

@test "the record accepts a new option, but not the loss of an option or a program" {
	mkdir bin
	cp "$BATS_TEST_DIRNAME/interface" .
	printf '#!/bin/sh\necho "-h --help"\necho --new\n' >bin/mosaik
	chmod +x bin/mosaik
	echo 'mosaik -h --help' >interface.txt
	./interface --write bin
	[ "$(cat interface.txt)" = $'mosaik -h --help\nmosaik --new' ]
	for line in 'mosaik --gone' 'mosaik-gone -h --help'; do
		echo "$line" >interface.txt
		run -1 ./interface --write bin
		[ "$output" = "missing or moved: $line" ]
		[ "$(cat interface.txt)" = "$line" ]
	done
}
