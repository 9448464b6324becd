# mosaik: command-line tools for streams, replicated stores and locks over QUIC, gossip and Raft.
#
#   make                 build every program into build/release/bin, and the guides into build/release/man
#   make demo            install what is missing, build, run the main job on real input
#   make check           install what is missing, build, run the unit tests, short simulations and the main command tests
#   make lint            install what is missing, build, run the linters
#   make check-all       the same for every lint and test, partly with sanitizers; check-rest omits what make check runs
#   make quick           for the edit loop: build and run only what T selects (default: unit tests and fuzz corpora)
#   make install         programs, their library, clients, man pages and completions below $(DESTDIR)$(PREFIX); also uninstall
#   make dist            the sources as build/mosaik-VERSION.tar.gz
#   make deb             a package for this Debian in build/deb/, with a systemd unit; deb-deps: what that needs
#   make deps            install what make and make check need (apt); also lint-deps, check-all-deps, analyze-deps, bench-deps
#   make analyze         clang-tidy, cppcheck and gcc -fanalyzer over everything
#   make fuzz-NAME       fuzz tests/fuzz/fuzz_NAME.c for SECONDS=60
#   make sim             SEEDS=1000 worlds full of faults, from FIRST=1; SEED=N: that one, with its log
#   make sim-groups      the same for groups; STATE=locks: for those who want locks
#   make mutants         plant the bugs of tests/sim/mutants/ in a copy, one at a time: is each caught, and how soon?
#   make rewrite         write down what the scenarios of tests/sim/ print now
#   make bench           measure against socat, nats, etcd, redis, serf; see tests/README.md
#   make clean           remove build/
#
#   T='WORD -WORD ...' selects the tests with any WORD in their name, except those with a -WORD.
#   V=1 prints commands; WERROR=1 forbids warnings; CC=clang-22; SAN=address,undefined or SAN=thread runs the tests with sanitizers.
#   LTO=0 skips link-time optimisation, which takes half a minute after every change to lib/.
#   LINK=static copies the library libmosaik into each program, so that a single file can be copied to another host.
#   BINDIR, LIBDIR and MANDIR replace the directories bin, lib and share/man of PREFIX.
#   STRIP=PROGRAM replaces strip in make install; STRIP=true keeps the debug information.
#   PKG_CONFIG_PATH=DIR finds libraries outside the system's directories; PKG_CONFIG=PROGRAM replaces pkg-config.

VERSION := $(shell sed -n 's/^.define MOSAIK_VERSION "\(.*\)"/\1/p' lib/node/version.h)
PREFIX ?= /usr/local
BINDIR ?= $(PREFIX)/bin
LIBDIR ?= $(PREFIX)/lib
MANDIR ?= $(PREFIX)/share/man
ZSH_FUNCTIONS ?= share/zsh/site-functions
ifneq ($(filter default undefined,$(origin CC)),)
CC = gcc
endif
# The runtime of a sanitizer is part of each program, so its builds have no shared library.
LINK := $(if $(SAN),static,shared)
ifeq ($(filter shared static,$(LINK)),)
$(error LINK must be shared or static)
endif
STRIP ?= $(shell $(CC) -print-prog-name=strip)
PKG_CONFIG ?= pkg-config
pkg_config = PKG_CONFIG_PATH='$(PKG_CONFIG_PATH)' $(PKG_CONFIG)
GOLD := $(if $(shell command -v ld.gold),-fuse-ld=gold)
SECONDS ?= 60
# Of the last change: the time that packages and archives show.
SOURCE_DATE = $(or $(SOURCE_DATE_EPOCH),$(shell git log -1 --format=%ct 2>/dev/null),$(shell stat -c %Y Makefile))
SEEDS ?= 1000
FIRST ?= 1
SUITE := all
Q := $(if $(V),,@)
comma := ,
IS_CLANG := $(findstring clang,$(CC))
build_directory = build/$(if $1,san-$(subst $(comma),-,$1),release)$(if $(IS_CLANG),-clang)
B := $(call build_directory,$(SAN))
# The second build of make check-all. With SAN or TEST_WRAPPER, the first build is already checked.
CHECK_SAN := $(if $(SAN)$(TEST_WRAPPER),,address$(comma)undefined)
CHECK_B := $(call build_directory,check)
CHECK_OPTIONS := SAN=$(CHECK_SAN) B=$(CHECK_B) TRAP=1 LINK=static WERROR=

