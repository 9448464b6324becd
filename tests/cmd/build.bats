#!/usr/bin/env bats
# The Makefile's checks of the platform, and the installation. Nothing is built.
load helper

plan() { env -u MAKEFLAGS make -n -C "$BATS_TEST_DIRNAME/../.." B="$PWD/build" SAN= "$@" "$PWD/build/bin/mosaik-key"; }

# staged GOAL: runs install or uninstall with the build under test, and ./usr as the prefix.
staged() { env -u MAKEFLAGS make -s -C "$BATS_TEST_DIRNAME/../.." -o all B="${MOSAIK_BIN%/bin}" DESTDIR="$PWD" PREFIX=/usr "$1"; }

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
	grep -q -- "-DOWN .*-Ilib .*-isystem $PWD/include .* lib/io/quic/tls.c" commands
	grep -- "-o $PWD/build/bin/mosaik-key " commands | grep -- "-L$PWD/lib " | grep -q -- ' -lgnutls '
}

@test "a 32-bit build stops before it compiles anything" {
	[ "$(uname -m)" = x86_64 ] || skip "needs a compiler with -m32"
	run -2 plan CFLAGS=-m32
	[[ $output == *"mosaik needs a 64-bit system"* ]]
}

@test "a build at -Og does not force xxHash to inline" {
	plan OPTIMISE=-Og | grep -- '-DXXH_NO_INLINE_HINTS=1 .* lib/core/base/checksum.c'
}

@test "-V prints the version of the source archive" {
	local version
	version=$(mosaik -V)
	[[ $version =~ ^mosaik\ [0-9]+\.[0-9]+\.[0-9]+$ ]]
	env -u MAKEFLAGS make -n -C "$BATS_TEST_DIRNAME/../.." dist | grep -qF "build/${version/ /-}.tar.gz"
}

@test "make dist packs the listed files, and in a clone only the tracked ones" {
	packed() { env -u MAKEFLAGS make -s dist | xargs tar -tzf | cut -d / -f 2- | grep -v '^[.]' | xargs; }
	mkdir -p 1 cmd completions lib/node man tests
	cp -r "$BATS_TEST_DIRNAME"/../../{Makefile,README.md,.c*,.eslintrc.json,.flake8,.gitignore} .
	touch 1/key lib/node/version.h
	[ "$(packed)" = "Makefile README.md lib/node/version.h" ]
	git init -q . && git add .
	touch tests/key
	[ "$(packed)" = "Makefile README.md lib/node/version.h" ]
}

@test "make install strips the programs and links the collections to one file, and make uninstall removes everything" {
	local kind
	staged install
	staged install
	for kind in map set vec cell once pqueue; do
		[ "usr/bin/mosaik-$kind" -ef usr/bin/mosaik-map ]
		[[ $(usr/bin/mosaik "$kind" -h) == "usage: mosaik-$kind "* ]]
	done
	readelf -SW usr/bin/* >sections
	run -1 grep -E '\.(symtab|debug_info)' sections
	staged uninstall
	[ -z "$(find usr ! -type d)" ]
}

@test "the installed programs take at most 20 MB" {
	[[ $MOSAIK_BIN == */release/bin && $(uname -m) == x86_64 ]] || skip "needs the release build for x86-64"
	staged install
	du -ab usr/bin
	[ "$(du -sb usr/bin | cut -f 1)" -le 20000000 ]
}

@test "a copy of a program other than a collection's works under any name" {
	for program in backup node stream; do
		cp "$MOSAIK_BIN/mosaik-$program" copy
		[[ $(./copy -h) == "usage: mosaik-$program "* ]]
	done
}

@test "a collection program runs through any symbolic link, and as a copy whose name contains its own" {
	ln -s "$MOSAIK_BIN/mosaik-pqueue" queue
	[[ $(./queue -h) == "usage: mosaik-pqueue "* ]]
	cp "$MOSAIK_BIN/mosaik-set" mosaik-set.old
	[[ $(./mosaik-set.old -h) == "usage: mosaik-set "* ]]
	mv mosaik-set.old members
	run -64 ./members -h
	[[ $output == *"the name of this file must contain mosaik-map, "* ]]
}
