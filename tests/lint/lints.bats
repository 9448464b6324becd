#!/usr/bin/env bats
# The lints themselves: each must see a made-up offender, and must let a clean tree pass.

bats_require_minimum_version 1.5.0

setup() {
	lint=$PWD/tests/lint
	cd "$BATS_TEST_TMPDIR" || return
	mkdir -p lib/core/base lib/core/wire lib/io/udp lib/node lib/io/os lib/io/runtime lib/program/options lib/program/formats cmd/mosaik-x tests/cmd tests/unit/node man B
	mkdir -p completions/bash completions/zsh completions/fish tests/lint
	cp "$lint/../../lib/FLOORS" lib/
	cp "$lint/symbols" tests/lint/
	: >tests/lint/exceptions
	export B=B CC="${CC:-gcc}" ALL_CFLAGS="-std=c23 -Ilib -I."
}

# sees LINT WORD: the lint fails and names the offender.
sees() {
	run -1 "$lint/$1"
	[[ $output == *"$2"* ]] || { echo "expected: $2"; echo "got: $output"; return 1; }
}

passes() {
	run -0 "$lint/$1"
	[ -z "$output" ]
}

object() { # PATH: compiles a source where the build would
	mkdir -p "B/$(dirname "$1")"
	$CC -c -o "B/${1%.c}.o" "$1"
}

@test "floors: includes go down the drawing" {
	echo '#include "core/base/id.h"' >lib/core/wire/a.c
	passes floors
	echo '#include "core/wire/frame.h"' >lib/core/base/a.c
	sees floors 'lib/core/base/a.c:1: "core/wire/frame.h" is above or beside core/base'
}

@test "floors: a row cannot allow an include from a higher or an independent area" {
	mkdir -p lib/stores/tree
	echo 'stores/tree - records node raft' >>lib/FLOORS
	echo '#include "consensus/raft/raft.h"' >lib/stores/tree/a.c
	passes floors
	for header in streams/records/records.h node/node.h; do
		echo "#include \"$header\"" >lib/stores/tree/a.c
		sees floors 'is not in an area below stores'
	done
}

@test "floors: a folder that the drawing does not know" {
	mkdir lib/attic cmd/cellar
	echo >lib/attic/a.h
	sees floors 'does not know the folder attic'
	echo | tee lib/attic/a.h >cmd/cellar/a.h
	sees floors 'does not know the folder cmd/cellar'
}

@test "floors: programs see runtime, node and what they share, not each other" {
	printf '#include "io/runtime/runtime.h"\n#include "program/options/exit.h"\n#include "cmd/mosaik-x/own.h"\n' >cmd/mosaik-x/main.c
	passes floors
	echo '#include "io/links/links.h"' >cmd/mosaik-x/main.c
	sees floors '"io/links/links.h" is above or beside cmd/mosaik-x'
	echo '#include "cmd/mosaik-y/other.h"' >cmd/mosaik-x/main.c
	sees floors '"cmd/mosaik-y/other.h" is above or beside cmd/mosaik-x'
	echo '#include "program/options/exit.h"' >lib/node/a.c
	rm cmd/mosaik-x/main.c
	sees floors '"program/options/exit.h" is above or beside node'
}

@test "floors: what programs share has floors too" {
	echo '#include "program/formats/framing.h"' >lib/program/options/a.c
	passes floors
	echo '#include "program/options/options.h"' >lib/program/formats/a.c
	sees floors '"program/options/options.h" is above or beside program/formats'
	echo '#include "program/formats/framing_internal.h"' >lib/program/options/a.c
	sees floors 'private to its folder'
}

@test "floors: private headers stay in their folder and its unit tests" {
	echo '#include "node/node_internal.h"' >lib/node/a.c
	echo '#include "node/node_internal.h"' >tests/unit/node/a_test.c
	passes floors
	echo '#include "node/node_internal.h"' >lib/io/runtime/a.c
	sees floors 'private to its folder'
	rm lib/io/runtime/a.c
	mkdir tests/net
	echo '#include "io/quic/quic_internal.h"' >tests/net/a.c
	passes floors
	echo '#include "io/udp/udp_internal.h"' >tests/net/a.c
	sees floors 'private to its folder'
}

