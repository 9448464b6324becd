#!/usr/bin/env bats
# No output has a part of the network secret, except that of the three commands whose purpose is to print it.
load helper

failing=(
	'access hosts' 'access revoke host' 'backup save file missing' 'bootstrap --ticket missing'
	'catalog ping 0123abcd' 'catalog wait -t missing -W 0.1' 'catalog explain stream missing' 'cell get missing'
	'consume -w 0.1 missing' 'gateway --listen /dev/null/socket' 'group propose missing x' 'key pub missing'
	'map get missing k' 'node remove missing' 'once get missing' 'pqueue len missing' 'produce -w 0.1 -m x missing'
	'produce --replicated -m x missing -W 0.5' 'set len missing' 'status missing' 'stream info missing'
	'tdx verify missing missing' 'vec len missing'
)

# fail_all [OPTION...]: appends the output of each failing command to the file `out`.
fail_all() {
	local line
	for line in "${failing[@]}"; do
		# shellcheck disable=SC2086  # the line has several words
		if MOSAIK_LOG=trace mosaik $line "$@" >>out 2>&1 </dev/null; then
			echo "succeeded: $line"
			return 1
		fi
	done
}

# lacks SECRET: no eight consecutive characters of the secret or of its id are in `out`.
lacks() {
	local text at
	for text in "$1" "$(mosaik-catalog id network "$1")"; do
		for ((at = 0; at + 8 <= ${#text}; at++)); do echo "${text:at:8}"; done
	done >parts
	run -1 grep -Ff parts out
}

@test "the list of failing commands covers every program" {
	diff <(cd "$MOSAIK_BIN" && printf '%s\n' mosaik-* | sort) <(printf 'mosaik-%s\n' "${failing[@]%% *}" | sort -u)
}

@test "errors, advice and logs name a network by its hash, with and without a daemon" {
	local secret hash
	unset MOSAIK_NETWORK
	for secret in "$(mosaik-key network)" "qzxjkvwq$$"; do
		MOSAIK_NETWORK=$secret fail_all
		MOSAIK_LOG=trace ready mosaik-bootstrap -n "$secret" >>out 2>&1
		fail_all -n "$secret"
		for line in me 'me -j' 'top -c 1' doctor metrics graph 'peers -j'; do
			# shellcheck disable=SC2086  # the line has several words
			MOSAIK_NETWORK=$secret mosaik-catalog $line >>out 2>&1
		done
		hash=$(mosaik-status -n "$secret" -j | tee -a out | jq -r .network)
		grep -q "no live replica of map 'missing' on network '$hash'" out
		lacks "$secret"
	done
}

@test "a secret that is mistyped, or in the wrong place, is not printed" {
	local secret
	secret=$(mosaik-key network)
	unset MOSAIK_NETWORK
	MOSAIK_NETWORK=${secret:1} fail_all
	MOSAIK_NETWORK_FILE=$secret fail_all
	for line in "network ${secret:1}" "network=$secret" "MOSAIK_NETWORK=$secret" "network-file $secret" "$secret"; do
		echo "$line" >conf
		mosaik-bootstrap --config conf --check >>out 2>&1 || [ $? = 78 ]
	done
	lacks "$secret"
}
