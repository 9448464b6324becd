#!/usr/bin/env bats
# Groups and stores that require tickets: admission, expiry, renewal, key rotation and data directories.
# shellcheck disable=SC2154  # bats sets $stderr, and `member` the pid_ variables
load helper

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
		read -r -t 0.03 <> <(:) || true
	done
}
has_writes() { [ "$(wc -l <writes)" -ge "$1" ]; }
more_writes() { eventually has_writes $(($(wc -l <writes) + 5)); }
start_writer() { : >writes && background writer && writer_pid=$pid && more_writes; }
stop_writer() { more_writes && touch enough && status_of "$writer_pid"; }
is_after() { [ "$(date +%s)" -ge "$1" ]; }

@test "no command gets data from a protected store without a valid ticket" {
	member a
	first_write
	refused "a ticket signed by key ${issuer:0:10}" mosaik-map get prices eth
	[[ $stderr == *"for audience 'prices' is required, and the client's ticket is missing"* ]]
	issue wrong other
	refused "is not signed by the issuer's key" mosaik-map get prices eth -i wrong.key --ticket wrong.jwt
	refused "is for another peer" mosaik-map get prices eth -i wrong.key --ticket client.jwt
	mosaik-key ticket --aud wages issuer.key "$(mosaik-key pub wrong.key)" >wrong.jwt
	refused "is for another audience" mosaik-map get prices eth -i wrong.key --ticket wrong.jwt
	for verb in "get prices eth -L" "dump prices" "watch prices --initial" "status prices" "members prices" \
		"put prices eth 1" "declare-dead prices a"; do
		# shellcheck disable=SC2086
		refused "is missing" mosaik-map $verb
	done
	refused "is missing" mosaik-backup save all.mosaik
	[[ $stderr != *wrong-key* ]]
	[ ! -e all.mosaik ]
	refused "is missing" mosaik-node remove gone
	mosaik-backup save all.mosaik "${client[@]}" --require-ticket "$rule"
	map put eth 18
	refused "is missing" mosaik-backup restore all.mosaik prices
	[ "$(map get eth)" = 18 ]
	mosaik-backup restore all.mosaik prices "${client[@]}"
	[ "$(map get eth)" = 17 ]
	# Reports show the health, but nothing that is computed from the content.
	mosaik-status
	[ "$(mosaik-catalog groups -j | jq -c '[.health, .entries]')" = '["good",null]' ]
}

@test "groups and queues check tickets too, and a client needs every rule" {
	issue a issuer --iss office
	mosaik-key ticket other.key "$(mosaik-key pub a.key)" >a2.jwt
	ready mosaik-bootstrap -b 127.0.0.1:0 -i a.key --ticket a.jwt --ticket a2.jwt --data data >/dev/null 2>a.err \
		--serve "group log --lan --require-ticket $rule" \
		--serve "pqueue jobs --lan --require-ticket $rule,iss=office --require-ticket $other"
	mosaik-group propose log hello "${client[@]}" -w "$(scaled 20)"
	[ "$(mosaik-group log log "${client[@]}" --require-ticket "$rule")" = hello ]
	refused "is missing" mosaik-group log log
	refused "is missing" mosaik-group propose log more
	refused "is from another issuer" mosaik-pqueue work jobs "${client[@]}" -- true
	issue client issuer --iss office
	refused "key ${other:0:10} is required" mosaik-pqueue len jobs "${client[@]}"
	mosaik-key ticket other.key "$(mosaik-key pub client.key)" >client2.jwt
	[ "$(mosaik-pqueue len jobs "${client[@]}" --ticket client2.jwt -w "$(scaled 20)")" = 0 ]
	issue b
	background mosaik-group join log --lan -i b.key --ticket b.jwt --require-ticket "$rule" </dev/null >b.out 2>b.err
	eventually grep -qx hello b.out
}