@test "floors: each outside library has its place" {
	echo '#include <uv.h>' | tee lib/io/os/a.c >lib/io/runtime/a.c
	echo '#include <microhttpd.h>' >lib/io/runtime/b.c
	passes floors
	echo '#include <uv.h>' >lib/node/a.c
	sees floors '<uv.h> does not belong into node'
	echo '#include <ngtcp2/ngtcp2.h>' >lib/node/a.c
	sees floors '<ngtcp2/ngtcp2.h> does not belong into node'
	echo '#include <microhttpd.h>' >lib/node/a.c
	sees floors '<microhttpd.h> does not belong into node'
	echo '#include <microhttpd.h>' >cmd/mosaik-x/main.c
	sees floors 'does not belong into cmd/mosaik-x'
}

@test "purity: a pure object may not read the clock" {
	echo '#include <string.h>
	unsigned long a(const char *s) { return strlen(s); }' >lib/node/a.c
	object lib/node/a.c
	passes purity
	echo 'long b(void) { extern long time(long *); return time(0); }' >lib/node/b.c
	object lib/node/b.c
	sees purity 'lib/node/b.c: refers to time'
}

@test "purity: memory is wrapped once; net may do what it likes" {
	echo 'void *a(void) { extern void *malloc(unsigned long); return malloc(1); }' | tee lib/core/base/memory.c >lib/io/udp/a.c
	object lib/core/base/memory.c
	object lib/io/udp/a.c
	passes purity
	cp lib/core/base/memory.c lib/core/base/heap.c
	object lib/core/base/heap.c
	sees purity 'lib/core/base/heap.c: refers to malloc'
}

@test "globals: tables pass, hidden state does not" {
	echo 'static const char *const t[] = { "a", "b" }; const char *a(int i) { return t[i]; }' >lib/io/udp/a.c
	CC="$CC -fPIE" object lib/io/udp/a.c
	echo 'int counter; int a(void) { return counter++; }' >lib/io/runtime/a.c
	object lib/io/runtime/a.c
	passes globals
	echo 'int a(void) { static int counter; return counter++; }' >lib/io/udp/a.c
	object lib/io/udp/a.c
	sees globals 'is mutable (.bss)'
	echo 'int state = 3;' >lib/io/udp/a.c
	object lib/io/udp/a.c
	sees globals 'lib/io/udp/a.c: state is mutable (.data)'
}

@test "headers: a header brings what it needs" {
	printf '#ifndef A\n#define A\n#include <stddef.h>\nsize_t a(void);\n#endif\n' >lib/core/base/a.h
	passes headers
	echo 'size_t b(void);' >lib/core/base/b.h
	sees headers 'lib/core/base/b.h: does not compile alone'
}

@test "warnings: a fuzz target with a compiler warning" {
	mkdir tests/fuzz
	echo 'int a(void) { return 1; }' >tests/fuzz/fuzz_a.c
	ALL_CFLAGS=-Wall passes warnings
	echo 'int b(void) { int unused; return 1; }' >tests/fuzz/fuzz_b.c
	ALL_CFLAGS=-Wall sees warnings fuzz_b.c
}

long_function() { # NAME LINES, at least 3
	printf 'int %s(int a,\n\tint b)\n{\n' "$1"
	for _ in $(seq $(($2 - 4))); do printf '\ta++;\n'; done
	echo '}'
}

@test "functions: seventy lines" {
	long_function fits 70 >lib/core/base/a.c
	passes functions
	long_function large 71 >>lib/core/base/a.c
	sees functions 'lib/core/base/a.c:71: large: 71 lines, more than 70'
}

@test "functions: exceptions only shrink" {
	long_function large 75 >lib/core/base/a.c
	echo 'lib/core/base/a.c:large lines 75' >tests/lint/exceptions
	passes functions
	echo 'lib/core/base/a.c:large lines 80' >tests/lint/exceptions
	sees functions 'may shrink to 75'
	echo 'lib/core/base/a.c:large lines 74' >tests/lint/exceptions
	sees functions 'more than its exception of 74'
	long_function large 60 >lib/core/base/a.c
	sees functions 'no exception any more'
	rm lib/core/base/a.c
	echo >lib/core/base/b.c
	sees functions 'there is no such thing'
}

@test "functions: five parameters; tables and callbacks of ngtcp2 do not count" {
	printf 'int a(int b, int (*c)(int, int), int d,\n\tint e, int f)\n{\n}\n' >lib/core/base/a.c
	printf 'static int cb(ngtcp2_conn *c, int a, int b, int d, int e, void *user)\n{\n}\n' >>lib/core/base/a.c
	printf 'void p(int a, int b, int c, int d, const char *format, ...)\n{\n}\n' >>lib/core/base/a.c
	printf 'static const int table[] = {\n\t1, 2,\n};\nvoid q(void)\n{\n}\n' >>lib/core/base/a.c
	passes functions
	printf 'int six(int a, int b, int c, int d, int e, int f)\n{\n}\n' >>lib/core/base/a.c
	sees functions 'six: 6 parameters, more than 5'
}

