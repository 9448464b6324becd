#!/usr/bin/env bats
# An operator's mistakes with tickets are reported, with advice that fits.
# shellcheck disable=SC2154  # bats and tickets.bash set variables
load helper
load tickets

# The checks of "Rotate an issuer's key" in mosaik-security(7).
# Two replicas may have only one voter, which is noted.
status_is_clean() { mosaik-status >report && ! grep note: report | grep -v below-expect; }
reads_with() { issue trial "$1" && mosaik-map get prices eth -i trial.key --ticket trial.jwt; }

# list NAME KEY...
list() { printf '%s\n' "${@:2}" >"$1.tmp" && mv "$1.tmp" "$1.keys"; }
notes() { mosaik-status -j >report && [ "$(jq -r '[.status, .notes[].note] - ["below-expect"] | join(" ")' report)" = "healthy $1" ]; }

validator() {
	# shellcheck disable=SC2016
	printf '%s\n' '#!/bin/sh' '[ ! -e broken ] || exit 2' 'echo 4000000000' >check
	chmod +x check
	rule=cmd:./check,id=badges
}

@test "the checks of a key rotation detect a wrong new key, a missed replica and a remaining old key" {
	for name in a b client; do list $name "$issuer"; done
	for name in a b; do rule=keys:$name.keys,id=office,aud=prices member $name --expect 2 -v; done
	rule=keys:client.keys,id=office,aud=prices
	first_write

	wrong=$(mosaik-key gen wrong.key)
	for name in a b; do list $name "$issuer" "$wrong"; done
	for name in a b; do eventually grep -q 'read keys=' $name.err; done
	eventually status_is_clean
	run -77 reads_with other

	list a "$issuer" "$other"
	eventually notes keys-differ
	run -1 status_is_clean
	list b "$other" "$issuer" "$other"
	list client "$issuer" "$other"
	issue client other
	eventually status_is_clean
	reads_with other

	for name in a b; do issue $name other; done
	for name in a b; do eventually grep -q 'read file=' $name.err; done
	list a "$other"
	eventually status_says "^note: keys-differ: b (.*) accepts other issuer keys for map 'prices' than a "
	eventually notes keys-differ
	list b "$other"
	eventually status_is_clean
	run -77 reads_with issuer
	reads_with other
}

@test "an invalid ticket file is a note until it is replaced" {
	member a
	first_write
	: >a.jwt
	eventually notes ticket-file
	grep -q "ticket file 'a.jwt' is invalid" report
	issue a
	eventually status_is_clean
}

@test "a failing validator is a fault, which ends with the repair although the client has left" {
	validator
	member a
	first_write
	touch broken
	issue new
	run -77 mosaik-map get prices eth -i new.key --ticket new.jwt
	eventually status_says "^fault: .*the validator of rule 'badges' keeps failing (exit status 2)"
	rm broken
	eventually mosaik-status
}

@test "a replica with a mistyped rule is advised to correct it" {
	member a --expect 2
	eventually status_says "as many replicas as --expect"
	member b --expect 2
	first_write
	rule=$issuer,aud=prices,id=typo member c --expect 2
	eventually status_says "map 'prices' on c .*; give that node the same --require-ticket rules"
	run -1 status_says "as many replicas as --expect"
}

@test "node remove without a ticket does not advise recovery just after a crash" {
	three_members
	kill -KILL "$pid_c"
	status_of "$pid_c"
	refused "the client's ticket is missing" mosaik-node remove c
	[[ $stderr != *recover* ]]
}

@test "--check warns if the daemon would fail its own rule, or lacks a command" {
	check() { run -0 mosaik-bootstrap --check -i client.key "$@"; }
	check --ticket client.jwt --serve "map prices --require-ticket $rule" --serve "group g -- cat"
	[ -z "$output" ]
	check --serve "map prices --require-ticket $rule"
	[[ $output == *"map 'prices' would not be served: "*"ticket is missing" ]]
	check --ticket client.jwt --serve "map prices --require-ticket $issuer,aud=wages"
	[[ $output == *"is for another audience" ]]
	check --serve "group g -- ./absent" --serve "group h -- absent"
	[[ $output == *"cannot run the command './absent'"*"'absent' is not in PATH" ]]
	validator
	check --raw-ticket client.jwt --serve "map prices wages --require-ticket $rule"
	[ -z "$output" ]
	sed -i 's/$/\r/' check
	check --raw-ticket client.jwt --serve "map prices --require-ticket $rule"
	[[ $output == *"would not be served"* ]]
	run -78 mosaik-bootstrap --check --serve "map prices --require-ticket cmd:./absent,id=badges"
}

@test "a reload names the options that need a restart" {
	printf '%s\n' "identity client.key" "name a" "no-relay" >conf
	ready mosaik-bootstrap -b 127.0.0.1:0 --config conf >/dev/null 2>a.err
	printf '%s\n' "no-relay" "tag new" "ticket client.jwt" "identity client.key" "serve map open" >conf
	kill -HUP "$pid"
	eventually grep -q "'name' was removed; restart" a.err
	grep -q "'ticket' has changed; restart" a.err
	[ "$(grep -c 'restart the daemon' a.err)" = 2 ]
}

@test "a query names a CMD that is not running" {
	ready mosaik-bootstrap -b 127.0.0.1:0 --serve "group g --lan -- false" >/dev/null 2>a.err
	is_explained() { mosaik-group query g total 2>&1 | grep "error.busy.*CMD of the contacted member is not running"; }
	eventually is_explained
}
