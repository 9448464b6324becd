# typist.bash - types the examples of a page into terminals, as its reader does, and looks for what the page shows.
#
# An example is an indented block of a manual page, or a ```console block of a Markdown file:
#
#     $ COMMAND          is typed; `a$`, `b$`, ... are hosts of their own, with a terminal each
#     anything else      is typed if the shell asks for more, and has to appear on that terminal if not
#
# A block without prompts is meant for pasting: all of it is typed, or after a line that ends in "prints:" has to appear.
# In what has to appear, "..." stands for anything, with the digits before it. 192.0.2.10 is the host a; its part is played
# by an address of this host. In a command, mosaik-code-... is replaced with the newest code on the screens.
# A command may last until another terminal does its part: only the next line for the same terminal waits for it.

mark_ready=$'\036' mark_more=$'\035'     # prompts that no program prints
host_a=127.$((RANDOM % 255)).$((RANDOM % 255)).$((1 + RANDOM % 253))

# rendered PAGE: as a reader sees it, and the examples alone set off by eight columns or more
rendered() {
	case $1 in
	*.md) awk '
		/^ *```/ { if (fenced) print "  ."; fenced = !fenced; typed = /```console$/; margin = index($0, "`"); next }
		fenced { if (typed) print "        " substr($0, margin); next }
		{ print sub(/^#+ /, "") ? $0 : NF ? "  ." $0 : "" }' "$1" ;;
	*) mandoc -T utf8 "$1" | col -bx | sed 's/^   //' ;;
	esac
}

# examples PAGE [HEADING]: those below this heading, or below all that are not in capitals; as lines of KIND (typed, shown
# or either), TERMINAL and TEXT with a TAB between them
examples() {
	rendered "$1" | awk -v heading="${2:-}" '
		function finish(   i, at, prompts, who) {
			while (count && line[count] == "")
				count--
			for (i = 1; i <= count; i++)
				prompts += line[i] ~ /^[a-z]?\$ /
			who = "$"
			for (i = 1; i <= count; i++) {
				at = line[i] ~ /^[a-z]?\$ / ? index(line[i], " ") : 0
				who = at ? substr(line[i], 1, at - 1) : who
				print (prints ? "shown" : at || !prompts ? "typed" : "either") "\t" who "\t" substr(line[i], at + 1)
			}
			count = 0
		}
		/^ *$/ { if (count) line[++count] = ""; next }
		/^        / { if (inside) line[++count] = substr($0, 9); next }
		{ finish(); prints = /prints:$/ }
		/^[^ ]/ { inside = heading ? index($0, heading) : /[a-z]/ }
		END { finish() }'
}

# sit TERMINAL: at a shell, in the home of a host of its own
sit() {
	local host=${1%\$} bind=$MOSAIK_BIND home fd
	home=$BATS_TEST_TMPDIR/${host:-here}
	mkdir -p "$home"
	[ "$1" != 'a$' ] || bind=$host_a:6677
	mkfifo "$home.keys"
	exec {fd}<>"$home.keys"
	# What bats runs in the background ignores SIGINT, and Ctrl-C with it.
	background env -u MOSAIK_NETWORK -u XDG_CONFIG_HOME -u MOSAIK_IN_MEMORY --default-signal=INT \
		HOME="$home" MOSAIK_RUNTIME_DIR="$home/run" XDG_STATE_HOME="$home/state" \
		MOSAIK_BIND="$bind" USER="${USER:-alice}" TERM=dumb READY="$mark_ready" MORE="$mark_more" \
		script -qfc 'cd; stty -echo; PS1=$READY PS2=$MORE exec bash --norc --noprofile --noediting -i' "$home.screen" \
		<"$home.keys" >/dev/null 2>&1
	keys[$1]=$fd shell[$1]=$pid screen[$1]=$home.screen entered[$1]=0 since[$1]=1 last[$1]=typed
}