@test "functions: a thousand lines a file" {
	seq 1000 | sed 's/.*/int a;/' >lib/core/base/a.c
	passes functions
	echo 'int a;' >>lib/core/base/a.c
	sees functions '1001 lines, more than 1000'
}

@test "ifdef: guards pass, conditions do not" {
	printf '#ifndef NODE_A_H\n#define NODE_A_H\n#endif\n' >lib/node/a.h
	printf '#ifdef __linux__\n#endif\n' >lib/io/udp/a.c
	passes ifdef
	printf '#ifdef __linux__\n#endif\n' >lib/node/a.c
	sees ifdef 'lib/node/a.c:1: #ifdef __linux__'
}

@test "banned: words, also where they hide" {
	echo '/* cbor_load() is not used here: */ int strcpy_like(void);' >lib/core/base/a.c
	printf ' * strcpy(3) is not either\n' >>lib/core/base/a.c
	passes banned
	echo 'x = cbor_load(a);' >lib/core/wire/a.c
	sees banned 'lib/core/wire/a.c:1'
	echo '	strcpy(a, b);' >lib/core/wire/a.c
	sees banned 'does not know the size'
	echo '/* TODO */' >lib/core/wire/a.c
	sees banned 'finish it'
}

@test "banned: tests do not just sleep" {
	echo '	sleep 0.05   # poll' >tests/cmd/helper.bash
	passes banned
	echo '	sleep 1' >tests/cmd/a.bats
	sees banned 'tests/cmd/a.bats:1'
}

@test "banned: tests do not pause with read, and do not measure elapsed time" {
	printf '%s\n' 'read -r -t "$(scaled 10)" line <&8' 'read -r -t 0 <input' 'read -r -t 0.02 <>never # poll' >tests/cmd/a.bats
	passes banned
	for line in 'read -r -t 0.3 <>never' 'read -rt 2' 'read -t "$pause" <> <(:)' '[ $((SECONDS - before)) -lt 5 ]' \
		'took=$(($(now_ms) - before))' 'took=$((${EPOCHREALTIME/./} - before))'; do
		echo "$line" >tests/cmd/a.bats
		sees banned 'tests/cmd/a.bats:1'
	done
}

@test "sanitized: every program is in a marked file" {
	mkdir -p cmd/mosaik-x
	printf 'mosaik-x serve\n' >tests/cmd/a.bats
	printf '# tests/run: sanitized\n# mosaik-x is only named here\n' >tests/cmd/b.bats
	sees sanitized 'mosaik-x: no file'
	printf '# tests/run: sanitized\n' >>tests/cmd/a.bats
	sees sanitized 'tests/run: main'
	printf '# tests/run: main\n' >>tests/cmd/a.bats
	passes sanitized
}

@test "shell: scripts parse" {
	printf '#!/bin/sh\necho ok\n' >tests/good
	printf '#!/usr/bin/env bats\n@test "a (b) {c}" {\n\ttrue\n}\n' >tests/cmd/a.bats
	passes shell
	printf '#!/bin/sh\nif true; then\n' >tests/bad
	sees shell 'tests/bad'
}

@test "shell: shellcheck warnings count, also in bats files" {
	printf '#!/usr/bin/env bats\n@test "a" {\n\tunused=1\n}\n' >tests/cmd/a.bats
	sees shell 'tests/cmd/a.bats:3:2: warning: unused appears unused'
}

@test "width: new files have at most 128 columns, and a tab counts up to 8" {
	cp "$lint/../../.clang-format" .
	echo lib/core/base/old.c >tests/lint/older
	printf '%0200d\n' 0 >lib/core/base/old.c
	printf 'a\t%0120d\n' 0 >lib/core/base/a.c
	passes width
	printf 'a\t%0121d\n' 0 >lib/core/base/a.c
	sees width 'lib/core/base/a.c:1: 129 columns'
}

@test "directories: at most 60 files, and a row in lib/README.md" {
	cp "$lint/../../lib/README.md" lib/
	touch lib/core/base/{1..60}.c
	passes directories
	touch lib/core/base/61.c
	sees directories 'lib/core/base: 61 files'
	mkdir lib/attic
	sees directories 'lib/attic: lib/README.md has no row'
}

