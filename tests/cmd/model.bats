#!/usr/bin/env bats
# A short run of the model test. tests/README.md describes long runs.
load helper

@test "random stops, restarts and faults violate no delivery guarantee" {
	run "$BATS_TEST_DIRNAME/../model/run" "$MOSAIK_BIN" --first 5 --rounds 6 --jobs 6
	echo "$output"
	[ "$status" = 0 ]
	[[ ${lines[-1]} == "6 rounds, 0 failed, "* ]]
}

@test "the model test fails if consumers filter out records that they should receive" {
	mkdir faulty
	ln -s "$MOSAIK_BIN/mosaik-produce" faulty/
	cat >faulty/mosaik-consume <<-EOF
		#!/bin/bash
		exec "$MOSAIK_BIN/mosaik-consume" --ack --where class=a "\$@"
	EOF
	chmod +x faulty/mosaik-consume
	TMPDIR=$PWD run "$BATS_TEST_DIRNAME/../model/run" faulty --seed 521
	echo "$output"
	[ "$status" = 1 ]
	[[ $output == *"seed 521: guarantee 1: "*" are missing"* ]]
	grep -q . mosaik-model-521.*/script
}
