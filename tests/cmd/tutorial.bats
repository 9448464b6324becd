#!/usr/bin/env bats
# Types the examples of the README, mosaik(1), mosaik-key(1), the tutorial and the order book in order, and checks their output.
# tests/run: sanitized
load helper
load typist

teardown() { leave; teardown_network; }

man=$BATS_TEST_DIRNAME/../../man
readme=$BATS_TEST_DIRNAME/../../README.md

# Removes prompts and empty lines, and reduces white space to single blanks.
squeeze() { sed -E 's/^ *([a-z]?\$ )?//; s/ +/ /g; s/ $//; /^$/d'; }

@test "README.md: every command succeeds in two shells, and the data survives a restart" {
	sit_as_new_user
	type_line '$' "set -o pipefail; trap 'echo error[status]' ERR"
	try "$readme"
	[ "${#shell[@]}" = 2 ]
	run -1 grep -a 'mosaik-group: warning' here.screen
	cmp here/photos/cat.jpg b/photos/cat.jpg
	cat >restart.md <<-'END'
		# Restart
		```console
		$ kill $(grep -aom 1 'kill [0-9]*' ../here.screen | tr -dc 0-9)
		$ mosaik bootstrap --detach
		c7a1...@192.0.2.10:6677
		$ mosaik map get conf motd -w 1m
		hello
		```
	END
	try restart.md
}

@test "mosaik-pool(7)" {
	sit_as_new_user
	try "$man/mosaik-pool.7.md"
	eventually is_ready '$'
}

@test "README.md: the first example comes within 150 words" {
	[ "$(sed '/^```/,$d' "$readme" | wc -w)" -le 150 ]
	[ "$(grep -m 1 '^```' "$readme")" = '```console' ]
}

@test "mosaik(1)" {
	try "$man/mosaik.1" DESCRIPTION
}

@test "mosaik-key(1)" {
	try "$man/mosaik-key.1" DESCRIPTION
	[ "$(grep -ac "$(mosaik-key pub here/.config/mosaik/node.key)" here.screen)" = 2 ]
}

@test "mosaik-tutorial(7)" {
	sit_as_new_user
	try "$man/mosaik-tutorial.7.md"
	eventually is_ready '$'
}

@test "the order book example" {
	try "$man/../cmd/mosaik-group/README.md"
	eventually is_ready '$'
}

@test "the examples of the guides can be pasted from man and mandoc" {
	local guide
	for guide in "$man"/*.md; do
		"$man/../cmd/package/guide" "$guide" 0 >page
		examples "$guide" | cut -f 3- | expand | squeeze >typed
		mandoc -Tutf8 page | col -bx | squeeze >shown
		run ! grep -vxFf shown typed
		command -v groff >/dev/null || continue
		groff -t -man -k -Tutf8 -P-cbou page | squeeze >shown
		run ! grep -vxFf shown typed
	done
}

@test "the typist accepts only whole lines that were printed after the command" {
	# shellcheck disable=SC2034  # used by typist.bash
	declare -A screen=([t]=screen) since=([t]=9)
	printf 'earlier\n%s12ab  [a.b] (c|d) \\ {1}\r\nlast' "$mark_ready" >screen
	appears t '  12ab [a.b]   (c|d) \ {1}'
	appears t 'ff... (c|d) ...'
	appears t last
	for text in earlier las 12ab '... [a.c] ...' '... (c|e) ...' 'l.st'; do run ! appears t "$text"; done
}