@test "mandoc: pages are right" {
	printf '.Dd November 1, 2025\n.Dt X 1\n.Os\n.Sh NAME\n.Nm x\n.Nd does x\n' >man/x.1
	passes mandoc
	printf '.Bogus macro\n' >>man/x.1
	sees mandoc 'man/x.1'
}

@test "mandoc: a list label does not lose a leading No" {
	printf '%s\n' '.Dd November 1, 2025' '.Dt X 1' .Os '.Sh NAME' '.Nm x' '.Nd does x' '.Sh DESCRIPTION' '.Bl -tag -width Ds' \
		'.It \&No limit, or Fl k No alone' 'Text.' .El >man/x.1
	passes mandoc
	sed -i 's/\\&No/No/' man/x.1
	sees mandoc 'man/x.1:9: the page omits a leading No'
}

@test "mandoc: a guide becomes a page that fits a terminal and loses no text" {
	printf '# x - does x\n\n## Use\n\n| A | B |\n|---|---|\n| `--a` | %s |\n' "$(seq -s ' ' 60)" >man/x.7.md
	passes mandoc
	printf '\n```text\n%081d\n```\n' 0 >>man/x.7.md
	sees mandoc 'man/x.7.md: wider than 80 columns: '
	printf '# x - does x\n\n## Use\n\nType <NAME> here.\n' >man/x.7.md
	sees mandoc 'man/x.7.md:5: <NAME> is HTML'
	echo '# y - does y' >man/x.7.md
	sees mandoc 'the first line must be "# x - description"'
}

# A program of one option table, its manual and its completions.
program() { # LISTING
	mkdir -p B/bin
	echo 'int main(void) { return 0; }' >cmd/mosaik-x/main.c
	printf '#!/bin/sh\n[ "$1" != --help ] || exec echo usage\ncat <<END\n%s\nEND\n' "$1" >B/bin/mosaik-x
	chmod +x B/bin/mosaik-x
	printf '.Bl -tag\n.It Fl n , Fl -network Ar NAME\n.It Fl -no-local\n.It Cm put Ar KEY\n.El\n' >man/mosaik-x.1
	echo 'complete -W "-n --network --no-local put" mosaik-x' >completions/bash/mosaik-x
	printf '#compdef mosaik-x\n_arguments {-n,--network}"[net]" --no-local\nput\n' >completions/zsh/_mosaik-x
	printf 'complete -c mosaik-x -s n -l network -r\ncomplete -c mosaik-x -l no-local\ncomplete -a put\n' >completions/fish/mosaik-x.fish
}

@test "options: program, manual and completions agree" {
	program $'-n --network NAME\n--no-local\nsubcommand put'
	passes options
}

@test "options: each kind of drift" {
	program $'-n --network NAME\n--no-local\n--fresh\nsubcommand put'
	sees options 'man/mosaik-x.1: no item for --fresh'
	[[ $output == *"completions/bash/mosaik-x: lacks --fresh"* ]]
	[[ $output == *"completions/zsh/_mosaik-x: lacks --fresh"* ]]
	[[ $output == *"completions/fish/mosaik-x.fish: lacks --fresh"* ]]
	program $'-n --network NAME\nsubcommand put'
	sees options 'man/mosaik-x.1: describes --no-local, which no program of this page has'
	program $'-n --network NAME\n--no-local\nsubcommand put\nsubcommand take'
	sees options 'does not mention the subcommand take'
	program $'network NAME\n--no-local'
	sees options 'not in the agreed form'
	program $'-n --network NAME\n--no-local\nsubcommand put'
	rm completions/fish/mosaik-x.fish
	sees options 'completions/fish/mosaik-x.fish: missing'
	rm man/mosaik-x.1
	sees options 'man/mosaik-x.1: missing'
}

@test "options: a shared option is described once, in mosaik(1)" {
	program $'-n --network NAME\n--no-local\nsubcommand put'
	sed -i '/no-local/d' man/mosaik-x.1
	sees options 'no item for --no-local'
	echo '.It Fl -no-local' >man/mosaik.1
	passes options
	echo '.It Fl -gone' >>man/mosaik.1
	sees options 'man/mosaik.1: describes --gone'
}

