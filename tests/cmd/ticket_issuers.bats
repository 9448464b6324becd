#!/usr/bin/env bats
# Tickets as identity providers issue them: RS256, key sets and many claims.
# shellcheck disable=SC2034,SC2154  # tickets.bash reads $rule, and sets $issuer
load helper
load tickets

base64url() { basenc -w 0 --base64url | tr -d =; }

# jwks KEY_FILE...: replaces the file jwks.json
jwks() {
	for key in "$@"; do
		openssl rsa -in "$key" -noout -modulus | cut -d = -f 2 | basenc -d --base16 | base64url |
			jq -R '{kty: "RSA", use: "sig", alg: "RS256", kid: .[:8], n: ., e: "AQAB"}'
	done | jq -s '{keys: .}' >jwks.new
	mv jwks.new jwks.json
}

# rs256 NAME KEY_FILE: replaces NAME.jwt. It has 200 claims that are objects, and one that is 200 levels deep.
rs256() {
	local claims signed
	[ -f "$1.key" ] || mosaik-key gen "$1.key" >/dev/null
	claims="\"sub\":\"$(mosaik-key pub "$1.key")\",\"aud\":[\"wiki\",\"prices\"],\"exp\":4000000000"
	claims+="$(printf ',"c%s":{"r":[1]}' {1..200}),\"deep\":$(printf '{"a":%.0s' {1..200})1$(printf '}%.0s' {1..200})"
	signed=$(printf '{"alg":"RS256","kid":"any"}' | base64url).$(printf '{%s}' "$claims" | base64url)
	echo "$signed.$(printf %s "$signed" | openssl dgst -sha256 -sign "$2" | base64url)" >"$1.new"
	mv "$1.new" "$1.jwt"
}

@test "a token with RS256 and 200 nested claims is accepted by a JWKS file, which can gain keys" {
	for key in old new; do openssl genrsa -out $key.rsa 2048; done
	jwks old.rsa
	rs256 a old.rsa
	rs256 client old.rsa
	rule=keys:jwks.json,id=provider,aud=prices
	member a
	first_write
	rs256 client new.rsa
	refused "is not signed by the issuer's key" map get eth
	jwks old.rsa new.rsa
	eventually map get eth
	openssl rsa -in old.rsa -pubout -out old.pem
	rule=old.pem,aud=prices
	[ "$(map get eth)" = 17 ]
}

@test "a short RSA key and a key set without keys: are refused with the remedy" {
	openssl genrsa -out short.rsa 1024
	openssl rsa -in short.rsa -pubout -out short.pem
	jwks short.rsa
	for rule in short.pem keys:jwks.json,id=provider jwks.json; do
		run -78 map get eth
		[[ $output == *"RSA with 2048"* ]]
	done
	[[ $output == *"keys:FILE"* ]]
}

@test "rules without an audience cause one warning" {
	issue a
	printf 'serve map %s --lan --require-ticket %s\n' prices "$issuer" wages "$issuer" >conf
	ready mosaik-bootstrap --config conf -i a.key --ticket a.jwt >address 2>log
	[ "$(grep -c 'a rule without aud=' log)" = 1 ]
	run -0 first_write
	[[ $output != *aud=* ]]
}
