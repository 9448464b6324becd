#!/usr/bin/env bats
# A short run of the operator test. tests/README.md describes long runs.
load helper

@test "random mistakes of an operator lose no acknowledged write" {
	run "$BATS_TEST_DIRNAME/../operators/run" "$MOSAIK_BIN" --rounds 3 --jobs 3
	echo "$output"
	[ "$status" != 77 ] || skip "needs user and network namespaces"
	[ "$status" = 0 ]
	[[ ${lines[-1]} == "3 rounds, 0 failed, "* ]]
}