@test "options: mosaik-store(1) counts for a collection, and not for other programs" {
	program $'-n --network NAME\n--no-local\nsubcommand put'
	sed -i '/no-local/d; /put/d' man/mosaik-x.1
	printf '.It Fl -no-local\n.It Cm put Ar KEY\n' >man/mosaik-store.1
	sees options 'man/mosaik-x.1: no item for --no-local'
	[[ $output == *"does not mention the subcommand put"* ]]
	for file in cmd/*-x B/bin/* man/*-x.1 completions/*/*; do mv "$file" "${file/mosaik-x/mosaik-map}"; done
	passes options
	echo '.It Fl -gone' >>man/mosaik-store.1
	sees options 'man/mosaik-store.1: describes --gone'
}

@test "options: --help answers, and fits a terminal" {
	program $'-n --network NAME\n--no-local\nsubcommand put'
	sed -i 's/exec echo usage/kill -SEGV $$/' B/bin/mosaik-x
	sees options 'mosaik-x --help: failed'
	sed -i 's|kill -SEGV|exec printf %081d #|' B/bin/mosaik-x
	sees options 'mosaik-x --help: more than 80 columns: 000'
}

@test "options: a completion that asks the program cannot drift" {
	program $'-n --network NAME\n--no-local\nsubcommand put'
	echo 'complete -W "$(mosaik-x --list-options)" mosaik-x' >completions/bash/mosaik-x
	passes options
}

@test "names: one struct, union or enum a name" {
	printf 'struct peer {\n\tint id;\n};\nstruct peer *find(struct peer *peer);\n' >lib/core/base/a.h
	printf 'static const struct row {\n\tstruct peer *peer;\n} rows[1];\n' >lib/core/base/a.c
	passes names
	printf 'enum row { ONE };\n' >cmd/mosaik-x/main.c
	sees names 'lib/core/base/a.c:1: row is another thing in cmd/mosaik-x/main.c:1'
	printf 'struct table {\n\tunion peer { int a; } one;\n};\n' >cmd/mosaik-x/main.c
	sees names 'lib/core/base/a.h:1: peer is another thing in cmd/mosaik-x/main.c:2'
}

@test "mutants: a planted bug fits the line that it spoils" {
	mkdir -p tests/sim/mutants/groups
	printf 'int a(int b)\n{\n\treturn b > 0;\n}\n' >lib/core/base/a.c
	printf '%s\n' 'bug: zero counts' 'run: tests/sim/swarm' '' '--- a/lib/core/base/a.c' '+++ b/lib/core/base/a.c' '@@ -1,4 +1,4 @@' \
		' int a(int b)' ' {' $'-\treturn b > 0;' $'+\treturn b >= 0;' ' }' >tests/sim/mutants/groups/zero.patch
	passes mutants
	grep -q 'b > 0' lib/core/base/a.c
	sed -i 's/int b/long b/' lib/core/base/a.c
	sees mutants 'tests/sim/mutants/groups/zero.patch: does not apply'
	sed -i 's/long b/int b/' lib/core/base/a.c
	sed -i 's/^run:.*/run:/' tests/sim/mutants/groups/zero.patch
	sees mutants 'tests/sim/mutants/groups/zero.patch: lacks the line run:'
}

@test "style: new files are held against .clang-format and clang-tidy, older ones are not" {
	{ command -v clang-format-19 && command -v clang-tidy-19; } >/dev/null || skip "clang-format-19 or clang-tidy-19 is not here"
	cp "$lint"/../../.clang-* .
	printf 'int  a( void );\n' >lib/core/base/a.h
	echo lib/core/base/a.h >tests/lint/older
	printf 'int b(int c);            /* 0 or 1 */\nint b(int c)\n{\n\treturn c ? 1 : 0;   /* never 2 */\n}\n' >lib/core/base/b.c
	passes style
	: >tests/lint/older
	sees style 'lib/core/base/a.h: .clang-format says otherwise'
	[[ $output == *'> int a(void);'* ]]
	echo lib/core/base/a.h >tests/lint/older
	printf 'int b(int c);\nint b(int c)\n{\n\tif (c)\n\t\t;\n\treturn 1;\n}\n' >lib/core/base/b.c
	sees style 'lib/core/base/b.c:5:3: warning: potentially unintended semicolon'
	rm lib/core/base/a.h lib/core/base/b.c
	sees style 'tests/lint/older: there is no lib/core/base/a.h'
}

@test "style: where the tools are of another release, that is said" {
	mkdir none
	for tool in bash env; do ln -s "$(command -v $tool)" none/; done
	PATH=$PWD/none run -77 "$lint/style"
	[ "$output" = "# skip clang-format-19 is not here" ]
}

