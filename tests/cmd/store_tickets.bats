#!/usr/bin/env bats
# Groups and stores that require tickets: admission, data directories and drains.
# shellcheck disable=SC2154  # bats and tickets.bash set variables
load helper
load tickets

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
	refused "the member's ticket" mosaik-node remove gone "${client[@]}" --require-ticket "$other"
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
	refused "is served without --require-ticket" map put secret 1
	[ "$(mosaik-map keys prices)" = eth ]
	false_id=$(mosaik-catalog id map prices)
	member a
	first_write
	[ "$(map get eth)" = 17 ]
	[ "$(mosaik-map ls prices --id "$false_id")" = "$(printf 'eth\t0')" ]
}

@test "a client with rules never uses an unprotected store whose replica has a valid ticket" {
	issue open
	background mosaik-map serve prices --lan -q --name open -i open.key --ticket open.jwt
	mosaik-map put prices eth 0 -w "$(scaled 20)"
	refused "is served without --require-ticket" map put secret 1
	refused "is served without --require-ticket" mosaik-backup save no.mosaik prices "${client[@]}" --require-ticket "$rule"
	mosaik-node remove gone "${client[@]}" --require-ticket "$rule" 2>remove.err || true
	run -1 grep ticket-refused remove.err
	run -77 mosaik-node remove gone "${client[@]}" --require-ticket "$other"
	open_id=$(mosaik-catalog id map prices)
	member a
	first_write
	refused "the member's ticket is not signed" mosaik-map get prices eth "${client[@]}" --require-ticket "$other"
	eventually status_says "requires tickets, but open .* serves an unprotected store"
	mosaik-backup save prices.mosaik prices "${client[@]}" --require-ticket "$rule"
	map put eth 18
	mosaik-backup restore prices.mosaik prices "${client[@]}" --require-ticket "$rule"
	[ "$(map get eth)" = 17 ]
	stop "$pid_a"
	member a --expect 3 # it has no quorum
	run ! map put secret 1 -W 1
	[ "$(mosaik-map ls prices --id "$open_id")" = "$(printf 'eth\t0')" ]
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

@test "invalid rules are refused at once" {
	run -64 mosaik-map serve prices --require-ticket keys:issuers
	[[ $output == *"add ,id=NAME"* ]]
	run -78 mosaik-map get prices eth --require-ticket keys:issuers,id=x
	printf '%s\nnonsense\n' "$issuer" >issuers
	run -78 mosaik-map serve prices --require-ticket keys:issuers,id=x
	[[ $output == *"'issuers', line 2"* ]]
	run -64 mosaik-group lock backup --require-ticket "$issuer" -- true
}

@test "put --while ends with its command after the client has given up" {
	background mosaik-map serve prices --lan -q
	replica=$pid
	mkfifo stop
	background mosaik-map put prices here 1 --while -w "$(scaled 20)" -- cat stop 2>holder.err
	holder=$pid
	eventually mosaik-map has prices here
	stop "$replica"
	background mosaik-map serve prices --lan -q -k other.key
	eventually grep -q wrong-key holder.err
	: >stop
	status_of "$holder" 10
	[ "$exit_status" = 77 ]
}

@test "drain hands over a protected store, and needs no ticket itself" {
	for name in a b; do
		issue $name && mkdir -m 700 $name
		ready mosaik-bootstrap -b 127.0.0.1:0 --name $name -i $name.key --ticket $name.jwt --data $name >/dev/null 2>$name.err \
			--serve "map prices --lan --expect 2 --require-ticket $rule"
	done
	first_write
	mosaik-node drain --force --data b -W "$(scaled 30)"
	kill -KILL "$pid"
	map put eth 18 -w "$(scaled 20)" -W "$(scaled 20)"
	[ "$(field voters)" = 1 ]
	refused "is missing" mosaik-map get prices eth
}

@test "a mistyped part of a rule is refused by name, and other commas stay in the value" {
	echo "$issuer" >issuers
	for part in ,audience=prices ,Aud=prices ,aud:prices ', aud=prices' ';aud=prices' ,leway=30s ,issuer=me; do
		for start in keys:issuers,id=office "$issuer" "$issuer,iss=me"; do
			run -64 mosaik-map get prices eth --require-ticket "$start$part"
			[[ $output == *"unknown part '$part'"* ]]
		done
	done
	run -64 mosaik-map get prices eth --require-ticket keys:issuers,id=office,prices
	run -64 mosaik-map get prices eth --require-ticket 'keys:issuers,id=the office'
	run -0 mosaik-bootstrap --check --serve "map prices --require-ticket $issuer,iss=CN=a,O=b"
	[[ $output == *"belongs to the value 'CN=a,O=b'"* ]]
}

@test "a part that a space separates from its rule is refused, and is a name without a rule" {
	for part in aud=prices iss=me leeway=5s id=office ,aud=prices Audience=prices; do
		run -64 mosaik-map get prices --require-ticket "$issuer" "$part"
		[[ $output == *"'$part' is separated from the rule"* ]]
		run -64 mosaik-produce --require-ticket "$issuer" "$part" logs
		[[ $output == *"'$part' is separated from the rule"* ]]
	done
	for rest in aud=prices "--lan aud=prices" "aud = prices" ", audiance=prices"; do
		echo "serve map prices --require-ticket $issuer $rest" >conf
		run -78 mosaik-bootstrap --config conf --check
		[[ $output == *"line 1"*"is separated from the rule"* ]]
	done
	run -64 mosaik-bootstrap --serve "map prices --require-ticket $issuer aud=prices"
	mosaik-bootstrap --check --serve "map prices aud=prices" --serve "map --require-ticket $rule -- id=7"
	member a
	first_write
	map put id=7 aud=x
	[ "$(mosaik-map get prices "${client[@]}" --require-ticket "$rule" -- id=7)" = aud=x ]
}

@test "a rule selects the store of a backup among those of one name" {
	background mosaik-map serve prices --lan -q
	mosaik-map put prices eth 0 -w "$(scaled 20)"
	member a
	first_write
	mosaik-backup save prices.mosaik prices "${client[@]}" --require-ticket "$rule"
	map put eth 18
	run -0 mosaik-backup restore prices.mosaik prices "${client[@]}" --require-ticket "$rule"
	[[ $output != *error* ]]
	[ "$(map get eth)" = 17 ]
}

@test "a new replica that lists only a new key reports the refusal, and joins instead of bootstrapping" {
	echo "$issuer" >old && echo "$other" >new
	rule=keys:old,id=office,aud=prices
	member a
	first_write
	issue b other
	rule=keys:new,id=office,aud=prices member b
	eventually grep -q "is not bootstrapped" b.err
	eventually status_says "refuses the ticket of node $(mosaik-key pub b.key | cut -c1-10)"
	echo nonsense >new
	eventually status_says "key list 'new' is invalid"
	printf '%s\n' "$issuer" "$other" | tee old >new
	eventually mosaik-status
	[ "$(map get eth)" = 17 ]
}

@test "--check warns of a ticket that has expired or is for another peer" {
	issue a issuer --expires 1s
	run -0 mosaik-bootstrap --check -i a.key --ticket client.jwt
	[[ $output == *"is for another peer id"* ]]
	is_reported() { mosaik-bootstrap --check -i a.key --ticket a.jwt 2>&1 | grep "'a.jwt' has expired"; }
	eventually is_reported
}

@test "a rule that a reload cannot apply is a fault until it is taken back" {
	echo "serve map prices --lan" >conf
	ready mosaik-bootstrap -b 127.0.0.1:0 --config conf >/dev/null 2>a.err
	mosaik-map put prices eth 17 -w "$(scaled 20)"
	echo "serve map prices --lan --require-ticket $rule" >conf
	kill -HUP "$pid"
	eventually status_says "does not enforce the --require-ticket rules"
	eventually grep -q "needs a migration" a.err
	echo "serve map prices --lan" >conf
	kill -HUP "$pid"
	eventually mosaik-status
}
