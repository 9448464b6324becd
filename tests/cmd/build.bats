#!/usr/bin/env bats
# The Makefile's checks of the platform, and the installation. Nothing is built.
load helper

plan() { env -u MAKEFLAGS make -n -C "$BATS_TEST_DIRNAME/../.." B="$PWD/build" SAN= "$@" "$PWD/build/bin/mosaik-key"; }

linkage() { if readelf -d "$MOSAIK_BIN/mosaik" | grep -q libmosaik; then echo shared; else echo static; fi; }

# staged GOAL [VARIABLE...]: runs install or uninstall with the build under test, and ./usr as the prefix.
staged() { env -u MAKEFLAGS make -s -C "$BATS_TEST_DIRNAME/../.." -o all B="${MOSAIK_BIN%/bin}" LINK="$(linkage)" \
	DESTDIR="$PWD" PREFIX=/usr "$@"; }

# module NAME VERSION: describes a library in a private prefix.
module() { printf 'Name: %s\nDescription: test\nVersion: %s\nCflags: -I%s/include\nLibs: -L%s/lib -l%s\n' \
	"$1" "$2" "$PWD" "$PWD" "${1#lib}" >"$1.pc"; }

@test "the build names a compiler that is too old or missing" {
	printf '#!/bin/sh\necho 15.2.0\n' >old-gcc
	printf '#!/bin/sh\necho 21.1.0\n' >old-clang
	chmod +x old-*
	run -2 plan CC="$PWD/old-gcc"
	[[ $output == *"needs GCC 16 or Clang 22, but $PWD/old-gcc is version 15;"* ]]
	run -2 plan CC="$PWD/old-clang"
	[[ $output == *"old-clang is version 21;"* ]]
	run -2 plan CC="$PWD/absent"
	[[ $output == *"absent is missing;"* ]]
}

@test "cmd/package/gcc needs micromamba, and replaces no other compiler" {
	local script=$BATS_TEST_DIRNAME/../../cmd/package/gcc command
	mkdir -p path prefix/bin
	ln -s "$(command -v realpath)" "$(command -v uname)" "$(command -v grep)" path
	run -69 env PATH="$PWD/path" "$script" prefix
	[[ $output == *'micromamba is missing'*clang-22* ]]
	ln -s "$(type -P false)" path/micromamba
	for command in gcc cc; do
		echo other >"prefix/bin/$command"
		run -73 env PATH="$PWD/path" "$script" prefix
		[ "$(cat prefix/bin/*)" = other ]
		rm "prefix/bin/$command"
	done
	run -1 env PATH="$PWD/path" "$script" prefix
	[ "$(ls prefix/bin)" = '' ]
}

@test "the build names a library that is too old" {
	module libuv 1.9.0
	run -2 plan PKG_CONFIG_PATH="$PWD"
	[[ $output == *"too old: libuv 1.9.0 (need 1.44.2)"* ]]
}

@test "the build refuses LMDB 1.0 and its pre-release" {
	for version in 1.0.0 0.9.90; do
		module lmdb $version
		run -2 plan PKG_CONFIG_PATH="$PWD"
		[[ $output == *"install LMDB 0.9"* ]]
	done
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
		[[ $(usr/bin/mosaik "$kind" -h) == "usage: mosaik $kind "* ]]
	done
	[ usr/share/man/man7/mosaik-collections.7 -ef usr/share/man/man7/mosaik-guide.7 ]
	find usr -type f -executable -exec readelf -SW {} + >sections
	run -1 grep -E '\.(symtab|debug_info)' sections
	staged uninstall
	[ -z "$(find usr ! -type d)" ]
}

@test "the installed programs and their library take under 7 MB" {
	[[ $MOSAIK_BIN == */release/bin && $(uname -m) == x86_64 && $(linkage) == shared ]] || skip "needs the default build for x86-64"
	staged install
	du -ab usr/bin usr/lib
	[ "$(du -scb usr/bin usr/lib | tail -n 1 | cut -f 1)" -lt 7000000 ]
}