@test "paths: files and names of which pages and comments speak" {
	rm lib/FLOORS tests/lint/symbols
	echo 'Ids are in `lib/core/base/id.h`, made by `id_new` (`id.[ch]`); `thing_x.c` is any.' >lib/README.md
	printf '/* id.h - see lib/README.md. */\nint id_new(void);\n' >lib/core/base/id.h
	echo '#include "core/base/id.h"' >lib/core/base/id.c
	passes paths
	echo 'Colours are in `base/{id,colour}.h` and `core/base/colour.h`.' >README.md
	sees paths 'README.md:1: there is no core/base/colour.h'
	rm README.md
	echo '/* What follows is explained in colour.c. */' >lib/core/wire/a.c
	sees paths 'lib/core/wire/a.c:1: there is no colour.c'
	rm lib/core/wire/a.c
	echo 'An id is dropped by `id_drop`.' >lib/README.md
	sees paths 'the code has no id_drop'
	rm lib/README.md
	echo '@test "an id is made" {' >tests/cmd/id.bats
	echo 'Ids: `id.bats` "is made", "is dropped"' >tests/README.md
	sees paths 'id.bats has no test "is dropped"'
}

@test "package: its files name options that there are" {
	mkdir -p B/bin cmd/package/debian
	printf '#!/bin/sh\necho "-n --network NAME"\necho "--config FILE"\n' >B/bin/mosaik-bootstrap
	chmod +x B/bin/mosaik-bootstrap
	printf '# the network\n#network 12\n' >cmd/package/mosaik.conf
	printf '[Service]\nExecStart=/usr/bin/mosaik-bootstrap --config x\n' >cmd/package/debian/mosaik.service
	run "$lint/package"
	[[ $output != *"has no option"* ]]
	echo 'bind *:1' >>cmd/package/mosaik.conf
	sed -i 's/--config/--file/' cmd/package/debian/mosaik.service
	sees package 'mosaik.conf: mosaik-bootstrap has no option bind'
	[[ $output == *"mosaik.service: mosaik-bootstrap has no option --file"* ]]
}

@test "model: each option is used or excused" {
	mkdir -p B/bin tests/model
	printf '#!/bin/sh\necho "-c --count N"\necho "--stats[=DUR]"\n' >B/bin/mosaik-x
	chmod +x B/bin/mosaik-x
	table() { { cat "$lint/../model/options.py"; echo "USED, EXCUSED = {'mosaik-x': $1}, {'mosaik-x': $2}"; } >tests/model/options.py; }
	echo 'LIMIT = ["--count", "1"]' >tests/model/world.py
	table "{'--count'}" "{'--stats': 'only prints'}"
	passes model
	table "{'--count'}" "{}"
	sees model 'mosaik-x --stats is neither used nor excused'
	table "{'--count'}" "{'--stats': ''}"
	sees model 'mosaik-x --stats is neither used nor excused'
	table "{'--count', '--stats'}" "{}"
	sees model 'mosaik-x --stats is listed as used, but the test never passes it'
	table "{'--count'}" "{'--stats': 'only prints', '--count': 'only counts'}"
	sees model 'mosaik-x --count is both used and excused'
	table "{'--count', '--gone'}" "{'--stats': 'only prints'}"
	sees model 'mosaik-x has no option --gone'
}

@test "javascript: a finding of ESLint and a wrong type" {
	command -v eslint >/dev/null && command -v tsc >/dev/null || skip "eslint or tsc is not installed"
	cp "$lint/../../.eslintrc.json" .
	echo 'document.title = unknown;' >cmd/mosaik-x/a.js
	sees javascript no-undef
	echo 'document.title = 1;' >cmd/mosaik-x/a.js
	sees javascript TS2322
}

@test "clients: wrong types, and a finding of Oxlint" {
	mkdir cmd/clients
	echo 'SIZE: int = "1"' >cmd/clients/a.py
	echo 'export const isOne = process.pid.size == 1;' >cmd/clients/a.mjs
	run "$lint/clients"
	[ "$status" != 77 ] || skip "$output"
	[ "$status" = 1 ]
	[[ $output == *'[assignment]'*eqeqeq*TS2339* ]]
}

@test "python: flake8 reads modules and scripts" {
	command -v flake8 >/dev/null || skip "flake8 is not installed"
	cp "$lint/../../.flake8" .
	printf 'TEXT = "%0110d"\n' 0 >tests/a.py
	passes python
	echo 'import os' >tests/a.py
	sees python 'tests/a.py:1:1: F401'
	printf '#!/usr/bin/env python3\nprint(unknown)\n' >tests/script
	sees python 'tests/script:2:7: F821'
}

