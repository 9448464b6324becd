#!/usr/bin/env bats
# One short seed of the memory soak, tests/soak/pressure. It has limits of 128 MiB, all kinds of stores and every activity.
# tests/run: long
load helper

@test "three daemons stay within their memory limits during overlapping activities" {
	[ -z "$SANITIZED" ] || skip "measures memory"
	"$BATS_TEST_DIRNAME/../soak/pressure" "$MOSAIK_BIN/.." --first 1 --seeds 1 --seconds 40 3>&-
}