@test "an installation that was moved uses its own library, and a client loads no library of a server" {
	[ "$(linkage)" = shared ] || skip "needs the shared library"
	staged install
	mv usr moved
	ldd moved/bin/mosaik-catalog >libraries
	grep -F "moved/bin/../lib/mosaik/lib$(mosaik -V | tr ' ' -).so" libraries
	run -1 grep -E 'lmdb|microhttpd|libz\.|avahi' libraries
	ready moved/bin/mosaik bootstrap --serve 'map m --expect 1' >address
	moved/bin/mosaik map put m k v --no-local -p "$(cat address)" -w "$(scaled 30)"
}

@test "BINDIR, LIBDIR and MANDIR choose the directories, and the path to the library" {
	local directories=(BINDIR=/opt/b LIBDIR=/usr/lib64 MANDIR=/opt/m)
	plan "${directories[@]}" | grep -- "-o $PWD/build/bin/mosaik-key " | grep -F '$ORIGIN/../../usr/lib64/mosaik'
	staged install "${directories[@]}"
	ls opt/b/mosaik-set opt/m/man1/mosaik.1
	[ "$(linkage)" = static ] || ls usr/lib64/mosaik/libmosaik-*.so
	staged uninstall "${directories[@]}"
	[ -z "$(find opt usr ! -type d)" ]
}

@test "a packager's compiler and level of _FORTIFY_SOURCE apply, and LINK=static uses no shared library" {
	CC='gcc -DOWN' CFLAGS='-O2 -Wp,-D_FORTIFY_SOURCE=3' plan LINK=static >commands
	grep -q '^gcc -DOWN .*_FORTIFY_SOURCE=3.* lib/io/quic/tls.c' commands
	run -1 grep -E '_FORTIFY_SOURCE=2|libmosaik-|-rpath' commands
}

@test "the programs and their library are hardened" {
	local file code=$MOSAIK_BIN/mosaik-map
	[[ $MOSAIK_BIN == */release*/bin ]] || skip "needs a release build"
	[ "$(linkage)" = static ] || code=$MOSAIK_BIN/../lib/mosaik/lib$(mosaik -V | tr ' ' -).so
	for file in "$MOSAIK_BIN"/mosaik* "$code"; do
		readelf -dlW "$file" >headers
		grep -q 'file type is DYN' headers
		grep -q 'FLAGS_1.* NOW' headers
		grep -q GNU_RELRO headers
		grep -q 'GNU_STACK.* RW ' headers
	done
	nm -Du "$code" >imports
	grep -q __stack_chk_fail imports
	grep -q 'printf_chk' imports
	[ "$(uname -m)" != x86_64 ] || objdump --disassemble=id_hash "$code" | grep -q endbr64
}

@test "the flags of each product object zero local variables, and stop a copy past the end of a buffer" {
	local flags
	cat >probe.c <<-'END'
		#include <string.h>
		[[gnu::noinline]] static int swap(char value)
		{
			volatile char bytes[64];
			char before = bytes[32];

			bytes[32] = value;
			return before;
		}
		int main(int argc, char **argv)
		{
			static char text[4];

			if (argc > 1)
				return *(char *)memcpy(text, argv[1], strlen(argv[1]));
			return swap(1) + swap(1);
		}
	END
	plan LTO=1 >commands
	sed -nE 's, -flto,,; s, -MMD .* (lib|cmd)/[^ ]*\.c$,,p' commands | grep -v -e -mavx2 | sort -u >flags
	[ "$(wc -l <flags)" = 1 ]
	read -ra flags <flags
	"${flags[@]}" -w -o probe probe.c
	./probe
	run -134 ./probe 'too long'
	[[ $output == *"buffer overflow detected"* ]]
}

@test "a copy of a program other than a collection's works under any name" {
	for program in backup node stream; do
		copy_programs "mosaik-$program"
		mv "bin/mosaik-$program" bin/copy
		[[ $(bin/copy -h) == "usage: mosaik $program "* ]]
	done
}

@test "a collection program runs through any symbolic link, and as a copy whose name contains its own" {
	ln -s "$MOSAIK_BIN/mosaik-pqueue" queue
	[[ $(./queue -h) == "usage: mosaik pqueue "* ]]
	copy_programs mosaik-set
	cd bin
	mv mosaik-set mosaik-set.old
	[[ $(./mosaik-set.old -h) == "usage: mosaik set "* ]]
	mv mosaik-set.old members
	run -64 ./members -h
	[[ $output == *"the name of this file must contain mosaik-map, "* ]]
}