@test "documented: error words and metrics are defined in mosaik-reference(7)" {
	cat >cmd/mosaik-x/main.c <<-'END'
		/* report("in-a-comment", NULL, "text") */
		fail(status_of(a, b), "direct", NULL, "text");
		report(plain ? "this" : "that", hints, "text");
		const char *word = "variable";
		report(word, NULL, "text");
		{"mosaik_things_total", "Things."},
	END
	echo '[ERROR_A] = {"from-table", "text", 0}, "%s: error[literal]: text"' >lib/core/base/error.c
	local word words=(direct this that variable from-table literal mosaik_things_total)
	printf '`%s`\n' "${words[@]}" >complete
	cp complete man/mosaik-reference.7.md
	passes documented
	for word in "${words[@]}"; do
		sed "s/^\`$word\`/$word/" complete >man/mosaik-reference.7.md
		sees documented " $word"
	done
}

@test "documented: columns, statistics and JSON members are defined in the program's page, not only in an example" {
	cat >cmd/mosaik-x/main.c <<-'END'
		{"match", COLUMN_NUMBER},
		stats_number(&stats, "lag", 0);
		put(out, "{\"seq\":1}");
		values_member("try", TYPE_U64, tries, out);
	END
	printf '.It Li match\n.Li lag , seq\n.Cm try\n' >man/mosaik-x.1
	passes documented
	mv man/mosaik-x.1 man/mosaik-y.1
	printf '.Bd -literal\n.Li match\n.Ed\nlag seq try\n' >man/mosaik-x.1
	sees documented 'cmd/mosaik-x/main.c: mosaik-x(1) does not define the column match'
	[[ $output == *"statistics field lag"* && $output == *"JSON member seq"* && $output == *"JSON member try"* ]]
}

@test "repeats: under 5 % of the lines repeat another page" {
	{ printf '# mosaik-a - first\n\n## Text\n\n'; printf 'Fact %s of mosaik-a.\n\n' {1..20}; } >man/mosaik-a.7.md
	{ printf '.Dd May 1, 2026\n.Dt B 1\n.Os\n.Sh TEXT\n'; printf 'Fact %s of mosaik-b.\n.Pp\n' {20..39}; } >man/mosaik-b.1
	passes repeats
	printf 'Fact %s of mosaik-b.\n.Pp\n' 1 2 >>man/mosaik-b.1
	sees repeats 'mosaik-a(7) mosaik-b(1): Fact 2 of mosaik-*.'
	[[ $output == *"3 of 43 lines repeat another page"* ]]
}

@test "references: pages, sections and links exist" {
	printf '# mosaik-a - a\n\n## Back up\n\nSee OPTIONS in mosaik-b(1) and ssh(1).\n' >man/mosaik-a.7.md
	printf '.Sh OPTIONS\n.Sx OPTIONS ,\n.Dq Back up\nin\n.Xr mosaik-a 7\n' >man/mosaik-b.1
	echo 'See "Back up" in [mosaik-a(7)](man/mosaik-a.7.md#back-up).' >README.md
	passes references
	sed -i 's/Back up/Restore/' man/mosaik-a.7.md
	sed -i 's/^.Sh OPTIONS/.Sh FLAGS/' man/mosaik-b.1
	sees references 'man/mosaik-b.1:3: man/mosaik-a.7.md has no section "back up"'
	[[ $output == *'man/mosaik-b.1:2: man/mosaik-b.1 has no section "options"'* ]]
	[[ $output == *'man/mosaik-a.7.md:5: man/mosaik-b.1 has no section "options"'* ]]
	[ "$(grep -c '^README.md:1: .* no section "back up"' <<<"$output")" = 2 ]
	rm man/mosaik-a.7.md
	sees references 'man/mosaik-b.1:5: there is no page mosaik-a(7)'
	[[ $output == *"README.md:1: there is no page mosaik-a(7)"* && $output == *"there is no file man/mosaik-a.7.md"* ]]
}

