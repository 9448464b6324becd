#!/usr/bin/env bats
# A short run of tests/soak/pool.
# tests/run: long
load helper

@test "stores are created and destroyed while hosts and the registry fail" {
	run "$BATS_TEST_DIRNAME/../soak/pool" "$MOSAIK_BIN/.." 30 3>&-
	[ "$status" -ne 77 ] || skip "needs root, ip and nft"
	echo "$output"
	[ "$status" = 0 ]
}
