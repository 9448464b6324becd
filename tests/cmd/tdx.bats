#!/usr/bin/env bats
# mosaik-tdx and the rule tdx:FILE, against a mock guest. unit/io/tdx/verify_test.c covers each reason for a refusal.
# shellcheck disable=SC2154  # bats sets $stderr
# tests/run: main
# tests/run: sanitized
load helper
load tdx_guest
load typist

teardown() { leave; teardown_network; }

setup() {
	setup_network
	start_guest guest
	attest a
	mosaik-tdx show a.tdx | grep -E '^(mrtd|rtmr[012]) ' >>guest/policy
	echo "collateral collateral" >>guest/policy
	a=$(mosaik-key pub a.key)
}

attest() { mosaik tdx quote "$(mosaik-key gen "$1.key")" "${@:2}" >"$1.tdx"; }
verify() { mosaik-tdx verify guest/policy a.tdx --subject "$a" "$@"; }
in_days() { date -u -d "$1 days" +%FT%TZ; }

@test "a store admits an attested peer, and refuses others" {
	rule=tdx:guest/policy,id=enclave
	background mosaik-map serve m --lan -i a.key --raw-ticket a.tdx --require-ticket "$rule" 2>a.err
	attest b
	mosaik-map put m k v -i b.key --raw-ticket b.tdx --require-ticket "$rule" -w "$(scaled 20)" -W "$(scaled 20)"
	[ "$(mosaik-map get m k -i b.key --raw-ticket b.tdx)" = v ]
	touch guest/other-kernel && attest measurements
	touch guest/debug && attest debug
	attest report-data && cp b.tdx report-data.tdx
	for reason in measurements debug report-data; do
		run --separate-stderr -77 mosaik-map get m k -i $reason.key --raw-ticket $reason.tdx
		[ -z "$output" ]
		eventually grep -q "rejected rule=\"enclave\".* reason=\"$reason: " a.err
	done
}

@test "verify prints the expiry, or the reason with a status that tells a node whether to retry" {
	run --separate-stderr -0 verify
	[ "$output" = "$(date -d "$(mosaik-tdx show <a.tdx | sed -n 's/^expires //p')" +%s)" ]
	[[ $stderr == *"instead of Intel's"* ]]
	run -1 verify -q -n other
	[[ $output == "report-data: "* ]]
	run -75 verify --at "$(in_days -1)"
	echo "lifetime 60d" >>guest/policy
	mosaik-tdx quote "$a" --expires 1000h >a.tdx
	run -0 verify --at "$(in_days 21)"
	[[ $output != *"fetch it again"* ]]
	run -0 verify --at "$(in_days 23)"
	[[ $output == *"collateral in 'guest/collateral' expires at"* ]]
	run -78 verify --at "$(in_days 30)"
	[[ $output == *"error[tdx-collateral]: collateral-expired: "*00806f050000* ]]
	sed -i /^root/d guest/policy
	run -1 verify
	[[ $output == "foreign-root: "* ]]
	echo "rtmr9 00" >>guest/policy
	run -78 mosaik-consume s --require-ticket tdx:guest/policy,id=x
	[[ $output == *"error[tdx-policy]: policy 'guest/policy', line 7: 'rtmr9'"* ]]
}

@test "collateral may be saved as separate headers and bodies, and lists in hex or PEM" {
	cd guest/collateral
	sed '/^\r$/q' tcb-info >headers
	sed -i '1,/^\r$/d' tcb-info qe-identity
	od -An -v -tx1 root-crl | tr -d ' \n' >root.hex
	{ echo "-----BEGIN X509 CRL-----" && base64 pck-crl && echo "-----END X509 CRL-----"; } >pck.pem
	rm root-crl pck-crl
	echo "fetched on Monday" >notes
	cd ../..
	run -0 verify
	[[ $output == *"notes' is ignored"* ]]
	rm guest/collateral/headers
	run -78 verify
	[[ $output == *collateral-signature* ]]
}

@test "quote drops padding, checks the provider and the generation, and removes its entry" {
	[ "$(wc -c <a.tdx)" -lt 8192 ]
	touch guest/raced
	run --separate-stderr -75 mosaik-tdx quote "$a"
	[ -z "$output" ]
	echo sev_guest >guest/tsm/provider
	run -69 mosaik-tdx quote "$a"
	[[ $output == *"not a TDX guest"* ]]
	run --separate-stderr -74 bash -c "mosaik-tdx show a.tdx >/dev/full"
	[[ $stderr == *"error[stdout]"* ]]
	mkdir report && touch -d 2001-01-01 report
	run -69 mosaik-tdx quote "$a" --tsm report
	[ -z "$(ls report)" ]
	[ "$(date -r report +%Y)" != 2001 ]
	run -65 mosaik-tdx show guest/policy
}

@test "mosaik-tdx(1)" {
	start_guest here
	try "$BATS_TEST_DIRNAME/../../man/mosaik-tdx.1" DESCRIPTION
}

@test "no other program links libtasn1 directly" {
	[ "$(grep -l asn1_get_length_der "$MOSAIK_BIN"/*)" = "$MOSAIK_BIN/mosaik-tdx" ]
}