@test "a client with rules sends nothing to a false member, and finds the true one" {
	issue false other
	background mosaik-map serve prices --lan -q -i false.key --ticket false.jwt
	mosaik-map put prices eth 0 -w "$(scaled 20)"
	refused "the member's ticket is not signed by the issuer's key" map put secret 1
	[ "$(mosaik-map keys prices)" = eth ]
	false_id=$(mosaik-catalog id map prices)
	member a
	first_write
	[ "$(map get eth)" = 17 ]
	[ "$(mosaik-map ls prices --id "$false_id")" = "$(printf 'eth\t0')" ]
}

@test "a data directory is refused if a rule was added, removed or changed, but not if they were reordered" {
	issue a
	mosaik-key ticket other.key "$(mosaik-key pub a.key)" >a2.jwt
	serve=(mosaik-map serve prices --lan -i a.key --ticket a.jwt --ticket a2.jwt --data data)
	background "${serve[@]}"
	mosaik-map put prices eth 17 -w "$(scaled 20)"
	mosaik-backup save prices.mosaik
	stop "$pid"
	run -78 "${serve[@]}" --require-ticket "$rule"
	[[ $output == *"was created with no --require-ticket, but is now started with --require-ticket"* ]]
	rm data/*/label # as written by an older version
	run -78 "${serve[@]}" --require-ticket "$rule"
	mosaik-map drop prices --lan --data data

	mosaik-key ticket other.key "$(mosaik-key pub client.key)" >client2.jwt
	client+=(--ticket client2.jwt)
	background "${serve[@]}" --require-ticket "$rule" --require-ticket "$other"
	mosaik-backup restore prices.mosaik prices "${client[@]}" -w "$(scaled 20)"
	stop "$pid"
	run -78 "${serve[@]}"
	[[ $output == *"was created with --require-ticket, but is now started with no --require-ticket"* ]]
	run -78 "${serve[@]}" --require-ticket "$rule"
	[[ $output == *"was created with other --require-ticket rules"* ]]
	mosaik-map recover prices --from-survivors --lan -i a.key --data data --require-ticket "$rule" --require-ticket "$other"
	background "${serve[@]}" --require-ticket "$other" --require-ticket "$rule,leeway=1s"
	[ "$(map get eth -w "$(scaled 20)")" = 17 ]
	stop "$pid"
	mosaik-map drop prices --data data
	run ! ls data/*/label
}

@test "a daemon that restarts with an expired ticket says so, and serves again after the renewal" {
	issue a
	printf '%s\n' "data $PWD/data" "identity $PWD/a.key" "ticket $PWD/a.jwt" "serve map prices --lan --require-ticket $rule" >conf
	ready mosaik-bootstrap -b 127.0.0.1:0 --config conf >/dev/null 2>a.err
	first_write
	stop "$pid"
	issue a issuer --expires 1s
	eventually is_after $(($(date +%s) + 1))
	ready mosaik-bootstrap -b 127.0.0.1:0 --config conf >/dev/null 2>a.err
	daemon=$pid
	eventually grep -q "error.ticket-refused.: map 'prices' is not served until .* ticket has expired" a.err
	refused "the member's own ticket has expired" mosaik-map get prices eth -L "${client[@]}"
	run mosaik-status
	[ "$status" != 0 ]
	[[ $output == *no-quorum*"map 'prices' is not served: this node's ticket has expired"* ]]
	issue a
	[ "$(map get eth -w "$(scaled 20)")" = 17 ]
	eventually mosaik-status
	# A reload with a broken rule is rejected, and the store is still served.
	echo "serve set tags --require-ticket keys:$PWD/absent,id=x" >>conf
	kill -HUP "$daemon"
	eventually grep -q "key list '$PWD/absent'" a.err
	[ "$(map get eth)" = 17 ]
}

@test "when the leader's ticket expires under load, no acknowledged write is lost, and status names the cause" {
	three_members
	start_writer
	leader=$(map members -j | jq -r 'select(.role == "leader") | .host')
	issue "$leader" issuer --expires 2s
	eventually status_says "$leader .*this node's ticket has expired"
	eventually has_voters "weak 3"
	map put after 1 -w "$(scaled 20)"
	issue "$leader"
	eventually has_voters "good 3"
	stop_writer
	map keys >keys
	run -1 grep -vxFf keys <(awk '$2 == 0 { print $1 }' writes)
	run -1 grep -xFf keys <(awk '$2 != 0 && $2 != 124 { print $1 }' writes)
	eventually mosaik-status
}

