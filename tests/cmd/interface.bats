#!/usr/bin/env bats
# The operands, options and help of every subcommand. After an intended change, write interface.txt again with tests/cmd/interface.
load helper

@test "each subcommand refuses the recorded operand counts, and has the recorded options and help" {
	"$BATS_TEST_DIRNAME/interface" | diff "$BATS_TEST_DIRNAME/interface.txt" -
}