@test "references: a guide names its own sections, and the sources name those of the manual" {
	printf '# mosaik-a - a\n\n## Back up\n\nTo save, see "Back up".\n' >man/mosaik-a.7.md
	mkdir cmd/package
	echo '# See "Back up" in mosaik-a(7).' >cmd/package/a.conf
	cat >cmd/mosaik-x/a.c <<-'END'
		#define GUIDE(section) "see '" section "' in mosaik-a(7)"
		const char *a = "or " GUIDE(
			"Back up"), *b = "see 'Back up' in "
			"mosaik-a(7)";
		const char *c = "see 'save' in mosaik-a(7)";
	END
	passes references
	sed -i 's/^## Back up/## Restore/; s/To save/To load/' man/mosaik-a.7.md
	sees references "cmd/mosaik-x/a.c:5: man/mosaik-a.7.md does not mention 'save'"
	for place in man/mosaik-a.7.md:5 cmd/package/a.conf:1 cmd/mosaik-x/a.c:2 cmd/mosaik-x/a.c:3; do
		[[ $output == *"$place: man/mosaik-a.7.md has no section \"back up\""* ]]
	done
	rm man/mosaik-a.7.md
	sees references 'cmd/package/a.conf:1: there is no page mosaik-a(7)'
}

@test "pages: an example comes first, and only the upgrade guide names earlier versions" {
	echo '#define MOSAIK_VERSION "0.7.0"' >lib/node/version.h
	page() { # WORDS: before the example, with the heading
		printf '.Dd May 1, 2026\n.Dt A 1\n.Os\n.Sh NAME\n%s\n.Bd -literal\n$ mosaik a\n.Ed\n' "$(seq 2 "$1")" >man/mosaik-a.1
	}
	page 100
	printf 'Version 0.7 takes 0.3 to 0.5 ms and 0.6 MiB at 192.0.2.1.\n| 0.4 | 0.2 |\n' >README.md
	echo 'Version 0.6 differs.' >man/mosaik-upgrade.7.md
	passes pages
	page 101
	sees pages 'man/mosaik-a.1:105: the first example follows 101 words'
	sed -i 's/^\$ mosaik a/a drawing/' man/mosaik-a.1
	sees pages 'man/mosaik-a.1:1: the page has no example'
	echo 'It differs in 0.5.1 or 0.6.' >>README.md
	sees pages 'README.md:3: version 0.5.1 belongs in mosaik-upgrade(7)'
	[[ $output == *'README.md:3: version 0.6 belongs'* ]]
}

@test "examples: a test claims every block of commands" {
	printf '## Start\n```console\n$ mosaik-a\n```\n```sh\nmake all\n```\n```text\na drawing\n```\n' >man/mosaik-a.7.md
	printf '.Sh EXAMPLES\n.Bd -literal\n$ mosaik-b\n.Ed\n' >man/mosaik-b.1
	printf 'man/mosaik-a.7.md  tests/cmd/a.bats  Start\nman/mosaik-b.1  tests/cmd/a.bats  EXAMPLES\n' >tests/lint/typed
	printf 'try mosaik-a.7.md Start\ntry mosaik-b.1 EXAMPLES\n' >tests/cmd/a.bats
	echo "sh_block man/mosaik-a.7.md 'make all'" >tests/fresh
	passes examples
	printf '## Stop\n```console\n$ kill\n```\n```sh\nmake clean\n```\n```bash\nls\n```\n```text\n$ ls\n```\n' >>man/mosaik-a.7.md
	sees examples 'man/mosaik-a.7.md:12: no test types this example in "Stop"'
	[[ $output == *':15: no test types this sh block'*':18: mark a block'*':21: mark a block'* ]]
	sed -i 's/^try mosaik-b/# &/' tests/cmd/a.bats
	sees examples 'man/mosaik-b.1:2: no test types this example'
	sed -i 's/make all/make/' man/mosaik-a.7.md
	sees examples "exactly one sh block with 'make all'"
}

@test "booleans: a struct has at most nine, and its exception may only shrink" {
	cat >lib/core/base/a.h <<-'END'
		struct small { bool a; };
		struct door {   /* a comment */
		  bool a, b, c,
		    d; /* not these; bool x, y; */
		  bool e, f, g, *pointer, array[2];
		  bool (*callback)(bool x, bool y);
		  struct { bool h; bool i; } inner;
		};
	END
	passes booleans
	echo 'door 10' >tests/lint/boolean-exceptions
	sees booleans 'door needs no exception'
	sed -i 's/bool i;/bool i, j;/' lib/core/base/a.h
	passes booleans
	echo 'door 11' >tests/lint/boolean-exceptions
	sees booleans 'door may shrink to 10'
	sed -i 's/bool i,/bool i, k, l,/' lib/core/base/a.h
	sees booleans 'struct door has 12 booleans, more than 11'
	: >tests/lint/boolean-exceptions
	sees booleans 'lib/core/base/a.h:2: struct door has 12 booleans, more than 9'
}

@test "top: the top level is fixed" {
	mv B build
	passes top
	mkdir 1
	sees top '1: does not belong'
}
