#!/usr/bin/env bats
# What all programs have in common: how they end when stdout fails, signals, mistakes on the command line.
load helper

# without_reader COMMAND...: with a stdout that nobody reads any more
without_reader() {
	local writer
	rm -f pipe
	mkfifo pipe
	: <pipe &
	exec {writer}>pipe
	wait $!
	exit_status=0
	"$@" 1>&"$writer" 2>err || exit_status=$?
	exec {writer}>&-
}

@test "stdout that fails is told, exit 74; one that nobody reads is death of SIGPIPE, in silence" {
	mkfifo silence
	ready mosaik-bootstrap -b 127.0.0.1:0 >token
	background mosaik-map serve m -q --lan <>silence
	mosaik-map put m a 1 -w "$(scaled 10)"
	mosaik-access init ca
	for words in "catalog peers" "catalog me" "catalog graph --dot" "catalog doctor" "catalog id tag x" "catalog -V" "catalog -h" \
		"map get m a" "map ls m -j" "map put m a 1 --print-version" "map dump m" "map watch m --initial -c 1" "key gen" "tdx -h" \
		"access issue ca h --allow all" "access hosts ca" "bootstrap -h" "bootstrap -q -b 127.0.0.1:0" "gateway --listen ./g"; do
		program=mosaik-${words%% *}
		read -r -a arguments <<<"${words#* }"
		exit_status=0
		"$program" "${arguments[@]}" >/dev/full 2>err || exit_status=$?
		[ "$exit_status $(cat err)" = "74 $program: error[stdout]: cannot write to stdout: No space left on device" ]
		without_reader "$program" "${arguments[@]}"
		[ "$exit_status $(cat err)" = "141 " ]
	done
}

@test "who follows notices at once that nobody reads any more, with nothing to write" {
	mkfifo silence
	background mosaik-group -q --lan join g <>silence >/dev/null
	background mosaik-vec -q --lan serve v <>silence
	mosaik-group -W "$(scaled 10)" wait g --leader
	mosaik-vec len v -w "$(scaled 10)"
	for words in "consume s" "group log g -f" "group status g -f" "group leader g -f" "group members g -f" "vec watch v" "vec tail v -f" \
		"catalog watch" "catalog top" "group join g" \
		"vec watch v -- cat" "catalog watch -- cat"; do
		read -r -a arguments <<<"${words#* }"
		without_reader timeout "$(scaled 10)" "mosaik-${words%% *}" -q "${arguments[@]}" <>silence
		[ "$exit_status $words" = "141 $words" ]
	done
	# A consumer's command may have other work than to print.
	without_reader timeout 1 mosaik-consume s -- cat
	[ "$exit_status" = 124 ]
}

