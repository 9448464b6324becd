#!/usr/bin/env bats
# Writes while one replica at a time is restarted or killed.
# ROLLING_SEED and ROLLING_ROUNDS select other runs. ROLLING_WAIT=0 omits the -w that a loaded machine needs.
load helper

# Replies with the command, so a result that belongs to another command is detected.
echo_machine=(sed -un 's/^apply\t\([0-9]*\)\t[0-9]*\t/ok\t\1\t/p')

start_host() { # NUMBER
	local options=(s -q --lan --expect 3)
	background mosaik-vec serve "${options[@]}" --data "vec$1" <>silence
	host[$1]=$pid
	background mosaik-map serve "${options[@]}" --data "map$1" <>silence
	host[$1]+=" $pid"
	background mosaik-group join "${options[@]}" --data "group$1" -- "${echo_machine[@]}" <>silence
	host[$1]+=" $pid"
}

is_whole() { has_voter_set 3 "mosaik-$1" status s; }
await_voters() { for kind in vec map group; do eventually is_whole "$kind"; done; }

numbers() { # FILE: gets a copy
	for ((n = 0; n < 10000000; n += 5)); do
		[ ! -e enough ] || break
		printf '%s\n' $((n + 1)) $((n + 2)) $((n + 3)) $((n + 4)) $((n + 5))
		poll_interval
	done | tee "$1"
}

loader() { numbers loaded | mosaik-vec load s "${wait[@]}"; }
proposer() { numbers proposed | mosaik-group propose s - "${wait[@]}" >results; }
counter() {
	until [ -e enough ]; do
		mosaik-map incr s count "${wait[@]}" >>counts || return
		poll_interval
	done
}

has_lines() { [ "$(wc -l <"$1")" -ge "$2" ]; }

# A frozen host collects writes whose outcome the clients cannot know.
stop_host() { # NUMBER TERM|KILL|STOP
	local victims
	read -ra victims <<<"${host[$1]}"
	kill "-$2" "${victims[@]}"
	if [ "$2" = STOP ]; then
		eventually has_lines proposed $(($(wc -l <proposed) + 15))
		kill -KILL "${victims[@]}"
	fi
	for victim in "${victims[@]}"; do status_of "$victim"; done
}

@test "load, propose and incr apply each write once while replicas restart" {
	local signals=(TERM KILL STOP) writers=() plan=()
	wait=(-w "$(scaled 30)")
	[ "${ROLLING_WAIT:-}" != 0 ] || wait=()
	RANDOM=${ROLLING_SEED:-1}
	for ((round = 0; round < ${ROLLING_ROUNDS:-3}; round++)); do
		((round % 3 > 0)) || { first_host=$RANDOM first_signal=$RANDOM; }
		plan+=("$(((first_host + round) % 3)) ${signals[(first_signal + round) % 3]}")
	done
	mkfifo silence
	touch results counts
	for number in 0 1 2; do start_host "$number"; done
	await_voters
	for writer in loader proposer counter; do
		background "$writer"
		writers+=("$pid")
	done
	for step in "${plan[@]}"; do
		for file in results counts; do eventually has_lines "$file" $(($(wc -l <"$file") + 1)); done
		echo "host and signal: $step"
		stop_host "${step% *}" "${step#* }"
		start_host "${step% *}"
		await_voters
	done
	touch enough
	for writer in "${writers[@]}"; do
		status_of "$writer"
		[ "$exit_status" = 0 ]
	done
	mosaik-vec ls s -w "$(scaled 30)" | cmp - loaded
	awk '{ print NR "\t" $0 }' proposed | cmp - results
	[ "$(mosaik-group propose s last -w "$(scaled 30)" | cut -f 1)" = $(($(wc -l <proposed) + 1)) ]
	seq "$(mosaik-map get s count -w "$(scaled 30)")" | cmp - counts
}

@test "--feed with -w waits for the outcome of each command" {
	mkfifo silence
	background mosaik-group -q join s --lan --expect 1 -- sed -un 's/^apply\t\([0-9]*\)\t.*/err\t\1\tno/p' <>silence
	run -65 mosaik-group propose s one --feed -w "$(scaled 30)"
	run -0 mosaik-group propose s two --feed -W "$(scaled 30)"
}

@test "a deadline while the input is open does not report the group as unavailable" {
	mkfifo silence
	background mosaik-group -q join s --lan --expect 1 <>silence >/dev/null
	mosaik-group propose s first -w "$(scaled 30)"
	run -124 mosaik-group propose s - --atomic -W "$(scaled 2)" <>silence
	[[ $output == *"no write is pending"* ]]
}

