#!/usr/bin/env bats
# -h fits on one screen, and its examples work when a new user pastes them.
# shellcheck disable=SC2154  # helper.bash sets pid
load helper
load tdx_guest

programs() { for path in "$MOSAIK_BIN"/mosaik-*; do echo "${path##*/}"; done; }
verbs_of() { "$1" --list-options | sed -n 's/^subcommand //p'; }

# Writes the -h of the launcher, and then that of each program, followed by those of its verbs.
setup_file() {
	local program verb
	export pages=$BATS_FILE_TMPDIR/pages
	{
		mosaik -h
		for program in $(programs); do
			"$program" -h
			for verb in $(verbs_of "$program"); do "$program" "$verb" -h; done
		done
	} >"$pages"
}

@test "each -h has at most 40 lines of 80 columns, and names what it does not describe" {
	local program word page
	awk '/^usage:/ { title = $0; n = 0 } ++n == 41 || length > 80 { print title; bad = 1 } END { exit bad }' "$pages"
	for program in $(programs); do
		page=" $("$program" -h | tr '\n,[' '   ') "
		for word in $("$program" --help | sed -nE '/^(Subcommands|Options|Common options):/,$s/^  (-., )?([-a-z]+).*/\2/p'); do
			[[ $page == *" $word "* ]] || { echo "$program -h lacks $word" && false; }
		done
	done
}

@test "-h and the examples of the manual spell each command in one way" {
	local top=$BATS_TEST_DIRNAME/../.. other='(^|[$|(&;:] ?|^ +)mosaik-[a-z]+ [-a-z[A-Z]|mosaik produce [^|]*-R\b'
	run -1 grep -E "$other" "$pages"
	sed -n '/^ *```[a-z]/,/^ *```$/p' "$top"/{README.md,cmd/mosaik-group/README.md,man/*.md} >examples
	sed -n '/^\.Bd -literal/,/^\.Ed/p' "$top"/man/*.1 >>examples
	run -1 grep -E "$other" examples
}

# The other host has a home directory of its own.
ssh() { mkdir -p "$1" && HOME=$PWD/$1 MOSAIK_RUNTIME_DIR=$PWD/$1/run MOSAIK_NAME=$1 "${@:2}"; }

# share LINE: runs a line with --share, and sets $code.
share() {
	background bash -o pipefail -c "$1" 2>share.err
	eventually grep -q mosaik-code- share.err
	code=$(grep -o 'mosaik-code-[^ ]*' share.err)
}

paste_line() { # LINE
	local status=0
	case $1 in
	*--share) share "$1" && mosaik consume "$code" >received && [ -s received ] ;;
	*CODE*) share 'echo hello | mosaik produce --share' && eval "${1/CODE/$code}" ;;
	*'&') background bash -c "exec ${1%&}" >/dev/null && return ;;
	*)
		timeout "$(scaled 40)" bash -o pipefail -c "$(declare -f ssh); $1" >/dev/null 2>line.err 3>&- 4>&- || status=$?
		adopt_detached line.err || true
		return "$status"
		;;
	esac && status_of "$pid" && [ "${exit_status:?}" = 0 ]
}

@test "every example of every -h works in an empty home directory, beginning with the daemon" {
	local line lines
	use_own_config
	start_guest guest
	unset MOSAIK_IN_MEMORY XDG_CONFIG_HOME XDG_STATE_HOME
	export HOME=$PWD
	mapfile -t lines < <(awk '/^usage:/ { is_example = $4 !~ /^[a-z]/; next }
		/^$/ { is_example = 0 }
		(sub(/^  Example: /, "") || is_example && sub(/^  /, "")) && !/^#/ && !seen[$0]++' "$pages")
	[[ ${lines[0]} == 'mosaik bootstrap --detach' && ${#lines[@]} -gt 50 ]]
	for line in "${lines[@]}"; do
		echo "\$ $line"
		paste_line "$line" </dev/null
	done
}
