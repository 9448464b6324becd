#!/usr/bin/env bats
# The settings of stores: create, edit, info, serve lines, and the advice about limits.
# tests/run: sanitized
# shellcheck disable=SC2154  # bats sets $stderr
load helper
load gateway
load pool

KINDS=(map vec set cell once pqueue stream)

# For each option: a value and what `info` prints for it, and then a second pair if it can be edited.
# The tests take the options from the programs, so a setting without a line here fails them.
declare -gA example=(
	[lan]='- lan'
	[wan]='- wan'
	[replicas]='1 1 3 3'
	[on]='eu eu fast fast'
	[quota]='1M 1048576 2G 2147483648'
	[capacity]='10 10 20 20'
	[keep]='7d 7d 30d 30d'
	[attempts]='2 2 9 9'
	[backoff]='30s..1h 30s..1h 2m 2m'
	[keep-done]='7d 7d 90s 90s'
	[dedup]='1h 1h 90s 90s'
)

options() { mosaik "$1" "$2" --list-options | grep -o -- '--[a-z-]*' | cut -c 3- | sort; }
# settings KIND VERB: the settings that the verb takes. Those of `adopt` belong to all verbs.
settings() { comm -23 <(options "$1" "$2") <(options "$1" adopt) | grep -vxE 'if-absent|retry|id'; }
has_setting() { options "$1" "$2" | grep -qx "$3"; }

# use_example OPTION: sets first and second (the words of the option), shown and edited (the output of `info`).
use_example() {
	local value other
	read -r value shown other edited <<<"${example[$1]:?a new setting needs an example}"
	first=("--$1" "$value") second=("--$1" "$other")
	[ "$value" != - ] || first=("--$1")
}

column_of() { # KIND OPTION
	case $1/$2 in
	*/[lw]an) echo timing ;;
	stream/replicas) echo wanted_replicas ;;
	*) echo "${2//-/_}" ;;
	esac
}

# shows KIND STORE OPTION VALUE
shows() { [ "$(mosaik "$1" info "$2" -o "$(column_of "$1" "$3")" -w "$(scaled 30)")" = "$4" ]; }

# advised TEXT: runs the first `edit` command in the text, as a shell does when it is pasted.
advised() {
	local command
	command=$(grep -o "'mosaik [a-z]* edit [^']*'" <<<"$1" | head -n 1)
	bash -ec "${command:1:-1}" && [ -n "$command" ]
}

