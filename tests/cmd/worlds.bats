#!/usr/bin/env bats
# A few cells of the matrix test, tests/soak/worlds. They mostly wait, so they all run at once, before the first test.
load helper

NAT_ADDRESS=stream/cone,symmetric,cone/public/nat-address:a
BLACK_HOLE=map/lan,public/home/black-hole-1280
IPV6_DIES=map/public,firewall,public/public/ipv6-dies
RELAY_DIES=lock/ipv6,cone/public,floating,cloud/relay-dies:r3
FAULTY=stream/public,public,public/public/none/second:b

setup_file() {
	local status=0
	cd "$BATS_FILE_TMPDIR" || return 1
	# A build whose consumer drops a record and dials an address that no node has.
	mkdir -p faulty/bin
	ln -s "$MOSAIK_BIN/mosaik-bootstrap" faulty/bin/
	printf '#!/bin/sh\nMOSAIK_PEERS="198.19.0.9:6677 $MOSAIK_PEERS" "%s/mosaik-consume" "$@" | sed -u 5d\n' "$MOSAIK_BIN" \
		>faulty/bin/mosaik-consume
	chmod +x faulty/bin/mosaik-consume
	"$BATS_TEST_DIRNAME/../soak/worlds" "$MOSAIK_BIN/.." --second faulty --jobs 5 \
		"$NAT_ADDRESS" "$BLACK_HOLE" "$IPV6_DIES" "$RELAY_DIES" "$FAULTY" >report 3>&- || status=$?
	echo "$status" >status
}

# reported TEXT: the report contains TEXT
reported() {
	[ "$(cat "$BATS_FILE_TMPDIR/status")" != 77 ] || skip "needs root, namespaces, ip and nft"
	grep -qF -- "$1" "$BATS_FILE_TMPDIR/report" || { cat "$BATS_FILE_TMPDIR/report" && false; }
}

passed() { reported "ok      - $1: path,"; }

@test "streams continue within 5 s when a NAT gets a new address" {
	passed "$NAT_ADDRESS"
}

@test "a map in the LAN of a relay is written and watched from outside while the MTU falls without ICMP" {
	passed "$BLACK_HOLE"
}

@test "replicas continue over IPv4 within 5 s when IPv6 fails" {
	passed "$IPV6_DIES"
}

@test "an IPv6-only and an IPv4-only host share a lock while a lock server dies" {
	passed "$RELAY_DIES"
}

@test "the matrix test detects a lost record and a packet to a stranger" {
	reported "FAIL    - $FAULTY"
	reported "record 5 arrived in place of 4"
	reported "packet went to 198.19.0.9 port 6677"
	[ "$(cat "$BATS_FILE_TMPDIR/status")" = 1 ]
}

@test "the oracle of the matrix test finds the paths of known topologies" {
	PYTHONPATH="$BATS_TEST_DIRNAME/../soak" python3 -B - <<-'END'
		from matrix.cells import parse
		from matrix.oracle import Oracle, may_be_old
		from matrix.seeds import cell_of

		for name, verdict in [
		    ("ipv4,ipv6/public/none", "path"),
		    ("ipv4,ipv6/cloud/none", "no path"),
		    ("lan,symmetric/home/none", "path"),
		    ("lan,lan/home/ipv4-dies", "path"),
		    ("lan,public/home/ipv4-dies", "no path"),
		    ("firewall,public/public/ipv4-dies", "path"),
		    ("cone,cone/public/relay-dies:r1", "path"),
		    ("cone,symmetric/public/relay-dies:r1", "no path"),
		    ("cone,symmetric/public,cloud,cloud/relay-dies:r1", "path"),
		    ("cone,ipv6/public,cloud,cloud/relay-dies:r1", "no path"),
		]:
		    assert Oracle(parse(f"stream/{name}"), True).between("a", "b").value == verdict, name
		assert may_be_old(parse("stream/cone,cone/public/nat-address:a"), "a")
		assert not may_be_old(parse("stream/cone,cone/public/mtu-1400"), "a")
		assert not may_be_old(parse("stream/ipv4,ipv6/public/none"), "r1")
		assert all(parse(str(cell)) == cell for cell in map(cell_of, range(300)))
	END
}
