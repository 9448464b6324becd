#!/usr/bin/env bats
# Every verb accepts the operands that -h shows. No node runs, so an accepted command fails later, with a status other than 64.
# tests/run: main
load helper

# forms_of OPERANDS: prints them with and without the optional parts, with each alternative, and with repeated operands.
forms_of() {
	sed -E 's/ \| /\n/g; s/(--[a-z]+) ([A-Z])/\1=\2/g' <<<"$1" |
		sed -E 'h; s/\[[^]]*\]//g; s/\.\.\.//g; p; g; s/[][]//g; s/([A-Z]+)\.\.\./\1,\1_2/g' |
		sed -E 'h; s/\|[^ ]*//g; p; g; s/[^ ]*\|//g' | tr , ' ' | sort -u
}

# Replaces each placeholder on stdin by a valid value. Any other word is a valid name as it is.
with_values() {
	sed -E "s/\b(N|INDEX|LENGTH|PRIO|LOW|WHERE)(_2)?\b/1/g; s/HIGH/2/; s/LIMIT_2/unfinished/; s/LIMIT/1G/; s/LIMIT/1d/; s/KIND/tag/; s/CMD/true/
		s/NAME/name/; s/PEER|HISTORY/$peer/"
}

# Prints the options without which a verb has nothing to do.
required_options() { # PROGRAM VERB OPERANDS
	case "${1#mosaik-} $2 $3" in
	'access issue '* | 'access invite '*) echo --allow all ;;
	'catalog wait '*) echo --peers 1 ;;
	'group wait '*) echo --leader ;;
	'stream serve '*) echo --data data --keep 1G ;;
	*' edit '*) echo --replicas 1 ;;
	*' cas '*) echo --from 1 --to 2 ;;
	*' recover '*) echo --data data ;;
	esac
}

try_verb() { # PROGRAM VERB OPERANDS
	local form status words timeout=()
	[[ $("$1" "$2" --list-options) != *--timeout* ]] || timeout=(-W 1ms)
	while read -r form; do
		read -ra words <<<"$(required_options "$1" "$2" "$form") $form"
		status=0
		"$1" "$2" "${timeout[@]}" "${words[@]}" </dev/null >/dev/null 2>said || status=$?
		((status != 64 && status < 126)) || echo "$1 $2 ${words[*]}: status $status: $(head -n 1 said)"
	done < <(forms_of "$3" | with_values)
}

@test "the operands of a help line expand to every form" {
	[ "$(forms_of 'A [B] C...|--all | D' | tr -s ' ' | paste -sd ';')" = 'A --all;A C;A B --all;A B C C_2;D' ]
	[[ $(try_verb mosaik-pqueue dismiss 'STORE KEY...') == *'status 64'* ]]
}

@test "every verb has one aligned line in --help, and accepts the operands of that line" {
	local program line verb operands
	export MOSAIK_NO_LOCAL=1
	peer=$(mosaik-key gen key)
	for program in "$MOSAIK_BIN"/mosaik-*; do
		program=${program##*/}
		"$program" --help | sed -n '/^Subcommands:/,/^$/s/^  //p' >verbs
		[ "$(awk '{ match($0, /  +/); print RSTART + RLENGTH }' verbs | sort -u | wc -l)" -le 1 ]
		for verb in $("$program" --list-options | sed -n 's/^subcommand //p'); do
			line=$(grep "^$verb " verbs) || { "$program" "$verb" -h | grep -q "'$verb' is a synonym" && continue; }
			read -r verb operands <<<"${line%%  *}"
			try_verb "$program" "$verb" "$operands" >>refused
		done
	done
	diff /dev/null refused
}