@test "a load fails if it continues in a history that lacks its earlier lines" {
	local server writer
	for expected in 0 124; do
		mkfifo "lines$expected"
		background mosaik-vec serve s -q --lan --data d </dev/null
		server=$pid
		background bash -c "exec mosaik-vec load s -w $(scaled 30) <lines$expected" 2>said
		writer=$pid
		exec {in}>"lines$expected"
		for line in first "$expected"; do
			echo "$line" >&"$in"
			eventually eval "[ \"\$(mosaik-vec ls s | tail -n 1)\" = $line ]"
		done
		kill "$server"
		status_of "$server"
		if [ "$expected" = 0 ]; then mosaik-vec recover s --lan --data d --from-survivors; else rm -r d; fi
		background bash -c "exec mosaik-vec serve s -q --lan --data d $in>&-" </dev/null
		echo last >&"$in"
		exec {in}>&-
		status_of "$writer"
		[ "$exit_status" = "$expected" ]
		kill "$pid"
		status_of "$pid"
	done
	grep -qF 'error[indeterminate]' said
}

@test "a load fails if a restore erases its earlier lines" {
	ready mosaik-vec serve s -q --lan --expect 1 </dev/null
	mosaik-vec push s saved -w "$(scaled 30)"
	mosaik-backup save backup
	lines() {
		echo erased
		eventually eval 'mosaik-vec ls s | grep -q erased' >&2
		mosaik-backup restore backup s >&2
		echo kept
	}
	load_lines() { lines | mosaik-vec load s -w "$(scaled 30)"; }
	run -124 load_lines
	[[ $output == *'was restored'*'(lines 1 to 1) may be lost'* ]]
	mosaik-vec load s -w "$(scaled 30)" <<<later
	[ "$(mosaik-vec ls s | xargs)" = 'saved kept later' ]
}

@test "a stopped load or add does not count erased lines as stored" {
	ready mosaik-pqueue serve q -q --lan --expect 1 </dev/null
	mosaik-pqueue len q -w "$(scaled 30)"
	mosaik-backup save backup
	mkfifo lines
	for verb in 'load q' 'add q 1 -'; do
		# shellcheck disable=SC2086  # several words
		background mosaik-pqueue $verb -w "$(scaled 30)" <>lines >/dev/null 2>said
		printf '1\ta\tv\n' >lines
		eventually eval '[ "$(mosaik-pqueue len q)" = 1 ]'
		mosaik-backup restore backup q
		printf '1\tb\tv\n' >lines
		eventually grep continuing said
		kill "$pid"
		status_of "$pid"
		grep 'error\[stopped\].*lines 1 to 1 may' said
		mosaik-pqueue clear q
	done
}

@test "propose names the lines of a replaced history, also if a write was in flight" {
	local server
	mkfifo lines silence
	ready mosaik-group join s -q --lan --expect 1 <>silence >/dev/null
	server=$pid
	background mosaik-group propose s - -w "$(scaled 30)" <>lines >results 2>said
	seq 2 >lines
	eventually has_lines results 2
	kill -STOP "$server"
	echo 3 >lines
	poll_interval
	kill -KILL "$server"
	status_of "$server"
	ready mosaik-group join s -q --lan --expect 1 <>silence >/dev/null
	eventually grep -qF '(lines 1 to 2) may be lost' said
}

@test "propose names the first unconfirmed command when it is stopped between two lines" {
	mkfifo silence lines
	background mosaik-group -q join s --lan --expect 1 <>silence >/dev/null
	background mosaik-group propose s - -w "$(scaled 30)" <>lines >results 2>said
	seq 2 >lines
	eventually has_lines results 2
	kill "$pid"
	status_of "$pid"
	grep -q 'command 3 was not confirmed' said
}

@test "after a total outage, a partial load and an acknowledged job have their true statuses" {
	local server loader worker
	mkfifo lines gate
	ready mosaik-pqueue serve q -q --lan --expect 1 --data d </dev/null
	server=$pid
	background mosaik-pqueue load q <>lines 2>said
	loader=$pid
	printf '1\tk\tv\n' >lines
	background mosaik-pqueue take q -w "$(scaled 30)" -W "$(scaled 60)" -- \
		sh -c 'touch began; cat gate; touch finished'
	worker=$pid
	eventually test -e began
	kill "$server"
	status_of "$server"
	echo >gate
	status_of "$loader"
	[ "$exit_status" = 124 ]
	grep -q 'lines 1 to 1 are in' said
	eventually test -e finished
	ready mosaik-pqueue serve q -q --lan --expect 1 --data d </dev/null
	status_of "$worker"
	[ "$exit_status" = 0 ]
	[ -z "$(mosaik-pqueue dump q)" ]
}

teardown() {
	touch enough
	teardown_network
}