@test "SIGHUP: everybody leaves in good order, unless nohup has it ignored" {
	mkfifo silence
	ready mosaik-bootstrap -q >/dev/null
	local words status
	for words in "0 bootstrap" "0 map serve m" "0 group join g" "129 consume s" "129 produce s" "129 catalog announce -- tail -f /dev/null"; do
		read -r -a arguments <<<"$words"
		status=${arguments[0]}
		background mosaik-catalog watch --initial -o event,tags >events
		local watcher=$pid
		background "mosaik-${arguments[1]}" -q -t leaver "${arguments[@]:2}" <>silence >/dev/null
		eventually grep -q $'^peer-join\tleaver' events
		kill -HUP "$pid"
		status_of "$pid"
		[ "$exit_status $words" = "$status $words" ]
		# A crash is known of after a second and more; a departure is told.
		eventually grep -q $'^peer-leave\tleaver' events
		kill -TERM "$watcher"
		wait "$watcher" || true
	done
	background nohup mosaik-consume -q s
	ignores() { (($((16#$(awk '/^SigIgn/ { print $2 }' "/proc/$pid/status"))) & 1)) && grep -q mosaik "/proc/$pid/cmdline"; }
	eventually ignores
	kill -HUP "$pid"
	kill -TERM "$pid"
	status_of "$pid"
	[ "$exit_status" = 143 ]
}

@test "SIGUSR1 and --stats: every program says what it did so far" {
	mkfifo silence
	for words in "bootstrap -b 127.0.0.1:0" "map serve m -q" "group join g -q" "catalog watch" "map wait nothing k -W inf"; do
		program=mosaik-${words%% *}
		read -r -a arguments <<<"${words#* }"
		background "$program" "${arguments[@]}" <>silence >out 2>err
		asked() { request_stats "$pid" && grep -q "^$program: stats .*peers=[0-9]* .*seconds=" err; }
		eventually asked
		kill -KILL "$pid"
		wait "$pid" || true
	done
	background mosaik-set serve s -q --stats=50ms -j <>silence >out 2>err
	counted() { jq -e 'select(.program == "mosaik-set" and .online == 1 and .voters == 1)' err; }
	eventually counted
}

@test "what ends with an error says so, also with -q; a count of nothing is a mistake" {
	for words in "consume s -c 0" "map watch s -c 0" "catalog ping x -c 0" "group log g -c 0" "catalog wait --tag x=0" "catalog wait --stream x=0" "map serve s --expect 0" "pqueue serve s --capacity 0"; do
		read -r -a arguments <<<"$words"
		run -64 "mosaik-${arguments[0]}" "${arguments[@]:1}"
		[[ ${lines[0]} == *"'0' is not a positive number"?( or none) ]]
	done
	run -64 mosaik-produce --max-stall 0 s
	run -69 mosaik-consume -w 100ms first second
	[ "$output" = "mosaik-consume: error[no-producer]: no producer of stream 'first' and others on network '$(network_hash)' was found within the wait (-w)" ]
	run -69 mosaik-produce -w 100ms -m x s
	[ "$output" = "mosaik-produce: error[no-consumer]: 0 of 1 consumers of stream 's' on network '$(network_hash)' connected within the wait (-w)" ]
	# A producer that dies.
	ready mosaik-consume -q -e s >out 2>err
	local consumer=$pid
	mkfifo input
	exec {in}<>input
	background mosaik-produce -q s <input
	echo one >&"$in"
	eventually test -s out
	kill -KILL "$pid"
	wait "$pid" || true
	status_of "$consumer"
	[ "$exit_status $(cat err)" = "74 mosaik-consume: error[vanished]: 1 producers disconnected without an end marker and did not reconnect" ]
	# A command that fails.
	failing() { exec mosaik-consume -q "$@" s -- false; }
	ready failing 2>err
	consumer=$pid
	mosaik-produce -q -m x s || true
	status_of "$consumer"
	[[ "$exit_status $(cat err)" == "65 mosaik-consume: error[command]: a command failed, "* ]]
}

@test "a read whose member goes says who went, and nothing about changes" {
	local member
	# A client does that once its read has waited at a member without a leader.
	looks_for_another() { [[ $(<err) == *alpn=/mosaik/groups*alpn=/mosaik/catalog-sync* ]]; }
	mkfifo silence
	for words in "get m k" "has m k" "len m"; do
		read -r -a arguments <<<"$words"
		background mosaik-map -q serve m --expect 2 <>silence    # waits for the second one, and answers nothing
		member=$pid
		mosaik-catalog wait --group m -W "$(scaled 10)"
		background mosaik-map -vvv "${arguments[@]}" 2>err
		eventually looks_for_another
		kill "$member"
		status_of "$pid"
		[ "$exit_status $(grep -F 'error[' err)" = "75 mosaik-map: error[graceful]: map 'm': the contacted member shut down cleanly" ]
		status_of "$member"
	done
}

@test "a column or a key that there is not is told before anybody is asked" {
	# Nobody of the network is there: whoever asked first would say that.
	for words in "catalog peers" "catalog tags" "catalog streams" "catalog groups" "catalog me" "catalog watch" "catalog ping 127.0.0.1:1" \
		"catalog explain stream s" "catalog graph" "catalog doctor" "group status g" "group members g" "access hosts ca"; do
		read -r -a arguments <<<"$words"
		run -64 "mosaik-${arguments[0]}" "${arguments[@]:1}" -o "id,bogus" -w inf
		[[ ${lines[0]} == *"error[usage]: there is no column '"*"'; the columns are "[a-z]*", "* ]]
	done
	for words in "group status g" "group members g" "group leader g" "group propose g x" "group query g x" "group log g" "group join g" \
		"group wait g --leader" "group lock g -- true" "map get m k" "map put m k v" "map watch m" "map wait m k" "map update m k -- cat" \
		"map dump m" "map load m" "map serve m" "set subset a b" "vec tail v" "pqueue take q" "once get o"; do
		read -r -a arguments <<<"$words"
		run -78 "mosaik-${arguments[0]}" -k ./missing -w inf "${arguments[@]:1}" </dev/null
		[[ ${lines[0]} == *"error[key]: key file './missing': No such file or directory" ]]
	done
}

@test "a command stands behind --: a stray word is none" {
	for words in "catalog watch touch" "catalog announce touch made" "group lock b touch made" "group join x touch -- true" "map watch m k touch"; do
		read -r -a arguments <<<"$words"
		run -64 "mosaik-${arguments[0]}" "${arguments[@]:1}" </dev/null
		[[ ${lines[0]} == *"error[usage]: unexpected operand 'touch'"* ]]
		[ "${arguments[0]}" = map ] || [[ ${lines[0]} == *"put -- before a command" ]]
	done
	[ ! -e made ]
}

@test "a framing that is set for streams disturbs no store; given as an option it is refused" {
	ready mosaik-map serve m </dev/null >/dev/null
	for framing in raw u32 whole cbor; do
		MOSAIK_FRAMING=$framing mosaik-map put m k "$framing"
		[ "$(MOSAIK_FRAMING=$framing mosaik-map get m k)" = "$framing" ]
		run -64 mosaik-map get m k -F "$framing"
		[ "${lines[0]}" = "mosaik-map: error[usage]: -F $framing is not supported here; use one of: lines null json" ]
	done
	[ "$(MOSAIK_FRAMING=json mosaik-map get m k)" = '{"key":"k","value":"cbor"}' ]
}

@test "mosaik-key gen -: the secret on stdout, and no file of that name" {
	run -0 mosaik-key gen -
	[ ! -e ./- ]
	[[ $output =~ ^[0-9a-f]{64}$ ]]
	mosaik-key pub - <<<"$output" >id
	run -0 mosaik-key pub - <<<"$output"
	[ "$output" = "$(cat id)" ]
	[ "$(mosaik-key gen | wc -c)" = 65 ]
}

@test "-h of every program and every subcommand: on stdout, 0, each option with words" {
	local program word
	for program in "$MOSAIK_BIN"/mosaik*; do
		for word in "" $("$program" --list-options | sed -n 's/^subcommand //p'); do
			run -0 --separate-stderr "$program" $word -h
			[[ "$output" == "usage: "* && "$output" != *"(null)"* && "$stderr" == "" ]] || { echo "$program $word -h: $output"; false; }
			# Each option line has a description, which starts in column 30 or later.
			if grep '^  -' <<<"$output" | grep -vE '^.{28,} [^ ]'; then false; fi
			if grep -E '^  -.*( $|  --?[a-z].*  --?[a-z])' <<<"$output"; then false; fi
		done
	done
}

@test "--list-options after a subcommand prints a part of the whole list" {
	local program word listing part
	for program in "$MOSAIK_BIN"/mosaik-*; do
		listing=$("$program" --list-options)
		[ "$(mosaik "${program##*/mosaik-}" --list-options)" = "$listing" ]
		for word in $(sed -n 's/^subcommand //p' <<<"$listing"); do
			part=$("$program" "$word" --list-options | grep -oE -- '--[a-z-]+')
			[[ $part == *--help* && -z $(grep -vxFe "$(grep -oE -- '--[a-z-]+' <<<"$listing")" <<<"$part") ]] || { echo "$program $word"; false; }
		done
	done
}

@test "an option that a subcommand does not take is refused, before anything is done" {
	mosaik-key gen k >/dev/null
	for words in "key gen new --expires 1h" "key pub k --iss me" "tdx show k --expires 1h" "key pub k --aud you" "map clear m --prefix a" "map put m k v --absent" \
		"map get m k --print-version" "map put m k v --prefix k" "pqueue get q k --desc" "map get m k --expect 3" "map dump m --initial" \
		"set add s a -L" "pqueue ls q --prefix a" "pqueue min q --max" "vec ls v -c 3" "group log g --try" "group propose g x --strong" \
		"group join g --follow" "group leader g -o id" "group wait g --leader --expect 2" "catalog watch --tag-file k" "catalog peers --dot" \
		"catalog tags --stream s" "catalog doctor --initial" "catalog wait --peers 1 -o id" "access init new --allow all" \
		"access revoke ca h --force" "access enforce ca --serial 1"; do
		read -r -a arguments <<<"$words"
		[[ ${arguments[0]} == @(key|tdx) ]] || arguments+=(-w inf)
		run -64 "mosaik-${arguments[0]}" "${arguments[@]:1}" </dev/null
		[[ ${lines[0]} == *"error[usage]: --"*" does not apply to '${arguments[1]}'" ]]
	done
	[ ! -e new ]
	for words in "map keys m -o value" "map keys m -o key,value" "map len m -o key" "map put m k v -o key" "map watch m -o bogus" \
		"map watch m -o key -- cat" "vec tail v -o value" "once set o v -o value"; do
		read -r -a arguments <<<"$words"
		run -64 "mosaik-${arguments[0]}" -w inf "${arguments[@]:1}"
	done
}

@test "a host that nobody knows is no reason to wait for the deadline" {
	run -69 mosaik-catalog -q -p nobody.invalid:5 peers
	[ "$output" = "mosaik-catalog: error[no-answer]: no node of network '$(network_hash)' answered: the contacted node cannot be reached at any known address" ]
	run -69 mosaik-map -q -p nobody.invalid:5 get s k -w 200ms
	ready mosaik-bootstrap -b 127.0.0.1:0 >token
	known=127.0.0.1
	getent hosts localhost >/dev/null && known=localhost       # a bare root folder has no /etc/hosts
	for peers in "-p nobody.invalid:5" "--no-local -p nobody.invalid:5 -p $(cut -d@ -f2 token)" "--no-local -p nobody.invalid:5 -p $known:$(cut -d: -f2 token)"; do
		read -r -a arguments <<<"$peers"
		run -0 mosaik-catalog -q "${arguments[@]}" -o tags peers
		[ "$output" = bootstrap ]
	done
}

@test "a client waits for the lookup of a peer's name, although another peer has refused it" {
	getent hosts localhost >/dev/null || skip "needs /etc/hosts"
	ready mosaik-bootstrap -b 127.0.0.1:0 >token
	closed=$(free_address)
	for _ in {1..30}; do
		mosaik-catalog --no-local -p "$closed" -p "localhost:$(cut -d: -f2 token)" peers >/dev/null
	done
	run -77 mosaik-catalog --no-local -n other -p "$(cut -d@ -f2 token)" -p nobody.invalid:5 peers
}

@test "a host of -p that nobody knows is told of once, in words, by who goes on looking for it" {
	run -124 mosaik-consume --no-local -p nobody.invalid:5 -W 3 s    # looked up three times
	[[ ${lines[0]} == "mosaik-consume: warning: cannot resolve the host of peer 'nobody.invalid:5': "*"; retrying" ]]
	[ "${#lines[@]}" = 2 ]
}

@test "a peer of -p that is no way into the network is told of once, with the reason" {
	ready mosaik-bootstrap -n other -b 127.0.0.1:0 >token
	address=$(cut -d@ -f2 token)
	mosaik-key gen k >/dev/null
	mkfifo silence
	# lost PEER REASON PROGRAM...: runs it for three seconds, in the background.
	lost() {
		background "mosaik-$3" --no-local -p "$1" -W 3 "${@:4}" <>silence >/dev/null 2>"err.${#said[@]}"
		said+=("mosaik-$3: warning: found no node of network '$(network_hash)': the peer at $2; retrying")
		who+=("$pid")
	}
	said=() who=()
	lost "$(cat token)" "$address is in another network (-n)" consume s
	lost "$(mosaik-key pub k)@$address" \
		"$address does not have the peer id given in -p: it is another node, or has a new key" consume s
	for words in "consume s" "produce s" "bootstrap -b 127.0.0.1:0" "group join g" "map serve m"; do
		read -r -a arguments <<<"$words"
		lost 127.0.0.1:1 "127.0.0.1:1 does not answer: no process listens on that port" "${arguments[@]}"
	done
	for i in "${!who[@]}"; do
		status_of "${who[i]}"
		[ "$exit_status" = 124 ]
		[ "$(grep -cF "${said[i]}" "err.$i")" = 1 ]
	done
	for words in "catalog wait --peers 1" "map wait m k" "group wait g --leader" "map watch m"; do
		read -r -a arguments <<<"$words"
		run --separate-stderr "mosaik-${arguments[0]}" --no-local -p 127.0.0.1:1 -w inf -W 2 "${arguments[@]:1}"
		[ "$status" = 124 ]
		[[ ${stderr_lines[0]} == "mosaik-${arguments[0]}: warning: no node of network '$(network_hash)' answers yet: the contacted node is not listening on that port" ]]
	done
	run --separate-stderr -124 mosaik-consume -q --no-local -p 127.0.0.1:1 -W 2 s
	[[ $stderr != *warning* ]]
	# Others are there: one way in that is closed is nobody's trouble.
	ready mosaik-bootstrap -q -b 127.0.0.1:0 >/dev/null
	run --separate-stderr -124 mosaik-consume -p 127.0.0.1:1 -W 2 s
	[[ $stderr != *warning* ]]
}

@test "--no-names: a name is found by who knows it, and not told to who does not" {
	background mosaik-produce -q --no-names -t secret-tag secret-stream <>"$(mkfifo silence; echo silence)"
	mosaik-catalog wait --stream secret-stream -W "$(scaled 10)"
	run -0 mosaik-catalog -j peers
	[[ $output != *secret* ]]
	[ "$(mosaik-catalog -o name tags)" = "$(mosaik-catalog id tag secret-tag)" ]
	run -0 script -qec "mosaik-catalog tags" /dev/null
	[[ ${lines[1]} == "#$(mosaik-catalog id tag secret-tag | cut -c1-10) "* ]]
	run -0 mosaik-catalog peers -t secret-tag --stream secret-stream
	[ "${#lines[@]}" -eq 1 ]
	run -0 mosaik-catalog announce --no-names -t hidden -- mosaik-catalog -o name tags
	[[ $output != *hidden* ]]
	run -124 mosaik-bootstrap -b 127.0.0.1:0 -W 100ms
}

@test "signals that a parent blocks are heard all the same" {
	env --block-signal=CHLD true 2>/dev/null || skip "needs env --block-signal"
	background mosaik-produce -q -m one s
	run -0 timeout "$(scaled 20)" env --block-signal=CHLD mosaik-consume -q -c 1 s -- cat
	[ "$output" = one ]
	ready env --block-signal=TERM mosaik-consume -q s
	kill -TERM "$pid"
	status_of "$pid"
	[ "$exit_status" = 143 ]
}