# cmd/mosaik-collections is built as mosaik-map. Its other names are hard links to that file.
PROGRAMS := $(subst mosaik-collections,mosaik-map,$(patsubst cmd/%/main.c,%,$(wildcard cmd/mosaik*/main.c)))
ALIASES := $(filter-out mosaik-map,$(file <cmd/mosaik-collections/names))
BINARIES := $(PROGRAMS:%=$B/bin/%)
# The library is private: its interface changes with every version.
SONAME := libmosaik-$(VERSION).so
SO := $(if $(filter shared,$(LINK)),$B/lib/mosaik/$(SONAME))
GUIDES := $(patsubst %.md,$B/%,$(wildcard man/*.[1-8].md))

# BLAKE3: the system's library where there is one, else the reference sources that librust-blake3-dev installs.
LIBBLAKE3 = $(shell $(pkg_config) --exists libblake3 2>/dev/null && echo libblake3)
BLAKE3_SOURCES ?= $(lastword $(sort $(wildcard /usr/share/cargo/registry/blake3-*/c)))

deps = PKG_CONFIG='$(PKG_CONFIG)' PKG_CONFIG_PATH='$(PKG_CONFIG_PATH)' BLAKE3_SOURCES='$(BLAKE3_SOURCES)' cmd/package/deps

.PHONY: all tests tools objects dist deb demo check lint check-all check-rest quick install uninstall clean help
.PHONY: deps lint-deps check-all-deps deb-deps analyze-deps bench-deps sim sim-groups mutants rewrite analyze bench
.PHONY: FORCE run-tests run-check sanitized-programs sanitized-tests unit-tests
.DEFAULT_GOAL := all
.SECONDARY:
MAKEFLAGS += --no-builtin-rules

# Goals that only arrange work need no compiler. What they call is a second make, which sees what was just installed.
OUTER := dist deb deps %-deps demo check lint check-all check-rest quick uninstall clean help fuzz-% sanitized-%
INNER := $(filter-out $(OUTER),$(or $(MAKECMDGOALS),all))
SUBMAKE = $(MAKE) --no-print-directory $(if $(findstring -j,$(MAKEFLAGS)),,-j$(shell nproc))

deps:
	@$(deps) install build check
lint-deps: deps
	@$(deps) install lint
check-all-deps: lint-deps
	@$(deps) install all $(if $(IS_CLANG),clang)
analyze-deps: deps
	@$(deps) install clang analyze
bench-deps: deps
	@$(deps) install bench
deb-deps:
	@$(deps) install build deb

# Sanitizers cause false warnings that vary with the compiler, so only the build without them has -Werror.
run_suite = $(SUBMAKE) $(if $(SAN),,WERROR=1) SUITE=$1 $(if $(CHECK_SAN),run-check,run-tests)
check: deps
	+@$(call run_suite,main)
lint: lint-deps
	+@$(call run_suite,lint)
check-all check-rest: check-%: check-all-deps
	+@$(call run_suite,$*)
# tests/run builds these two goals, unit-tests and objects while the first tests run.
sanitized-programs:
	+@$(SUBMAKE) $(CHECK_OPTIONS) all tools
sanitized-tests:
	+@$(SUBMAKE) $(CHECK_OPTIONS) tests
quick: deps
	+@$(SUBMAKE) WERROR=1 LTO=0 B=$B-quick LDFLAGS='$(GOLD) $(LDFLAGS)' T='$(or $(T),unit corpus -sim/)' run-tests
demo: deps
	+@$(SUBMAKE) all
	@tests/demo $B
fuzz-%: analyze-deps
	+@$(SUBMAKE) CC=clang-22 SAN=fuzzer-no-link,address,undefined B=build/fuzz build/fuzz/tests/fuzz/explore_$*
	@mkdir -p build/fuzz/corpus/$* && cp -rn tests/fuzz/corpus/$*/* build/fuzz/corpus/$*/ 2>/dev/null || true
	build/fuzz/tests/fuzz/explore_$* -max_total_time=$(SECONDS) -timeout=5 -rss_limit_mb=512 -malloc_limit_mb=64 \
		-print_final_stats=1 -artifact_prefix=build/fuzz/ build/fuzz/corpus/$*
