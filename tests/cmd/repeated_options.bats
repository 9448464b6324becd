#!/usr/bin/env bats
# Options that take one value, and are given twice.
load helper

refuses() { # OPTION WORD...
	run -64 mosaik "${@:2}" </dev/null
	[[ $output == *"$1 is given twice"* ]]
}

@test "a second message, name or selection is refused instead of replacing the first" {
	refuses --message produce --data d --enqueue -m a -m a s
	refuses --keep produce --data d --keep 7d --keep 1G s
	refuses --collect produce --data d --collect a --collect b s
	refuses --delete-group produce --data d --delete-group a --delete-group b s
	refuses --prefix consume --as g --prefix ERROR --prefix WARN s
	refuses --stream catalog wait --stream a --stream b
	refuses --serial access revoke ca --serial 1 --serial 2
	[ ! -e d ]
}

@test "an equal text, a later number and a later common option are accepted" {
	mosaik-produce --data d --data d --max-record 1 --max-record 1K -W 1s -W 1h -n other -n "$MOSAIK_NETWORK" --enqueue -m text s
	background mosaik-produce --data d --linger inf s </dev/null
	[ "$(mosaik-consume -c 1 s)" = text ]
}

@test "a batch line with a second value is refused" {
	printf '%s\n' 'set a' 'cas --from b --from a --to c' get >lines
	background mosaik-cell serve c - --lan --expect 1 --data d <lines >out 2>said
	eventually grep -q 'given twice' said
	eventually grep -qx a out
}
