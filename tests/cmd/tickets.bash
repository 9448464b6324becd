# tickets.bash - an issuer, a client and replicas of the protected map `prices`.
# shellcheck disable=SC2034,SC2154  # the tests use $other; bats sets $stderr, and helper.bash $pid

setup() {
	setup_network
	issuer=$(mosaik-key gen issuer.key)
	other=$(mosaik-key gen other.key)
	rule=$issuer,aud=prices
	issue client
	client=(-i client.key --ticket client.jwt)
}

# issue NAME [ISSUER [OPTION...]]: replaces NAME.jwt, and creates NAME.key if necessary
issue() {
	[ -f "$1.key" ] || mosaik-key gen "$1.key" >/dev/null
	mosaik-key ticket --aud prices "${@:3}" "${2:-issuer}.key" "$(mosaik-key pub "$1.key")" >"$1.jwt.new"
	mv "$1.jwt.new" "$1.jwt"
}

# member NAME [OPTION...]: a replica of the map `prices`; its pid is pid_NAME
member() {
	[ -f "$1.jwt" ] || issue "$1"
	background mosaik-map serve prices --lan --name "$1" -i "$1.key" --ticket "$1.jwt" --require-ticket "$rule" "${@:2}" \
		2>>"$1.err"
	declare -g "pid_$1=$pid"
}

map() { mosaik-map "$1" prices "${@:2}" "${client[@]}" --require-ticket "$rule"; }
first_write() { map put eth 17 -w "$(scaled 20)" -W "$(scaled 20)"; }
field() { map status -j | jq -r ".$1"; }
has_voters() { [ "$(mosaik-catalog groups -j | jq -r 'select(.name | test("prices")) | "\(.health) \(.voters)"')" = "$1" ]; }
status_says() { mosaik-status 2>&1 | grep -e "$1"; }
stop() { kill "$1" && status_of "$1"; }

three_members() {
	for name in a b c; do member "$name" --expect 3 "$@"; done
	first_write
	eventually has_voters "good 3"
}

# refused TEXT COMMAND...: it exits with status 77, prints no data, and gives this reason
refused() {
	run --separate-stderr "${@:2}"
	echo "$stderr"
	[ "$status" = 77 ]
	[ -z "$output" ]
	[[ $stderr == *"error[ticket-refused]"*"$1"* ]]
}

# Writes 1, 2, 3, ... until the file `enough` exists, and records each number with its exit status.
writer() {
	local status
	for ((n = 1; n < 5000; n++)); do
		[ ! -e enough ] || break
		status=0
		map put "k$n" "$n" 2>>writer.err || status=$?
		echo "k$n $status" >>writes
		poll_interval
	done
}
has_writes() { [ "$(wc -l <writes)" -ge "$1" ]; }
more_writes() { eventually has_writes $(($(wc -l <writes) + 5)); }
start_writer() { : >writes && background writer && writer_pid=$pid && more_writes; }
stop_writer() { more_writes && touch enough && status_of "$writer_pid"; }
is_after() { [ "$(date +%s)" -ge "$1" ]; }