# for_each_setting FUNCTION: calls it with KIND and OPTION, which also names a store. A queue has every setting of the
# other collections. The calls overlap, because elections take seconds.
for_each_setting() {
	local kind option call failed=0
	local -A calls
	for kind in pqueue stream; do
		for option in $(settings "$kind" create | grep -vx wan); do # it is slow, and --lan sets the same setting
			use_example "$option"
			"$1" "$kind" "$option" 3>&- &
			calls[$!]="$1 $kind $option"
		done
	done
	for call in "${!calls[@]}"; do wait "$call" || { echo "failed: ${calls[$call]}" && failed=1; }; done
	((${#calls[@]} > 0 && !failed))
}

by_command_line() { # KIND OPTION
	mosaik "$1" create -q "$2" "${first[@]}"
	shows "$1" "$2" "$2" "$shown"
	mosaik "$1" create "$2" "${first[@]}"
	if ! has_setting "$1" edit "$2"; then
		[ -z "$edited" ]
		return
	fi
	mosaik "$1" edit "$2" "${second[@]}"
	shows "$1" "$2" "$2" "$edited"
	mosaik "$1" create "$2" "${second[@]}"
	mosaik "$1" create "$2" "${first[@]}" --if-absent
	mosaik "$1" create "$2"
	run -65 mosaik "$1" create "$2" "${first[@]}"
	[[ $output == *"error[exists]"*"its --$2 is ${second[1]}, not ${first[1]}."* ]]
	advised "$output"
	shows "$1" "$2" "$2" "$shown"
}

by_gateway() { # KIND OPTION
	local member=${2//-/_} value=${first[1]:-}
	[ -n "$value" ] || member=timing value=$2
	post 200 "$1/$2/create" "{\"$member\":\"$value\"}"
	shows "$1" "$2" "$2" "$shown"
	[ -z "$edited" ] || post 200 "$1/$2/edit" "{\"$member\":\"${second[1]}\"}"
	post 200 "$1/$2/info"
	[ "$(jq -r ".$(column_of "$1" "$2")" <<<"$reply")" = "${edited:-$shown}" ]
}

destroy() { mosaik "$1" destroy "$2" --force; }
is_restored() { shows "$1" "$2" "$2" "${edited:-$shown}"; }

@test "every setting passes through create, info and edit, and create compares with its present value" {
	three -t eu -t fast
	export MOSAIK_WAIT
	MOSAIK_WAIT=$(scaled 90)
	for_each_setting by_command_line
}

@test "every setting passes through the gateway and a backup" {
	three -t eu -t fast
	gateway open --allow-create -W "$(scaled 80)"
	for_each_setting by_gateway
	mosaik backup save saved
	for_each_setting destroy
	mosaik backup restore --create --all saved
	for_each_setting is_restored
}

@test "every setting of a serve line shows in info, and a served store can be edited" {
	local lines=() rows=() row
	for kind in pqueue stream; do
		for option in $(comm -12 <(settings "$kind" create) <(settings "$kind" serve)); do
			use_example "$option"
			[[ $kind != stream || $option = keep ]] || first+=(--keep all)
			lines+=(--serve "$kind $option ${first[*]}") rows+=("$kind $option")
		done
	done
	start h1 --expect 1 "${lines[@]}"
	for row in "${rows[@]}"; do
		read -r kind option <<<"$row"
		echo "$row"
		use_example "$option"
		shows "$kind" "$option" "$option" "$shown"
		[ -n "$edited" ] || continue
		mosaik "$kind" edit "$option" "${second[@]}"
		shows "$kind" "$option" "$option" "$edited"
	done
	shows pqueue quota replica_quota ''
	[ "$(mosaik pqueue info capacity -j -o capacity,founding_capacity)" = '{"capacity":20,"founding_capacity":10}' ]
	run -65 mosaik pqueue edit quota --replicas 3
}

@test "every kind has info and edit, which changes only what it names" {
	start h1 -t eu
	for kind in "${KINDS[@]}"; do
		limit=(--quota 1M) kept=1048576
		[ "$kind" != stream ] || limit=(--attempts 3) kept=3
		mosaik "$kind" create -q s --on eu
		mosaik "$kind" edit s "${limit[@]}"
		shows "$kind" s on eu
		mosaik "$kind" edit s --on none
		[ "$(mosaik "$kind" info s -j | jq -c "[.on, .${limit[0]#--}, .replicas]")" = "[null,$kept,1]" ]
	done
	mosaik map edit s --quota none
	mosaik map put s key value
	[ "$(mosaik map info s -L -j -o types,entries,quota)" = '{"types":"bytes:bytes","entries":1,"quota":null}' ]
	(($(mosaik map info s -o bytes) > 0))
	mosaik stream edit s --keep 30d --keep 1G
	mosaik stream create s --keep '30d 1G' --retry 3
	mosaik stream edit s --keep none
	shows stream s keep all
	[ "$(mosaik stream info s | awk -F '\t' '{ print NF }')" = 9 ]
}

@test "--if-absent still compares what cannot be edited" {
	start h1
	mosaik map create -q s -T str:u64 --wan
	run -65 --separate-stderr mosaik map create s -T str:json --if-absent
	[[ $stderr == *'its --types was str:u64, not str:json' ]]
	run -65 --separate-stderr mosaik map create s --lan --if-absent
	[[ $stderr == *'its --wan was on, not off' ]]
}

@test "an invalid edit is refused before the network is asked" {
	refused() {
		run -64 mosaik "${@:2}"
		[[ $output == *"$1"* ]]
	}
	refused '--replicas --on --quota --capacity' pqueue edit s
	refused "--lan does not apply to 'edit'" map edit s --lan
	refused "--keep-done does not apply to 'pqueue'" bootstrap --serve 'pqueue s --keep-done 1h'
	refused "--replicas does not apply to 'map'" bootstrap --serve 'map s --replicas 3'
	refused "unknown option '--capacity'" map edit s --capacity 5
	refused 'at least 64K' map edit s --quota 100
	refused 'a positive number or none' pqueue edit s --capacity 0
	refused '1, 3 or 5' map edit s --replicas 2
	refused '1, 3 or 5' map scale s
	refused 'given twice' map edit s --on a --on b
	refused 'has no unit' stream edit s --keep 30
	refused 'a positive number' stream edit s --attempts none
	refused 'bogus' map info s -o bogus
}

@test "the advice of a refused write and of status raises the limit when it is pasted" {
	value=$(printf '%060000d' 0)
	quota_fault() { mosaik status | grep "of its quota"; }
	start h1
	for name in 'a;b' other; do
		mosaik map create -q "$name" --quota 64K
		mosaik map put "$name" one "$value"
	done
	run -75 --separate-stderr mosaik map put 'a;b' two "$value"
	advised "$stderr"
	mosaik map put 'a;b' two "$value"
	has_one_fault() { [ "$(quota_fault | grep -c "'a;b'")" = 0 ] && quota_fault; }
	eventually has_one_fault
	advised "$(quota_fault)"
	mosaik map put other two "$value"

	mosaik pqueue create -q --capacity 2 -- -jobs
	seq 9 | sed 's/.*/1\t&\tjob/' >queued
	run -1 --separate-stderr mosaik pqueue load -- -jobs <queued
	advised "$stderr"
	mosaik pqueue load --if-absent -- -jobs <queued
	mosaik pqueue edit --capacity 1 -- -jobs
	run -1 --separate-stderr mosaik pqueue push -- -jobs 1 new job
	[[ $stderr != *--evict* ]]
	run -1 --separate-stderr mosaik pqueue push --evict -- -jobs 1 new job
	advised "$stderr"
	mosaik pqueue push -- -jobs 1 new job
}

@test "the advice of a refused load and of a refused restore works, and deletes nothing" {
	start h1
	mosaik map create -q s --quota 64K --lan
	seq 100 | awk '{ printf "k%d\t%01000d\n", $1, $1 }' >entries
	run -75 --separate-stderr mosaik map load s <entries
	advised "$stderr"
	mosaik map load s <entries
	mosaik backup save saved s
	mosaik map edit s --quota 64K
	run -75 --separate-stderr mosaik backup restore saved s
	[[ $stderr != *clear* ]]
	advised "$stderr"
	mosaik backup restore saved s
}

@test "an advised edit reaches a store with a key, and not its namesake" {
	value=$(printf '%060000d' 0)
	quota_fault() { mosaik status | grep "of its quota"; }
	keyed_quota() { mosaik map info s -k key -o quota; }
	mosaik key gen key >/dev/null
	background mosaik map serve s -k key --data keyed --expect 1
	background mosaik map serve s --data plain --expect 1
	eventually mosaik map put s one "$value"
	eventually mosaik map put s -k key one "$value"
	mosaik map edit s -k key --quota 64K
	run -75 --separate-stderr mosaik map put s -k key two "$value"
	eventually quota_fault
	for advice in "$(quota_fault)" "$stderr"; do
		mosaik map edit s -k key --quota 64K
		advised "$advice"
		[ "$(keyed_quota)" -gt 65536 ]
	done
	mosaik map info s -j | jq -e '.quota == null'
}

@test "a refused drain advises fewer replicas" {
	three
	mosaik map create s --lan
	run -75 --separate-stderr mosaik node drain --data h3
	advised "$stderr"
	shows map s replicas 1
}

@test "a replica's own quota gets advice, and an edit keeps the limits of a retention" {
	ready mosaik-bootstrap --data h1 --expect 1 --serve 'map s --quota 64K' --serve 'stream s --keep 7d --keep 1G' \
		>/dev/null 2>h1.err
	run -75 --separate-stderr mosaik map put s key "$(printf '%070000d' 0)" -w "$(scaled 20)"
	shows map s replica_quota 65536
	advised "$stderr"
	mosaik map put s key "$(printf '%070000d' 0)"
	run -65 mosaik stream keep s 2G -w "$(scaled 20)"
	run -65 --separate-stderr mosaik stream edit s --keep 1h --attempts 2
	shows stream s keep '7d 1G'
	advised "$stderr"
	shows stream s keep '1h 1G'
	shows stream s attempts 2
	mosaik stream edit s --keep 2G --force
	shows stream s keep 2G
}

@test "the stores of an old version can be edited before the end of the upgrade" {
	tar -xzf "$BATS_TEST_DIRNAME/../stores/gate-1.tar.gz"
	use_sample_network stored
	ready mosaik-bootstrap --data closed --config conf >/dev/null 2>daemon.err
	shows map m timing lan
	shows stream r keep all
	mosaik stream edit r --keep 7d
	shows stream r keep 7d
	run -76 mosaik stream edit r --quota 1M
	shows stream r quota ''
	mosaik map edit m --quota 1M
	shows map m quota 1048576
}
