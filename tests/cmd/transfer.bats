#!/usr/bin/env bats
# A pipe with no set-up: --share on one side, and its code on the other.
# tests/run: sanitized
# shellcheck disable=SC2154  # bats sets $stderr
load hosts

# fresh [HOST] -- COMMAND...: with an empty home, and no variable of mosaik. Without HOST, it listens on loopback.
fresh() {
	local where=(env MOSAIK_BIND=127.0.0.1:0) unset=() name
	[ "$1" = -- ] || { where=(ip netns exec "mosaik-$$-$1") && shift; }
	for name in "${!MOSAIK_@}" "${!XDG_@}"; do unset+=(-u "$name"); done
	mkdir -p home
	exec env "${unset[@]}" HOME="$PWD/home" TMPDIR="$PWD/home" XDG_RUNTIME_DIR="$PWD/home" "${where[@]}" "${@:2}"
}

# share COMMAND...: starts it, and sets $sharer and $code.
share() {
	rm -f share.err
	background "$@" 2>share.err
	sharer=$pid
	eventually grep -q '^run on the other host: ' share.err
	code=$(sed -nE 's/^run on the other host: mosaik (produce|consume) (mosaik-code-[A-Za-z0-9_-]+)$/\2/p' share.err)
}

ends_with() { status_of "$1" && [ "$exit_status" = "$2" ]; }

# copies SHARER OTHER: a directory, in both directions.
copies() {
	mkdir -p photos && head -c 300000 /dev/urandom >photos/cat.jpg
	mkdir there back
	share fresh "$1" -- mosaik produce --share < <(tar -c photos)
	(set -o pipefail && fresh "$2" -- mosaik consume "$code" | tar -x -C there)
	ends_with "$sharer" 0
	diff -r photos there/photos
	share fresh "$1" -- mosaik consume --share >back.tar
	tar -c photos | fresh "$2" -- mosaik produce "$code"
	ends_with "$sharer" 0
	tar -xf back.tar -C back
	diff -r photos back/photos
	[ -z "$(ls -A home)" ]
}

# start_transfer [HOST HOST]: the sender reads descriptor 8. Returns when the first bytes are in `copy`, and sets $receiver.
start_transfer() {
	rm -f input && mkfifo input
	exec 8<>input
	share fresh "${@:1:1}" -- mosaik produce --share <input
	background fresh "${@:2:1}" -- mosaik consume "$code" >copy 2>receiver.err
	receiver=$pid
	printf first >&8
	eventually grep -q first copy
}

finish_transfer() {
	printf second >&8
	exec 8>&-
	ends_with "$receiver" 0
	ends_with "$sharer" 0
	[ "$(<copy)" = firstsecond ]
}

@test "two commands copy a directory between fresh hosts" {
	host 1 && host 2 || skip "no network namespaces"
	copies 1 2
}

@test "the side that does not share may be behind a NAT" {
	host 1 && gate 2 random || skip "no network namespaces with nftables"
	copies 1 2
}

@test "over IPv6" {
	host 1 && host 2 || skip "no network namespaces"
	for n in 1 2; do
		ip -n "mosaik-$$-$n" addr del "10.98.0.$n/24" dev eth0
		ip -n "mosaik-$$-$n" addr add "fd98::$n/64" dev eth0 nodad || skip "no IPv6"
	done
	copies 1 2
}

@test "a sharer behind a NAT is reported with its addresses, and is reached through a forwarded port" {
	host 1 && gate 2 || skip "no network namespaces with nftables"
	share fresh 2 -- mosaik produce --share <<<hello
	run -69 --separate-stderr fresh 1 -- mosaik consume -w 200ms "$code"
	[[ $stderr == *'no answer from 10.98.2.2:'*"'mosaik consume --share'"*--advertise* ]]
	ip netns exec "mosaik-$$-gate2" nft -f - <<-'END'
		flush chain ip filter forward
		table ip nat { chain pre { type nat hook prerouting priority -100; udp dport 7000 dnat to 10.98.2.2:7001; }; }
	END
	share fresh 2 -- mosaik produce --share -b :7001 --advertise 10.98.0.2:7000 <<<hello
	[ "$(fresh 1 -- mosaik consume "$code")" = hello ]
	ends_with "$sharer" 0
}

@test "a transfer continues after the receiver's address changes" {
	host 1 && host 2 || skip "no network namespaces"
	start_transfer 1 2
	ip -n "mosaik-$$-2" addr del 10.98.0.2/24 dev eth0
	ip -n "mosaik-$$-2" addr add 10.98.0.3/24 dev eth0
	finish_transfer
}

@test "between hosts, a used code and a killed sender are errors" {
	host 1 && host 2 || skip "no network namespaces"
	start_transfer 1 2
	run -77 --separate-stderr fresh 2 -- mosaik consume "$code"
	[[ $stderr == *'another process has used this code'* && -z $output ]]
	kill -KILL "$sharer"
	ends_with "$receiver" 74
	grep 'error\[vanished\]' receiver.err
	run -69 --separate-stderr fresh 2 -- mosaik consume "$code"
	[[ $stderr == *'no answer from 10.98.0.1:'*'already used'* ]]
}

