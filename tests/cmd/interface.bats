#!/usr/bin/env bats
# The operands and options of every subcommand. After an intended change, write interface.txt again with tests/cmd/interface.
load helper

@test "each subcommand refuses the recorded operand counts, and has the recorded options" {
	"$BATS_TEST_DIRNAME/interface" | diff "$BATS_TEST_DIRNAME/interface.txt" -
}
