#!/usr/bin/env bats
# The LIMITS of mosaik(1): each is accepted when just met, and refused by name beyond that. Entries are in collections/map.bats,
# nodes in the unit test of the catalog, connections in that of the links, and watchers in soak/watchers.
load helper

text_of() { head -c "$1" /dev/zero | tr '\0' "${2:-x}"; }

@test "names of streams, tags and stores" {
	local name
	name=$(text_of 256)
	ready mosaik-consume -t "$name" -c 1 "$name" >got
	[ "$(mosaik-catalog tags -o name -w "$(scaled 10)")" = "$name" ]
	mosaik-produce -m hello "$name"
	status_of "$pid"
	[ "$(cat got)" = hello ]
	for words in "produce -m a ${name}x" "consume ${name}x" "consume -t ${name}x s" "bootstrap -t ${name}x" \
		"consume --producer-tag ${name}x s" "catalog peers --stream ${name}x"; do
		# shellcheck disable=SC2086
		run -64 mosaik $words -W 5
		[[ $output == *"at most 256 bytes, not 257"* ]]
	done
	[[ $(mosaik-catalog id stream "${name}x") =~ ^[0-9a-f]{64}$ ]]
	mosaik-catalog -n "${name}x" id tag a
	ready mosaik-bootstrap --serve "map $(text_of 128) --lan" >token 2>daemon.err
	mosaik-map put "$(text_of 128)" a 1 -w "$(scaled 30)"
	for words in "map serve" "map len" "group join"; do
		# shellcheck disable=SC2086
		run -64 mosaik $words "$(text_of 129)"
		[[ $output == *"128 bytes"* ]]
	done
}

@test "tags" {
	ready env MOSAIK_TAGS="$(seq -f 't%g' 1023)" mosaik-consume s
	[ "$(mosaik-catalog tags -w "$(scaled 10)" | wc -l)" = 1023 ]
	MOSAIK_TAGS=$(seq -f 't%g' 1024) run -64 mosaik-consume s
	[[ $output == *"at most 1023 tags"* ]]
}

@test "a configuration with far too many tags is refused at once" {
	seq -f 'tag t%.0f' 80000 >conf
	run -78 timeout "$(scaled 20)" mosaik-bootstrap --config conf --check
	[[ $output == *"at most 1023 tags"* ]]
}

@test "dump --archive reads only the start of a file that is no archive" {
	mkfifo endless
	background head -c 1M /dev/zero 1<>endless
	run -65 timeout "$(scaled 20)" mosaik-map dump --archive endless 5<>endless
	[[ $output == *"is not an archive"* ]]
}

@test "tickets" {
	local head size
	head=$(printf '{"alg":"EdDSA"}' | base64 | tr -d =)
	for size in 8192 8193 20000; do
		# A header, claims that are padded to the size, and 86 digits of signature.
		{ printf '%s.' "$head"; printf '{"exp":9999999999,"p":"%s"}' "$(text_of $(((size - 108) * 3 / 4 - 25)))" | base64 -w0 | tr -d =
			printf '.%s' "$(text_of 86 A)"; } >"$size.jwt"
	done
	[ "$(wc -c <8192.jwt)" = 8192 ]
	ready mosaik-consume -q --ticket 8192.jwt --ticket 8192.jwt --ticket 8192.jwt --ticket 8192.jwt -c 1 s >got
	mosaik-produce -m hello s
	run -64 mosaik-consume --ticket 8192.jwt --ticket 8192.jwt --ticket 8192.jwt --ticket 8192.jwt --ticket 8192.jwt s
	[[ $output == *"at most 4 tickets"* ]]
	echo -n A | cat 8192.jwt - >8193.jwt
	for size in 8193 20000; do
		run -78 mosaik-consume --ticket "$size.jwt" s
		[[ $output == *"at most 8192 bytes"* ]]
	done
}

@test "records" {
	ready mosaik-consume -F whole -c 1 s >got
	text_of 16777216 | mosaik-produce -F whole s
	status_of "$pid"
	[ "$(wc -c <got)" = 16777216 ]
	run -65 mosaik-produce -F whole --min-consumers 0 s < <(text_of 16777217)
	[[ $output == *"maximum of 16777216"* ]]
	mosaik-produce -q --max-record 1G --min-consumers 0 s </dev/null
	run -64 mosaik-produce --max-record 1073741825 s
	[[ $output == *1G* ]]
}

@test "consumers of a producer" {
	run -124 mosaik-produce -m a -W 100ms --min-consumers 1024 --max-consumers 1024 --max-waiting 1024 s
	[[ $output != *"at most"* ]]
	run -64 mosaik-produce -m a --min-consumers 1025 s
	[[ $output == *"at most 1024 consumers"* ]]
	for option in --max-consumers --max-waiting; do
		run -0 mosaik-produce --min-consumers 0 "$option" 1025 s </dev/null
		[[ $output == *"warning: $option: "*"at most 1024 consumers"* ]]
	done
}

@test "stores of the daemon" {
	seq -f 'serve map m%g' 1023 >conf
	mosaik-bootstrap --config conf --check
	echo 'serve set more' >>conf
	run -78 mosaik-bootstrap --config conf --check
	[[ $output == *"line 1024: a node has at most 1023 stores"* ]]
}

@test "voters" {
	local n
	for n in 1 2 3 4 5 6; do
		background mosaik-map -q serve s --expect 6 --lan 2>"replica$n.err"
	done
	roles() { [ "$(mosaik-map members s -o role | sort | xargs)" = 'leader standby voter voter voter voter' ]; }
	eventually roles
}
