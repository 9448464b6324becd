#!/usr/bin/env bats
# watch --from, with versions and cursors.
# tests/run: sanitized
load helper
load gateway

serve() { # KIND
	background "mosaik-$1" serve s -q --expect 1 </dev/null
	server=$pid
}

watch() { mosaik-map watch s -W "$(scaled 20)" "$@"; }
put() { mosaik-map put s -w "$(scaled 20)" "$@"; }

@test "a cursor resumes inside a version, in the command and in the gateway" {
	serve map
	printf '%s\t1\n' a b c | mosaik-map load s -w "$(scaled 20)"
	[ "$(watch --from 1 -c 3 -o version | uniq | wc -l)" = 1 ]
	cursor=$(watch --from 1 -c 1 -o cursor)
	[ "$(watch --from 1 -c 1 -- printenv MOSAIK_CURSOR)" = "$cursor" ]
	[[ $(watch --from 1 -c 1 -j) != *cursor* ]]
	gateway g
	post_later map/s/watch "{\"cursor\":\"$cursor\"}" >lines
	eventually grep -q '"key":"c"' lines
	run -1 grep '"key":"a"' lines
	next=$(jq -r 'select(.key == "b").cursor' lines)
	[ "$(watch --from "$cursor" -c 1 -o cursor)" = "$next" ]
	[ "$(watch --from "$next" -c 1 -o key 2>&1)" = c ]
	run -64 watch --from "$cursor" --prefix a
	run -64 watch --from "${cursor%?}"
	run -64 mosaik-map watch other --from "$cursor"
}

@test "with --initial, a cursor repeats the entries only in another history, even at a higher version" {
	serve map
	put a 1
	put b 2
	watch --initial -c 2 -o cursor >cursors
	[ -z "$(head -n 1 cursors)" ]
	cursor=$(tail -n 1 cursors)
	put c 3
	[ "$(watch --initial --from "$cursor" -c 1 -o key)" = c ]
	of_key=$(watch a --initial -c 1 -o cursor)
	kill "$server"
	status_of "$server"
	serve map
	for value in 4 5 6 7; do put a "$value"; done
	[ "$(watch --initial --from "$cursor" -c 2 -o op,value | xargs)" = 'reset put 7' ]
	[ "$(watch a --from "$of_key" -c 1 -o value)" = 7 ]
	read -r op cursor < <(watch --from "$cursor" -c 1 -o op,cursor)
	[ "$op" = reset ]
	[ "$(watch --from "$cursor" -c 1 -o op)" = put ]
}

@test "a version in the future causes a warning in every kind, and the next version does not" {
	kinds=(map set vec cell once pqueue)
	background mosaik-group join g -q --expect 1 </dev/null >/dev/null
	for kind in "${kinds[@]}"; do serve "$kind"; done
	for kind in "${kinds[@]}"; do
		ready "mosaik-$kind" watch s -w "$(scaled 20)" --from 99 2>"$kind.err"
		grep "from 99 is in the future: $kind 's'" "$kind.err"
	done
	ready mosaik-map watch s --from "$(($(put a 1 --print-version) + 1))" 2>next.err
	[ ! -s next.err ]
	background mosaik-group log g -w "$(scaled 20)" --follow --from 99 2>log.err
	eventually grep 'in the future' log.err
}
