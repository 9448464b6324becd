#!/usr/bin/env bats
# The Makefile's checks of the platform. Nothing is built: make only prints its commands.
load helper

plan() { env -u MAKEFLAGS make -n -C "$BATS_TEST_DIRNAME/../.." B="$PWD/build" SAN= "$@" "$PWD/build/bin/mosaik-key"; }

# module NAME VERSION: describes a library in a private prefix.
module() { printf 'Name: %s\nDescription: test\nVersion: %s\nCflags: -I%s/include\nLibs: -L%s/lib -l%s\n' \
	"$1" "$2" "$PWD" "$PWD" "${1#lib}" >"$1.pc"; }

@test "the build names a library that is too old" {
	module libuv 1.9.0
	run -2 plan PKG_CONFIG_PATH="$PWD"
	[[ $output == *"too old: libuv 1.9.0 (need 1.44.2)"* ]]
}

@test "a library from PKG_CONFIG_PATH is used for compiling and for linking" {
	module gnutls 99.0
	PKG_CONFIG_PATH=$PWD plan CPPFLAGS=-DOWN >commands
	grep -q -- "-DOWN .*-Ilib .*-isystem $PWD/include .* lib/quic/tls.c" commands
	grep -- "-o $PWD/build/bin/mosaik-key " commands | grep -- "-L$PWD/lib " | grep -q -- ' -lgnutls '
}

@test "a 32-bit build stops before it compiles anything" {
	[ "$(uname -m)" = x86_64 ] || skip "needs a compiler with -m32"
	run -2 plan CFLAGS=-m32
	[[ $output == *"mosaik needs a 64-bit system"* ]]
}

@test "-V prints the version of the source archive" {
	local version
	version=$(mosaik -V)
	[[ $version =~ ^mosaik\ [0-9]+\.[0-9]+\.[0-9]+$ ]]
	env -u MAKEFLAGS make -n -C "$BATS_TEST_DIRNAME/../.." dist | grep -qF "build/${version/ /-}.tar.gz"
}
