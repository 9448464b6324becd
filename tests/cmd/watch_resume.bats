#!/usr/bin/env bats
# watch --from, with versions and cursors.
# tests/run: sanitized
# shellcheck disable=SC2154  # helper.bash sets pid
load helper
load gateway

serve() { # KIND
	background "mosaik-$1" serve s -q --expect 1 </dev/null
	server=$pid
}

watch() { mosaik-map watch s -W "$(scaled 20)" "$@"; }
put() { mosaik-map put s -w "$(scaled 20)" "$@"; }
has() { [ "$(cat "$1")" = "$2" ]; }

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
	run -65 watch a --from "$of_key" -c 1
	[ "$(watch a --initial --from "$of_key" -c 1 -o value)" = 7 ]
	read -r op cursor < <(watch --from "$cursor" -c 1 -o op,cursor)
	[ "$op" = reset ]
	[ "$(watch --from "$cursor" -c 1 -o op)" = put ]
}

@test "a version past the end gives a reset, or status 65 for a single value" {
	for kind in map set vec cell once pqueue; do serve "$kind"; done
	for kind in map set vec pqueue; do
		[ "$("mosaik-$kind" watch s -w "$(scaled 20)" --from 99 -c 1 -o op)" = reset ]
	done
	for kind in cell once; do
		run -65 "mosaik-$kind" watch s -w "$(scaled 20)" --from 99
		[[ $output == *"error[gap]"*"--from 99: $kind 's'"* ]]
	done
	next=$(($(put a 1 --print-version) + 1))
	run -65 watch a --from "$((next + 1))"
	ready mosaik-map watch s --from "$((next + 1))" -o op,value >ahead
	eventually grep -q reset ahead
	ready mosaik-map watch s a --from "$next" -o op,value >exact
	put a 2
	eventually has ahead $'reset\t\nput\t2'
	eventually has exact $'put\t2'
}

@test "an index past the end of a log gives status 65, and the next index does not" {
	background mosaik-group join g -q --expect 1 </dev/null >/dev/null
	mosaik-group propose g one -w "$(scaled 20)"
	for mode in -q --local --follow; do
		run -65 mosaik-group log g "$mode" --from 3
		[[ $output == *"past the end of the log, whose next index is 2"* ]]
	done
	run -0 mosaik-group log g --from 2
	[ -z "$output" ]
	background mosaik-group log g --follow --from 2 >followed
	mosaik-group propose g two
	eventually has followed two
}

@test "a watch of one key fails if the changes of --from are gone, but reads the value again once it runs" {
	serve map
	put a saved
	mosaik-backup -q save file
	version=$(put a later --print-version)
	ready mosaik-map watch s a --from "$version" -o value >running
	eventually has running later
	mosaik-backup restore file s
	eventually has running $'later\nsaved'
	run -65 --separate-stderr watch a --from "$version" -c 1
	[ -z "$output" ]
}

@test "a stopped watcher ends every process of its hook, and a hook that succeeds may leave one" {
	is_gone() { ! grep -qs '^State:.[^Z]' "/proc/$(<"$1")/status"; }
	serve map
	put a 1
	echo 'echo $$ >"$1.new" && mv "$1.new" "$1" && exec tail -f /dev/null' >step
	watch --initial -c 1 -- sh -c 'sh step spared >/dev/null 2>&1 3>&- &'
	background mosaik-map watch s --initial -- sh -c 'timeout 600 sh step stopped; true'
	eventually test -e stopped -a -e spared
	kill "$pid" && status_of "$pid"
	eventually is_gone stopped
	run -1 is_gone spared
	kill "$(<spared)"
}
