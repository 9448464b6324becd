# collections.bash - replicas of stores, for the bats files of mosaik-map, -vec, -set, -cell, -once and -pqueue.

# replica KIND STORE NAME [OPTION...]: serves it in the background; its pid is pid_NAME. %NAME in an option is the name;
# NAME.key is a key that one may use.
replica() {
	local kind=$1 store=$2 name=$3
	shift 3
	[ -f "$name.key" ] || mosaik-key gen "$name.key" >/dev/null
	background "mosaik-$kind" serve "$store" -q --lan "${@//%NAME/$name}" <>silence >"$name.out" 2>>"$name.err"
	declare -g "pid_$name=$pid"
}

# replicas KIND STORE NAME... [-- OPTION...]: and returns when all of them are there, and one leads.
replicas() {
	local kind=$1 store=$2 names=()
	shift 2
	while [ $# -gt 0 ] && [ "$1" != -- ]; do names+=("$1") && shift; done
	[ $# -eq 0 ] || shift
	[ -p silence ] || mkfifo silence
	for name in "${names[@]}"; do replica "$kind" "$store" "$name" --expect ${#names[@]} "$@"; done
	"mosaik-$kind" dump "$store" -w "$(scaled 20)" -W "$(scaled 20)" >/dev/null
}

# replicas_vote NAME...: each of these replicas says that there are as many voters as names here, all up, and that this is
# settled. Who stops one before that may stop the only one that counts: then nobody leads until it is back.
replicas_vote() {
	local one
	for one; do
		local voter="pid_$one"
		: >"$one.err"
		request_stats "${!voter}"
		eventually grep -q " voters=" "$one.err"
		grep -q " voters=$# voters_up=$# changing=0 " "$one.err" || return 1
	done
}

# holds FILE TEXT: these lines, no more and no less
holds() { [ "$(cat "$1")" = "$2" ]; }

# crash NAME...: kill -9 at the same moment, and their ends are awaited
crash() {
	local victim victims=()
	for victim in "${@/#/pid_}"; do victims+=("${!victim}"); done
	kill -KILL "${victims[@]}"
	for victim in "${victims[@]}"; do wait "$victim" 2>/dev/null || true; done
}
