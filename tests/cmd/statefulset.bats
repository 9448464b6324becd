#!/usr/bin/env bats
# The StatefulSet of cmd/package/kubernetes.yml, in namespaces. tests/soak/volumes replaces all volumes by default.
# tests/run: long
load helper

replace_one() {
	run "$BATS_TEST_DIRNAME/../soak/volumes" "$MOSAIK_BIN/.." 1 "$@" 3>&-
	[ "$status" -ne 77 ] || skip "needs root, ip and nft"
	echo "$output"
	[ "$status" = 0 ]
}

@test "the next pod may stop as soon as a pod with an empty volume is ready" {
	replace_one
}

@test "readiness also waits for the vote in the lock group" {
	replace_one locks
}
