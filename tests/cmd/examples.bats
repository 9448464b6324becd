#!/usr/bin/env bats
# The examples at the end of each program's manual do what they show. They are typed in order, as a reader types them.
load helper
load typist

teardown() { leave; teardown_network; }

man=$BATS_TEST_DIRNAME/../../man

# Ids, addresses and times are another reader's: here they may be any.
eval "$(declare -f rendered | sed '1s/rendered/printed/')"
rendered() { printed "$@" | sed -E 's/\b[0-9a-f]{10}\b|\b[0-9a-f]{64}$|192\.0\.2\.[79]:[0-9]+/.../g; s/(-|[0-9.]+) +[0-9]+\.[0-9]+( +[a-z0-9]+)?$/... ...\2/'; }

@test "mosaik-key(1)" {
	try "$man/mosaik-key.1" EXAMPLES
}