# These checks run in polling loops, so they start as few processes as possible.
# read_prompts TERMINAL: sets $seen to the marks of its prompts so far
read_prompts() { seen=$(LC_ALL=C exec tr -dc "$mark_ready$mark_more" <"${screen[$1]}"); }
is_ready() { local seen; read_prompts "$1"; [ ${#seen} -gt "${entered[$1]}" ]; }
wants_more() { local seen; read_prompts "$1"; [ ${#seen} -gt "${entered[$1]}" ] && [ "${seen: -1}" = "$mark_more" ]; }

# appears TERMINAL TEXT: since something else was typed; white space counts as one blank, and a progress line is erased
appears() {
	WANTED=$2 LC_ALL=C awk -v skip=$((since[$1] - 1)) -v marks="[\r$mark_ready$mark_more]" '
		function squeezed(text) { gsub(/[ \t\v\f]+/, " ", text); gsub(/^ | $/, "", text); return text }
		BEGIN {
			pattern = squeezed(ENVIRON["WANTED"])
			gsub(/[0-9a-f]*\.\.\./, "\n", pattern)
			gsub(/[][\\.*^$+?(){}|]/, "\\\\&", pattern)
			gsub(/\n/, ".*", pattern)
			pattern = "^" pattern "$"
		}
		skip > length($0) { skip -= length($0) + 1; next }
		{ $0 = substr($0, skip + 1); skip = 0; gsub(marks, ""); sub(/.*\033\[K/, "") }
		squeezed($0) ~ pattern { found = 1; exit }
		END { exit !found }' "${screen[$1]}"
}

type_line() {
	[ -n "${shell[$1]:-}" ] || sit "$1"
	eventually is_ready "$1" || { echo "$1 is busy, and this cannot be typed: $2"; return 1; }
	[ "${last[$1]}" = typed ] || since[$1]=$(($(stat -c %s "${screen[$1]}") + 1))
	last[$1]=typed
	entered[$1]=$((entered[$1] + 1))
	printf '%s\n' "$2" >&"${keys[$1]}"
}

# sit_as_new_user: opens the terminal `$` without a network. Its daemon has the default port, on an address of this test.
# There, `ssh HOST COMMAND...` runs the command in the home of that host.
sit_as_new_user() {
	declare -gA keys shell screen entered since last
	use_own_config
	# shellcheck disable=SC2016
	MOSAIK_BOOTSTRAP_BIND=$host_a:6677 type_line '$' \
		'ssh() { HOME=${HOME%/*}/$1 XDG_STATE_HOME= MOSAIK_RUNTIME_DIR=$PWD/$1.run MOSAIK_NAME=$1 MOSAIK_BOOTSTRAP_BIND= "${@:2}"; }'
}

is_settled() { wants_more "$1" || appears "$1" "$2"; }

# try PAGE [HEADING]: types its examples, and fails where one does something else than the page says
try() {
	local kind who text
	declare -gA keys shell screen entered since last
	examples "$@" | sed "s/192\.0\.2\.10/$host_a/g" >examples
	[ -s examples ] || { echo "no examples: $*"; return 1; }
	while IFS=$'\t' read -r kind who text <&7; do
		[ "$kind" != either ] || eventually is_settled "$who" "$text" ||
			{ echo "not shown: $text"; tail -n 20 "${screen[$who]}"; return 1; }
		if [ "$kind" = typed ] || { [ "$kind" = either ] && wants_more "$who"; }; then
			[[ $text != *mosaik-code-...* ]] ||
				text=${text/mosaik-code-.../$(grep -ahoE 'mosaik-code-[A-Za-z0-9_-]+' "${screen[@]}" | tail -n 1)}
			type_line "$who" "$text" || return 1
		else
			eventually appears "$who" "$text" || { echo "not shown: $text"; return 1; }
			last[$who]=shown
		fi
	done 7<examples
	if grep -aE 'error\[|not found|No such file|cannot|syntax error|Stopped' "${screen[@]}"; then return 1; fi
}

# leave: ends what runs in the terminals, and the shells
leave() {
	local who
	[ -z "${screen[*]:-}" ] || adopt_detached "${screen[@]}" || true
	for who in "${!shell[@]}"; do
		is_ready "$who" || printf '\x03' >&"${keys[$who]}"     # what is typed too early is thrown away with it
		eventually is_ready "$who" || continue
		# shellcheck disable=SC2016
		printf '%s\n' 'kill $(jobs -p) 2>/dev/null; wait; exit' >&"${keys[$who]}"
	done
	for who in "${!shell[@]}"; do status_of "${shell[$who]}"; done
}