@test "renewals cause no election and no gap in a watch, and an expiry ends the watch" {
	three_members
	term=$(field term)
	issue watcher issuer --expires "$(scaled 4)s"
	ready mosaik-map watch prices -j -i watcher.key --ticket watcher.jwt --require-ticket "$rule" >events 2>watch.err
	watcher=$pid
	start_writer
	for _ in 1 2 3; do
		for name in a b c watcher; do issue "$name" issuer --expires "$(scaled 5)s"; done
		eventually is_after $(($(date +%s) + $(scaled 2)))
	done
	for name in a b c; do issue "$name"; done
	stop_writer
	status_of "$watcher"
	[ "$exit_status" = 77 ]
	grep -q "the client's ticket has expired" watch.err
	[ "$(field term)" = "$term" ]
	run -1 grep -v ' 0$' writes
	[ "$(jq -r .key events)" = "$(cut -d' ' -f1 writes)" ]
}

@test "an issuer's key is rotated under load, and removing it closes the links that depend on it" {
	echo "$issuer" >issuers
	rule=keys:issuers,id=office,aud=prices
	three_members -v
	id=$(mosaik-catalog id map prices)
	issue watcher
	ready mosaik-map watch prices -i watcher.key --ticket watcher.jwt >/dev/null 2>watch.err
	watcher=$pid
	printf '%s\n' "$issuer" "$other" >both
	rule=keys:both,id=office,aud=prices # a command that starts cannot fall back to earlier keys
	start_writer
	logged() { for name in a b c; do [ "$(grep -c "$1" "$name.err")" -ge "$2" ] || return 1; done; }

	printf '%s\r\n%s' "$other" "${issuer:0:30}" >issuers
	eventually logged 'unusable keys="issuers" line=2' 1
	printf '\xef\xbb\xbf# keys\r\n%s\r\n%s  # new' "$issuer" "$other" >issuers
	eventually logged 'read keys=' 1
	for name in a b c client; do issue "$name" other; done
	eventually logged 'read file=' 1
	kill -0 "$watcher"
	echo "$other" >issuers.new && mv issuers.new issuers
	status_of "$watcher"
	[ "$exit_status" = 77 ]
	grep -q "under rule 'office'.* is not signed by the issuer's key" watch.err
	stop_writer
	run -1 grep -v ' 0$' writes
	[ "$(mosaik-catalog id map prices)" = "$id" ]
	has_voters "good 3"
}

@test "put --while outlasts an expiry, and ends with its command" {
	member a -v
	first_write
	issue holder issuer --expires "$(scaled 2)s"
	mkfifo stop
	background mosaik-map put prices here 1 --while -i holder.key --ticket holder.jwt -- cat stop 2>holder.err
	eventually map has here
	eventually grep -q "its ticket has expired" a.err
	: >stop
	status_of "$pid" 10
	grep -q "the client's ticket has expired" holder.err
}

@test "a ticket file that is half written or briefly missing interrupts nothing" {
	member a -v
	first_write
	ticket=$(cat a.jwt)
	printf %s "${ticket:0:${#ticket}-6}" >a.jwt
	eventually grep -q 'unusable file="a.jwt"' a.err
	rm a.jwt
	issue a
	eventually grep -q 'read file="a.jwt"' a.err
	[ "$(map get eth)" = 17 ]
	run -1 grep ticket-refused a.err
}

@test "invalid rules are refused at once" {
	run -64 mosaik-map serve prices --require-ticket keys:issuers
	[[ $output == *"add ,id=NAME"* ]]
	run -78 mosaik-map get prices eth --require-ticket keys:issuers,id=x
	printf '%s\nnonsense\n' "$issuer" >issuers
	run -78 mosaik-map serve prices --require-ticket keys:issuers,id=x
	[[ $output == *"'issuers', line 2"* ]]
	run -64 mosaik-group lock backup --require-ticket "$issuer" -- true
}
