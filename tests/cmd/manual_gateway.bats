#!/usr/bin/env bats
# Runs the examples of mosaik-gateway(1).
load helper
load typist

teardown() { leave; teardown_network; }

page=$BATS_TEST_DIRNAME/../../man/mosaik-gateway.1

@test "DESCRIPTION with curl" {
	use_own_config
	sed "s/mosaik bootstrap --detach/& -b $(free_address)/" "$page" >page.1
	try page.1 DESCRIPTION
	eventually is_ready '$'
	run -1 grep -a '"error"' here.screen
}
