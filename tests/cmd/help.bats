#!/usr/bin/env bats
# The help for one verb, the options that completions offer for it, synonyms, and hints.
load helper

files=$BATS_TEST_DIRNAME/../../completions

verbs_of() { "$1" --list-options | sed -n 's/^subcommand //p'; }

@test "every verb has a page of its own, which describes every option that only some verbs take" {
	local path listing program verb page all option
	for path in "$MOSAIK_BIN"/mosaik-*; do
		program=${path##*/}
		[ -f "$files/bash/$program" ] || continue
		: >texts
		for verb in $(verbs_of "$program"); do
			page=$("$program" "$verb" --help)
			echo "$page"
			[[ $page == "usage: ${program/-/ } "[a-z]*" [options]"* ]]
			awk 'length > 80 || /^  -/ && !/^  -.*  +[a-z]/ && !/^  -.{25,} [a-z]/ { exit 1 }' <<<"$page"
			[[ $page == *"'$verb' is a synonym"* ]] || sed -n 2p <<<"$page" >>texts
			"$program" "$verb" --list-options >"options.$program.$verb"
			echo "$page" >"page.$program.$verb"
		done
		[ -s texts ] || continue
		[ "$(sort texts | uniq -d)" = "" ]
		all=$(verbs_of "$program" | wc -l)
		for option in $(grep -ohE -- '--[a-z-]+' "options.$program".* | sort | uniq -c | awk -v all="$all" '$1 < all { print $2 }'); do
			[ "$option" != --columns ] || continue
			for listing in $(grep -lE -- "$option( |\$)" "options.$program".*); do
				grep -qE -- "^  (-., )?$option " "page.${listing#options.}" || { echo "$listing: $option has no line"; false; }
			done
		done
	done
}

@test "all ways to ask for the help of a verb agree, and need no network" {
	unset MOSAIK_NETWORK
	run -0 mosaik map put -h
	[[ ${lines[0]} == "usage: mosaik map put "* && $output == *"--ttl DUR "* && $output != *--expect* ]]
	[ "$(mosaik help map put)" = "$output" ]
	[ "$(mosaik-map help put)" = "$output" ]
	[ "$(mosaik-map -h put)" = "$output" ]
	[ "$(mosaik-map -n get put conf a -h)" = "$output" ]
	[ "$(mosaik-map set -h)" = "$output" ]
	[ "$(mosaik help produce put)" = "$(mosaik-produce -h)" ]
	[[ $(mosaik-map watch -h) == *"--from VERSION "* && $(mosaik-map cas -h) == *"--from V "* ]]
	[ "$(mosaik version)" = "$(mosaik -V)" ]
}

@test "the help has the formats and names that a script needs" {
	local variable
	run -0 mosaik-consume --help
	[[ $output == *"--persistent "*"job ID AGAIN DATA"*"ok ID"*"--persistent-json "* ]]
	[[ $output == *"--from WHERE "*2026-01-31*@SECONDS*"--to end"*2026-01-31*"not with --as"*"--end "* ]]
	grep -E '^ {29}!= also matches records without FIELD$' <<<"$output"
	[[ $(mosaik-catalog wait -h) == *port=8080=1* && $(mosaik-stream mark -h) == *mark_str* ]]
	for variable in EVENT PEER ADDR PEER_TAGS PEER_STREAMS PEER_GROUPS PEER_HOST; do
		mosaik-catalog watch -h | grep -w "MOSAIK_$variable"
	done
}

@test "rm and del are synonyms, and a map accepts set" {
	for kind in map set vec pqueue; do
		background "mosaik-$kind" -q serve s
	done
	mosaik-map set s a 1 --ttl 1h -w "$(scaled 30)"
	printf 'set b 2\nset c 3\nrm a\n' | mosaik-map txn s
	echo b | mosaik-map rm s -
	[ "$(mosaik-map ls s)" = $'c\t3' ]
	mosaik-set add s a b -w "$(scaled 30)"
	mosaik-set del s a
	[ "$(mosaik-set ls s)" = b ]
	mosaik-vec push s a b -w "$(scaled 30)"
	mosaik-vec del s 0
	[ "$(mosaik-vec ls s)" = b ]
	mosaik-pqueue push s 1 a x -w "$(scaled 30)"
	mosaik-pqueue del s a
	[ "$(mosaik-pqueue len s)" = 0 ]
	run -64 mosaik-cell del s
	run -64 mosaik-map rm s c --ttl 1h
	[[ $output == *"--ttl does not apply to 'rm'"* ]]

	[ "$(mosaik-map members s -j | jq -c '[.up, .is_up]')" = '["yes",true]' ]
	[ "$(mosaik-map status s -j | jq -c '[.split, .is_split, .is_online, .is_changing]')" = '["no",false,true,false]' ]
	[ "$(mosaik-map status s -L -j -o confirmed)" = '{"confirmed":null,"is_confirmed":null}' ]
	[ "$(mosaik-map members s -o up)" = yes ]
}

@test "batch input accepts the synonyms" {
	background mosaik-map -q serve s - <<<$'set a 1\nset b 2\nrm a\nkeys' >printed
	eventually grep -q . printed
	[ "$(cat printed)" = b ]
}

@test "the path of a file as the network secret is refused if the file holds one" {
	mosaik-key network net
	run -64 --separate-stderr mosaik-catalog -n net id tag x
	[[ $stderr == *"-n takes the network secret itself"*--network-file* ]]
	MOSAIK_NETWORK=$PWD/net run -64 --separate-stderr mosaik-catalog id tag x
	[[ $stderr == *MOSAIK_NETWORK_FILE* ]]
	echo text >other
	run -0 --separate-stderr mosaik-catalog -n other id tag x
	[[ $stderr == *"-n names a file"*--network-file* ]]
	mkdir demo
	run -0 --separate-stderr mosaik-catalog -n demo id tag x
	[ "$stderr" = "" ]
}

# expect_options FUNCTION: it prints the options that a shell offers after the words that it gets
expect_options() {
	offers() { "$1" "${@:3}" | tr ' \t' '\n\n' | grep -qx -- "$2"; }
	offers "$1" --ttl mosaik-map put
	offers "$1" --ttl mosaik-map set conf
	offers "$1" --ttl mosaik-map -n serve put
	offers "$1" --expect mosaik-map
	offers "$1" --grace mosaik-group lock
	offers "$1" --dot mosaik-catalog graph
	offers "$1" --network mosaik-catalog graph
	offers "$1" --expires mosaik-key ticket
	run -1 offers "$1" --expect mosaik-map put
	run -1 offers "$1" --columns mosaik-map put
	run -1 offers "$1" --grace mosaik-group log
	run -1 offers "$1" --dot mosaik-catalog peers
	run -1 offers "$1" --expires mosaik-key gen
}

@test "bash offers only the options of the verb" {
	source "$files/bash/mosaik"
	offered() {
		local COMP_WORDS=("$@") COMP_CWORD=$(($# - 1)) COMPREPLY=()
		_mosaik "$1" "${COMP_WORDS[COMP_CWORD]}" "${COMP_WORDS[COMP_CWORD - 1]}"
		echo "${COMPREPLY[*]}"
	}
	in_bash() { offered "$@" --; }
	expect_options in_bash
	[ "$(offered mosaik help pq)" = pqueue ]
	[ "$(offered mosaik help map pu)" = put ]
}

@test "fish offers only the options of the verb" {
	command -v fish >/dev/null || skip "fish is not installed"
	in_fish() {
		fish --no-config -c 'set -p fish_function_path $argv[1]/functions; source $argv[1]/$argv[2].fish; complete -C $argv[3]' \
			"$files/fish" "$1" "$* --"
	}
	expect_options in_fish
}

@test "zsh offers only the options of the verb" {
	command -v zsh >/dev/null || skip "zsh is not installed"
	# Without a terminal zsh completes nothing, so the test replaces the two functions that would.
	in_zsh() {
		zsh -f -c 'file=$1; shift; words=("$@" --); CURRENT=$#words service=$1 PREFIX=--
			compadd() { print -rl -- "$@" }
			_arguments() { print -rl -- ${${${@#\(*\)}#\*}%%[+=\[]*} }
			source $file' zsh "$(grep -lE "^#compdef.* $1( |\$)" "$files"/zsh/*)" "$@"
	}
	expect_options in_zsh
}

@test "a symbolic link runs its target, even if its name contains that of another collection program" {
	ln -s "$MOSAIK_BIN/mosaik-map" "$BATS_TEST_TMPDIR/mosaik-settings"
	[ "$("$BATS_TEST_TMPDIR/mosaik-settings" -V)" = "$(mosaik-map -V)" ]
}