@test "a second peer is refused without harm to the first, whose command line does not show the code" {
	start_transfer
	run -77 fresh -- mosaik consume "$code"
	[[ $(tr '\0' ' ' <"/proc/$receiver/cmdline") == *' xxxxxxxx'*'xxxx ' ]]
	finish_transfer
}

@test "the sender fails unless the receiver has everything" {
	for signal in KILL TERM; do
		start_transfer
		kill "-$signal" "$receiver"
		ends_with "$sharer" 74
		grep 'the transfer is incomplete' share.err
	done
	head -c 8M /dev/zero >zeros # more than a pipe holds
	share fresh -- mosaik produce --share <zeros
	(fresh -- mosaik consume "$code" | head -c 1 >/dev/null) || true
	status_of "$sharer"
	[ "$exit_status" != 0 ]
}

@test "the receiver fails if the sender is interrupted" {
	start_transfer
	kill -TERM "$sharer"
	ends_with "$receiver" 74
}

@test "a wrong or cut code is refused with the cause, and a wrapped one is read" {
	share fresh -- mosaik produce --share </dev/null
	refused() { run -65 --separate-stderr fresh -- mosaik "${@:2}" && [[ $stderr == *'error[code]'*"$1"* ]]; }
	refused 'its end is missing' consume "${code:0:70}"
	refused 'its start is missing' consume "${code:3}"
	refused 'its start is missing' produce "${code:12:40}" "${code:52}"
	refused mistyped consume "${code:0:20}$(tr A-Za-z0-9_- B-Za-z0-9_A- <<<"${code:20:30}")${code:50}"
	refused "give it to 'mosaik consume'" produce "$code"
	run -0 fresh -- mosaik consume "${code:0:40}" "${code:40}"
	[ -z "$output" ]
	ends_with "$sharer" 0

	address=$(free_address)
	share fresh -- mosaik produce --share -b "$address" </dev/null
	stale=$code
	kill -KILL "$sharer"
	share fresh -- mosaik produce --share -b "$address" <<<hello
	run -77 --separate-stderr fresh -- mosaik consume "$stale"
	[[ $stderr == *"the process at $address has another code"* ]]
	[ "$(fold -w 30 <<<"$code" | sed 's/^/  /; s/$/\r/' | fresh -- mosaik consume -)" = hello ]
}

@test "produce reads a code of several lines from the terminal, and its data from stdin" {
	command -v script >/dev/null || skip "no script(1)"
	share fresh -- mosaik consume --share >copy
	mkfifo keys
	exec 8<>keys
	background script -qec 'echo hello | mosaik produce -' /dev/null <keys >screen.err
	eventually grep -q 'paste the code' screen.err
	fold -w 30 <<<"$code" >&8
	ends_with "$pid" 0
	ends_with "$sharer" 0
	[ "$(<copy)" = hello ]
}

@test "a transfer ignores the configured network, and refuses options that could lose bytes" {
	export MOSAIK_NETWORK_FILE=/nonexistent MOSAIK_AS=group MOSAIK_FRAMING=json MOSAIK_IDENTITY=/nonexistent
	share mosaik produce --share -q < <(printf 'a\0b')
	for option in '-c 1' '--idle 1' '-n other' '-p 127.0.0.1:1' '-- cat'; do
		# shellcheck disable=SC2086  # an option and its value
		run -64 --separate-stderr mosaik consume "$code" $option
		[[ $stderr == *'does not apply with a code'* ]]
	done
	run -64 mosaik produce --share stream
	run -69 mosaik consume --share -w 10ms
	mosaik consume -e "$code" | cmp - <(printf 'a\0b')
	ends_with "$sharer" 0
	[ ! -e "$MOSAIK_RUNTIME_DIR" ] && [ ! -e "$XDG_STATE_HOME" ]
}

@test "only the requested code shows the secret" {
	share fresh -- mosaik produce --share -vvvv --stats <<<hello
	secret=$(cut -c 17-60 <<<"$code" | basenc -d --base64url | head -c 32 | od -An -v -tx1 | tr -d ' \n')
	(umask 077 && echo "$code" >code)
	for line in "$code" "consume s $code" "consume -n $code s" "consume --network-file $code s" 'consume --network-file code s' \
		"consume -p $code s" "consume -t $code s" "produce $code more" "consume ${code}x" "${code:3}" "consume ${code:3}" "consume ${code:6}" \
		"consume -p ${code:3} s" "consume -t ${code:3} s" "map get ${code:3} k"; do
		# shellcheck disable=SC2086  # several words
		run ! mosaik $line
		echo "$output" >>errors
	done
	(fresh -- mosaik consume -vvvv --stats "$code") 2>receiver.err
	ends_with "$sharer" 0
	[ "$(cat share.err receiver.err errors | grep -cF -e "${code:16:12}" -e "${secret:0:10}")" = 1 ]
}

@test "the printed command has the framing, so that no separator is lost" {
	local words
	share fresh -- mosaik produce --share -F lines < <(seq 12)
	read -ra words < <(sed -n 's/^run on the other host: //p' share.err)
	[ "$(fresh -- "${words[@]}")" = "$(seq 12)" ]
	ends_with "$sharer" 0
}