# The same tree gives the same archive. In a clone, it has only the files that git tracks.
DIST := mosaik-$(VERSION)
DIST_TOP := .ci .clang-format .clang-tidy .eslintrc.json .flake8 .gitignore Makefile README.md cmd completions lib man tests
dist:
	@mkdir -p build && rm -f build/mosaik-*.tar.gz
	$Q{ test -e .git && git ls-files -z $(DIST_TOP) || find $(DIST_TOP) ! -type d -print0; } | LC_ALL=C sort -z | \
		tar -cz --owner=0 --group=0 --numeric-owner --mtime=@$(SOURCE_DATE) --transform='s,^,$(DIST)/,S' \
		-f build/$(DIST).tar.gz --null -T -
	@echo build/$(DIST).tar.gz
deb: deb-deps dist
	$Qrm -rf build/deb && mkdir -p build/deb && tar -xzf build/$(DIST).tar.gz -C build/deb
	$Qcmd/package/changelog $(VERSION) $(SOURCE_DATE) >build/deb/$(DIST)/cmd/package/debian/changelog
	$Qmv build/deb/$(DIST)/cmd/package/debian build/deb/$(DIST)/
	+$Qcd build/deb/$(DIST) && dpkg-buildpackage -b -d -us -uc -j$(shell nproc)
	$Qrm -rf build/deb/$(DIST)
	@ls build/deb/*.deb
clean:
	rm -rf build
help:
	@sed -n '2,/^$$/s/^# \{0,1\}//p' $(firstword $(MAKEFILE_LIST))

# Pairs of the form SOURCE=TARGET, for install and uninstall.
INSTALLED := $(if $(SO),$(SO)=$(LIBDIR)/mosaik/$(SONAME)) $(foreach p,$(PROGRAMS),$B/bin/$p=$(BINDIR)/$p) \
	$(foreach m,$(wildcard man/*.[1-8]) $(GUIDES),$m=$(MANDIR)/man$(subst .,,$(suffix $m))/$(notdir $m)) \
	$(foreach f,cmd/package/alerts.yml cmd/clients/mosaik.py cmd/clients/mosaik.mjs,$f=$(PREFIX)/share/mosaik/$(notdir $f)) \
	$(foreach f,$(wildcard completions/bash/*),$f=$(PREFIX)/share/bash-completion/completions/$(notdir $f)) \
	$(foreach f,$(wildcard completions/zsh/*),$f=$(PREFIX)/$(ZSH_FUNCTIONS)/$(notdir $f)) \
	$(foreach f,$(wildcard completions/fish/*.fish),$f=$(PREFIX)/share/fish/vendor_completions.d/$(notdir $f)) \
	$(foreach f,$(wildcard completions/fish/functions/*),$f=$(PREFIX)/share/fish/vendor_functions.d/$(notdir $f))
# A second name of mosaik-guide(7).
GUIDE_LINK := $(MANDIR)/man7/mosaik-collections.7
target = $(DESTDIR)$(lastword $(subst =, ,$1))
uninstall:
	rm -f $(foreach f,$(INSTALLED) $(ALIASES:%=$(BINDIR)/%) $(GUIDE_LINK),$(call target,$f))

# ---- everything below needs the tools ----
ifneq ($(INNER),)

CC_VERSION := $(firstword $(subst ., ,$(shell $(CC) -dumpversion 2>/dev/null)))
ifneq ($(shell test $(or $(CC_VERSION),0) -ge $(if $(IS_CLANG),22,16) && echo new),new)
$(error mosaik needs GCC 16 or Clang 22, but $(CC) is $(if $(CC_VERSION),version $(CC_VERSION),missing); name another compiler with CC=PROGRAM)
endif

MISSING := $(shell $(deps) missing build $(if $(filter tests run-tests run-check,$(INNER)),check))
ifneq ($(MISSING),)
$(error missing: $(MISSING) (run: make deps))
endif

TOO_OLD := $(shell $(deps) outdated build)
ifneq ($(TOO_OLD),)
$(error libraries are too old: $(TOO_OLD); install newer ones, and add their directory to PKG_CONFIG_PATH)
endif
ifeq ($(shell $(pkg_config) --atleast-version=0.9.90 lmdb && echo new),new)
$(error LMDB 1.0 and its pre-releases cannot read the files of mosaik; install LMDB 0.9, and add its directory to PKG_CONFIG_PATH)
endif
# The value of a predefined macro, or the macro's name.
predefined = $(lastword $(shell echo $1 | $(CC) $(CPPFLAGS) $(CFLAGS) -E -P -x c - 2>/dev/null))
ifeq ($(call predefined,__SIZEOF_POINTER__),4)
$(error mosaik needs a 64-bit system, but $(CC) compiles for 32 bits)
endif

MODULES := $(shell $(deps) modules build) $(LIBBLAKE3)
MACHINE := $(firstword $(subst -, ,$(shell $(CC) -dumpmachine)))
# Clang also warns about idioms that GCC accepts: sums of two enums, short rows in a table, and a test's replacement for poll.
CLANG_WARN := -Wimplicit-fallthrough -Wno-enum-enum-conversion -Wno-enum-compare-conditional -Wno-missing-field-initializers \
	-Wno-static-in-inline
WARN := -Wall -Wextra -Wpedantic -Wshadow -Wconversion -Wsign-conversion -Wstrict-prototypes -Wmissing-prototypes \
	-Wold-style-definition -Wvla -Wformat=2 -Wundef -Wnull-dereference -Wcast-qual -Wswitch-enum \
	-Wwrite-strings -Wpointer-arith -Wredundant-decls $(if $(WERROR),-Werror) $(if $(IS_CLANG),$(CLANG_WARN), \
	-Wimplicit-fallthrough=5 -Wduplicated-cond -Wduplicated-branches -Wlogical-op)
OPTIMISE ?= $(if $(SAN),-O1,-O2)
# Line tables suffice for the stack traces of sanitizers, and are faster to link.
# Only sanitizers unwind at run time. Otherwise the unwind tables, an eighth of a program, go into the debug information.
CFLAGS ?= $(OPTIMISE) $(if $(SAN),-g1,-g -fno-asynchronous-unwind-tables)
# A level that the compiler or the packager has chosen stays in effect.
OWN_FORTIFY := $(findstring _FORTIFY_SOURCE,$(CC) $(CPPFLAGS) $(CFLAGS))$(filter-out _FORTIFY_SOURCE,$(call predefined,_FORTIFY_SOURCE))
fortify = $(if $(SAN)$(OWN_FORTIFY),,-D_FORTIFY_SOURCE=$1)
TEST_HARDEN := $(call fortify,2) -fstack-protector-strong
# With -Wno-hardened, a packager's flags silently replace their parts of -fhardened. Clang has only the parts.
HARDEN_PARTS := $(call fortify,3) -fstack-protector-strong -fstack-clash-protection -ftrivial-auto-var-init=zero \
	$(if $(filter x86_64,$(MACHINE)),-fcf-protection=full)
# In a build with sanitizers or for debugging, zeroed variables would hide errors.
HARDEN := $(if $(SAN)$(filter -O0 -Og,$(CFLAGS)),$(TEST_HARDEN),$(if $(IS_CLANG),$(HARDEN_PARTS),-fhardened -Wno-hardened))
# Programs get -fPIC too. With -fPIE they would copy the library's variables, and the library would not see those copies.
PIC := $(if $(SAN),-fPIE,-fPIC -fno-semantic-interposition)
# Calls go straight to their library, and a program has only the functions that it uses.
LEAN := -fno-plt -ffunction-sections -fdata-sections
# With TRAP=1, UBSan raises SIGILL, and ASan reports the line. The texts of its messages are a third of the time that a start takes.
SANFLAGS := $(if $(SAN),-fsanitize=$(SAN) -fno-sanitize-recover=all -fno-omit-frame-pointer) \
	$(if $(TRAP),-fsanitize-undefined-trap-on-error)
# GCC's shared UBSan library ignores log_path when ASan is loaded too. Static libraries also let tests use LD_PRELOAD.
SANLIBS := $(if $(SAN),$(if $(IS_CLANG),,-static-libasan -static-libubsan -static-libtsan))
# UBSan adds 250,000 relocations to a program. Fixed addresses shorten each start, and gold halves the time of each link.
SANLINK := $(if $(SANLIBS),$(if $(findstring undefined,$(SAN)),-no-pie $(GOLD)))
override CPPFLAGS += -D_GNU_SOURCE -Ilib -I. \
	$(if $(LIBBLAKE3),,-isystem $(BLAKE3_SOURCES)) $(patsubst -I%,-isystem %,$(shell $(pkg_config) --cflags $(MODULES)))
# At -Og, GCC cannot inline what xxHash forces it to, and no macro reveals that level.
override CPPFLAGS += $(if $(filter -Og,$(CFLAGS)),-DXXH_NO_INLINE_HINTS=1)
compiler_flags = -std=c23 $(CPPFLAGS) $(WARN) $1 $(LEAN) $(SANFLAGS) $(CFLAGS) $(PIC)
export ALL_CFLAGS := $(call compiler_flags,$(TEST_HARDEN))
$B/lib/%.o: ALL_CFLAGS := $(call compiler_flags,$(HARDEN))
$B/cmd/%.o: ALL_CFLAGS := $(call compiler_flags,$(HARDEN))
$B/lto/%.o: ALL_CFLAGS := $(call compiler_flags,$(HARDEN))
# Packed relocations save 2% of a program's size. On Debian 12, gold lacks them, and ld has them only for x86.
RELR = $(if $(SAN)$(findstring -fuse-ld,$(LDFLAGS)),,$(if $(filter x86_64,$(MACHINE)),-z pack-relative-relocs))
ALL_LDFLAGS = $(or $(SANLINK),-pie) $(RELR) -Wl,-z,relro,-z,now -Wl,--as-needed,--gc-sections $(SANFLAGS) $(SANLIBS) $(LDFLAGS)
# libc comes first, because most of what the loader looks for is there: it asks one library after the other for each symbol.
libraries = -lc $(shell $(pkg_config) --libs $1) -lm
LDLIBS := $(call libraries,$(MODULES))
# Libraries that the programs load on first use: see lib/io/quic/lazy_load.h.
# They are linked as usual if pkg-config finds any of them outside the compiler's own directories, or only as an archive.
LAZY_MODULES := libngtcp2 libngtcp2_crypto_gnutls gnutls libzstd
shared_object = $(shell $(CC) -print-file-name=lib$(1:lib%=%).so)
UNUSUAL := $(shell $(pkg_config) --libs-only-L $(LAZY_MODULES)) $(filter-out /%,$(foreach m,$(LAZY_MODULES),$(call shared_object,$m)))
LAZY := $(if $(SAN)$(strip $(UNUSUAL)),,$(if $(filter x86_64,$(MACHINE)),$(LAZY_MODULES)))
soname = $(shell objdump -p $(call shared_object,$1) | awk '$$1 == "SONAME" { print $$2 }')
PROGRAM_LDLIBS := $(if $(LAZY),$(call libraries,$(filter-out $(LAZY),$(MODULES))),$(LDLIBS))
TEST_LDLIBS := $(shell $(pkg_config) --libs cmocka 2>/dev/null)

LIB_SRC := $(wildcard lib/*/*.c lib/*/*/*.c)
LIB := $B/libmosaik.a
SIM_PROGRAMS := tests/sim/swarm.c tests/sim/big.c tests/sim/groups.c
SIM_SRC := $(filter-out %_test.c %/linearizable.c $(SIM_PROGRAMS),$(wildcard tests/sim/*.c tests/sim/work/*.c))
SIM := $(SIM_PROGRAMS:%.c=$B/%)
UNIT_SRC := $(wildcard tests/unit/*/*_test.c tests/unit/*/*/*_test.c tests/net/*_test.c)
UNIT := $(patsubst %.c,$B/%,$(UNIT_SRC) $(wildcard tests/sim/*_test.c tests/sim/work/*_test.c))
FUZZ := $(patsubst %.c,$B/%,$(wildcard tests/fuzz/fuzz_*.c))
TOOLS := $(patsubst %.c,$B/%,$(wildcard tests/net/hostile*.c tests/net/group_*.c tests/net/dht_*.c tests/net/tdx_*.c tests/bench/*.c)) \
	$B/tests/sim/linearizable

all: $(BINARIES) $(ALIASES:%=$B/bin/%) $(GUIDES)
tools: $(TOOLS)
tests: $(UNIT) $(FUZZ) $(TOOLS) $(SIM)
unit-tests: $(UNIT)
objects: $(LIB) $(SIM)

$B/man/%: man/%.md cmd/package/guide
	@mkdir -p $(@D)
	$(if $(V),,@echo "  man   $<")
	$Qcmd/package/guide $< $(SOURCE_DATE) >$@.new && mv $@.new $@

$B/%.o: %.c Makefile
	@mkdir -p $(@D)
	$(if $(V),,@echo "  cc    $<")
	$Q$(CC) $(ALL_CFLAGS) -MMD -MP -c -o $@ $<

# Most unit tests take longer to optimise than to run.
$B/tests/unit/%.o: ALL_CFLAGS += $(if $(filter file,$(origin CFLAGS)),$(if $(SAN),-O0,-Og -DXXH_NO_INLINE_HINTS=1))

# Asked for while the program runs: see checksum.c.
$B/lib/core/base/checksum_avx2.o: ALL_CFLAGS += $(if $(filter x86_64,$(MACHINE)),-mavx2)

ifeq ($(LIBBLAKE3),)
BLAKE3_PARTS := blake3 blake3_dispatch blake3_portable $(if $(filter aarch64,$(MACHINE)),blake3_neon) \
	$(if $(filter x86_64,$(MACHINE)),$(patsubst %,blake3_%_x86-64_unix,sse2 sse41 avx2 avx512))
BLAKE3_OBJ := $(BLAKE3_PARTS:%=$B/blake3/%.o)
BLAKE3_CC = $Qmkdir -p $(@D) && $(CC) -O3 -fPIC -Wa,--noexecstack -c -o $@ $<
$B/blake3/%.o: $(BLAKE3_SOURCES)/%.c Makefile
	$(BLAKE3_CC)
$B/blake3/%.o: $(BLAKE3_SOURCES)/%.S Makefile
	$(BLAKE3_CC)
endif

# These sources need LMDB, libmicrohttpd, libtasn1 or zlib. Only the programs that use them link them, and load those libraries.
# Only the gateway uses lib/program/api.
UNSHARED := lib/disk/raftlog/% lib/disk/rekey/% lib/disk/inotify/% lib/io/tdx/% %/http_server.c %/http_gzip.c \
	lib/program/host/% lib/program/kinds/% lib/program/locks/% lib/program/api/%
SO_SRC := $(filter-out $(UNSHARED),$(LIB_SRC))

# Link-time optimisation takes a minute of CPU time for each link, so it runs once, on the code that all nodes share.
# --unique keeps static functions of one name in separate sections, so that --gc-sections can drop each of them.
LTO ?= $(if $(SAN)$(filter-out __clang__,$(call predefined,__clang__)),0,1)
CORE := $(if $(filter 1,$(LTO)),$B/core.o)
CORE_SRC := $(filter-out $(UNSHARED) lib/client/backup/% %/lazy_load.c %_avx2.c,$(LIB_SRC))
# What static programs and unit tests link. The ordinary objects of CORE_SRC serve the lints and the simulators, and get the
# warnings of the optimiser.
STATIC := $(if $(CORE),$(CORE) $B/librest.a,$(LIB))
# No program contains those objects, so line tables suffice.
$(CORE_SRC:%.c=$B/%.o): ALL_CFLAGS += $(if $(CORE),-g1)
$B/lto/%.o: %.c Makefile
	@mkdir -p $(@D)
	$(if $(V),,@echo "  cc    $<")
	$Q$(CC) $(ALL_CFLAGS) -flto -MMD -MP -c -o $@ $<
# The objects carry their hardening. Here, -fhardened would warn that -r excludes -pie.
$B/core.o: $(CORE_SRC:%.c=$B/lto/%.o)
	$(if $(V),,@echo "  lto   core.o")
	$Q$(CC) $(LEAN) $(CFLAGS) $(PIC) -flto=auto -flinker-output=nolto-rel -r -Wl,--unique -o $@ $^

$B/lazy_quic.o: STUBS = -v library=$(call soname,libngtcp2_crypto_gnutls) -v prefixes='gnutls|ngtcp2'
$B/lazy_zstd.o: STUBS = -v library=$(call soname,libzstd) -v prefixes=ZSTD
LAZY_USERS := $(wildcard lib/io/keys/*.c lib/io/quic/*.c) lib/streams/records/compression.c
$B/lazy_quic.o $B/lazy_zstd.o: $(or $(CORE),$(LAZY_USERS:%.c=$B/%.o)) lib/io/quic/lazy_load.awk
	$Q{ nm -D --defined-only $(foreach m,$(LAZY),$(call shared_object,$m)) && nm -u $(filter %.o,$^); } | \
		awk $(STUBS) -f lib/io/quic/lazy_load.awk >$(@:.o=.S)
	$Q$(CC) $(CFLAGS) -c -o $@ $(@:.o=.S)

$(LIB): $(LIB_SRC:%.c=$B/%.o) $(BLAKE3_OBJ)
REST := $(patsubst %.c,$B/%.o,$(filter-out $(CORE_SRC),$(LIB_SRC))) $(BLAKE3_OBJ)
$B/librest.a: $(REST)
$B/libsim.a: $(SIM_SRC:%.c=$B/%.o)
# The archives are thin: they refer to the objects, and have no copies.
$B/%.a:
	@mkdir -p $(@D)
	$Qrm -f $@ && $(AR) rcsT $@ $^

# The archive supplies the few files of UNSHARED that the library calls. The link fails if one of them needs another library.
$B/lib/mosaik/$(SONAME): $(CORE) $(patsubst %.c,$B/%.o,$(filter-out $(if $(CORE),$(CORE_SRC)),$(SO_SRC))) \
		$(if $(LAZY),$B/lazy_quic.o $B/lazy_zstd.o) $B/librest.a
	@mkdir -p $(@D)
	$(if $(V),,@echo "  link  $(@F)")
	$Q$(CC) -shared -Wl,-soname,$(SONAME),-Bsymbolic,-z,defs $(filter-out -pie,$(ALL_LDFLAGS)) -o $@ $^ \
		$(filter-out -llmdb -lmicrohttpd -ltasn1 -lz,$(PROGRAM_LDLIBS))

# Programs search the installed library relative to their own directory, then that of the build tree.
# The loader ignores both without /proc, or if a program has file capabilities, so the absolute path follows.
RELATIVE_LIBDIR := $(shell realpath -m -s --relative-to=$(BINDIR) $(LIBDIR))
RUNPATH := $(if $(SO),-Wl$(comma)--enable-new-dtags \
	$(foreach d,$$ORIGIN/$(RELATIVE_LIBDIR) $$ORIGIN/../lib $(LIBDIR),'-Wl,-rpath,$d/mosaik'))
# This file changes with LINK, BINDIR and LIBDIR, so that the programs are linked again.
$B/runpath: FORCE
	@mkdir -p $(@D) && echo $(RUNPATH) | cmp -s - $@ || echo $(RUNPATH) >$@

link = $Q$(CC) $(ALL_LDFLAGS) -o $@ $(filter-out $B/runpath,$^)
define PROGRAM_RULE
$B/bin/$1: $(patsubst %.c,$B/%.o,$(wildcard cmd/$(1:mosaik-map=mosaik-collections)/*.c)) $B/runpath \
		$(if $(SO),$(SO) $B/librest.a,$(if $(LAZY),$(if $(filter mosaik-tdx,$1),,$B/lazy_quic.o) $B/lazy_zstd.o) $(STATIC))
	@mkdir -p $$(@D)
	$(if $(V),,@echo "  link  $1")
	$$(link) $$(RUNPATH) $$(PROGRAM_LDLIBS)
endef
$(foreach p,$(PROGRAMS),$(eval $(call PROGRAM_RULE,$p)))
$(ALIASES:%=$B/bin/%): $B/bin/mosaik-map
	$Qln -f $< $@
# Only this program links libtasn1, and it always needs GnuTLS.
$B/bin/mosaik-tdx: private PROGRAM_LDLIBS := $(filter-out -llmdb $(if $(LAZY),-lzstd),$(LDLIBS))

$(BINARIES) $(UNIT) $(TOOLS): $(if $(SANLIBS),$(if $(findstring address,$(SAN)),$B/tests/asan_fork.o))
$(UNIT) $(FUZZ): LDFLAGS += $(if $(SAN),,$(GOLD))
# Each test would copy all debug information of core.o. To debug one, use the build of make quick.
$(UNIT): LDFLAGS += $(if $(CORE),-Wl$(comma)--strip-debug)
$(UNIT_SRC:%.c=$B/%.o): ALL_CFLAGS += $(if $(CORE),-g0)
# These tests replace a group by a fake, which would collide with the one in core.o.
FAKING := $(filter $B/tests/unit/consensus/service/%,$(UNIT))
$(FAKING): %: %.o $B/libsim.a $(LIB)
	$(link) $(TEST_LDLIBS) $(LDLIBS)
$(filter-out $(FAKING),$(UNIT)): %: %.o $B/libsim.a $(STATIC)
	$(link) $(TEST_LDLIBS) $(LDLIBS)
$(SIM): %: %.o $B/libsim.a $(LIB)
	$(link) $(LDLIBS)
$(FUZZ): %: %.o $B/tests/fuzz/replay.o $B/tests/sim/sim_files.o $(LIB)
	$(link) $(LDLIBS)
$B/tests/sim/linearizable: $B/tests/sim/work/linear.o $B/tests/sim/work/linear_history.o
$(TOOLS): %: %.o $B/runpath $(if $(SO),$(SO) $B/librest.a,$(STATIC))
	$Q$(CC) $(ALL_LDFLAGS) -o $@ $(filter %.o,$^) $(filter %.so %.a,$^) '-Wl,-rpath,$$ORIGIN/../../lib/mosaik' $(LDLIBS)
$B/tests/fuzz/explore_%: $B/tests/fuzz/fuzz_%.o $B/tests/sim/sim_files.o $(LIB)
	$(link) -fsanitize=fuzzer $(LDLIBS)

run-tests: $(if $(and $(T),$(filter run-tests,$(INNER))),$(shell tests/run --needs --suite $(SUITE) $B $(T)),all tests)
	@CC='$(CC)' SAN='$(SAN)' tests/run --suite $(SUITE) $B $(T)
run-check: all tools
	@CC='$(CC)' SAN= tests/run --suite $(SUITE) --sanitized $(CHECK_B) --build $B $(T)
sim: $(SIM)
	$B/tests/sim/swarm $(if $(SEED),--seed $(SEED) --verbose,--first $(FIRST) --seeds $(SEEDS))
sim-groups: $(SIM)
	$B/tests/sim/groups $(if $(STATE),--state $(STATE)) $(if $(SEED),--seed $(SEED) --verbose,--first $(FIRST) --seeds $(SEEDS))
mutants:
	@tests/sim/mutate $(T)
rewrite: $B/tests/sim/scenario_test
	$B/tests/sim/scenario_test --rewrite
analyze:
	@CC='$(CC)' tests/analyze $(T)
bench: all tests
	@tests/bench/run $B $(T)

install: all
	$Q$(foreach f,$(INSTALLED),install -D -m $(if $(filter $B/bin/% %.so,$f),755 -s --strip-program=$(STRIP),644) \
		$(firstword $(subst =, ,$f)) $(call target,$f) &&) :
	$Q$(foreach p,$(ALIASES),ln -f $(DESTDIR)$(BINDIR)/mosaik-map $(DESTDIR)$(BINDIR)/$p &&) :
	$Qln -sf mosaik-guide.7 $(DESTDIR)$(GUIDE_LINK)

-include $(shell find $B -name '*.d' 2>/dev/null)
endif
