#!/usr/bin/env bats
# Lines in, JSON out: what -j and -F mean to each subcommand of mosaik-group.
load helper
load group_helper

setup() { group_setup; }

echoes() { # a machine that answers with what it was asked
	local what id text
	while IFS=$'\t' read -r what id text; do
		case $what:$text in
		query:no) printf 'err\t%s\t"no"\n' "$id" ;;
		query:rude) printf 'err\t%s\ttwo\\r\\nlines \033[2J\n' "$id" ;;
		*) printf 'ok\t%s\t%s\n' "$id" "${text#*$'\t'}" ;; # behind the term
		esac
	done
}

@test "query -j prints one object, for an answer and for a refusal" {
	export -f echoes
	member a --expect 1 -- bash -c echoes
	mosaik-group wait g --leader -W "$(scaled 20)"
	run -0 mosaik-group query -j g 'a "b"'
	[ "$output" = '{"result":"a \"b\"","index":0}' ]
	run -65 --separate-stderr mosaik-group query -j g no
	[ "$output" = '{"error":"\"no\"","index":0}' ]
	run -65 --separate-stderr mosaik-group query g rude
	# shellcheck disable=SC2154
	[ "$stderr" = 'mosaik-group: error[refused]: two\r\nlines \x1b[2J' ]
	run -0 mosaik-group query g 'a "b"'
	[ "$output" = 'a "b"' ]
}

@test "propose: plain lines in and JSON out, or JSON both ways" {
	export -f echoes
	member a --expect 1 -- bash -c echoes
	mosaik-group wait g --leader -W "$(scaled 20)"
	run -0 mosaik-group propose -F lines -j g - < <(printf 'build 17\n{"data":"x"}\n')
	[ "$output" = $'{"index":1,"result":"build 17"}\n{"index":2,"result":"{\\"data\\":\\"x\\"}"}' ]
	run -0 mosaik-group propose -F null -j g - < <(printf 'a\0')
	[ "$output" = '{"index":3,"result":"a"}' ]
	run -65 mosaik-group propose -j g - <<<'{"id":7,"data":"x"}'
	[[ $output == *'the member "id" would be dropped'* ]]
	run -0 mosaik-group propose -j g - <<<'{"data":"x"}'
	[ "$output" = '{"index":4,"result":"x"}' ]
	run -65 mosaik-group propose -j g - <<<'build 17'
	[[ $output == *"use -F lines -j to read plain lines" ]]
}

@test "join and log: plain lines in and JSON out" {
	mkfifo input
	background mosaik-group -q --lan -F lines -j join g --expect 1 <>input >log 2>err
	mosaik-group wait g --leader -W "$(scaled 20)"
	echo 'build 17' >input
	eventually grep -q 'build 17' log
	[ "$(jq -r '"\(.index) \(.data)"' log)" = "1 build 17" ]
	[ "$(mosaik-group log -j g)" = "$(cat log)" ]
	[ "$(mosaik-group log -F lines -j g)" = "$(cat log)" ]
	[ "$(mosaik-group log -F lines g)" = "build 17" ]
}
