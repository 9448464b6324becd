# mosaik: command-line tools for streams, replicated stores and locks over QUIC, gossip and Raft.
#
#   make                 build every program into build/release/bin, and the guides into build/release/man
#   make demo            install what is missing, build, run the main job on real input
#   make check           install what is missing, build, run every lint and test, and repeat the main ones with sanitizers
#   make quick           for the edit loop: unit tests and fuzz corpora, without sanitizers or link-time optimisation
#   make install         programs, man pages, completions below $(DESTDIR)$(PREFIX); uninstall takes them away
#   make dist            the sources as build/mosaik-VERSION.tar.gz
#   make deb             a package for this Debian in build/deb/, with a systemd unit; deb-deps: what that needs
#   make deps            install what building and testing needs (apt); analyze-deps, bench-deps: what those need
#   make analyze         clang-tidy, cppcheck and gcc -fanalyzer over everything
#   make fuzz-NAME       fuzz tests/fuzz/fuzz_NAME.c for SECONDS=60
#   make sim             SEEDS=1000 worlds full of faults, from FIRST=1; SEED=N: that one, with its log
#   make sim-groups      the same for groups; STATE=locks: for those who want locks
#   make mutants         plant the bugs of tests/sim/mutants/ in a copy, one at a time: is each caught, and how soon?
#   make rewrite         write down what the scenarios of tests/sim/ print now
#   make bench           measure against socat, nats, etcd, redis, serf; see tests/README.md
#   make clean           remove build/
#
#   T='WORD -WORD ...' makes check or quick run the tests with any WORD in their name, except those with a -WORD.
#   V=1 prints commands; WERROR=1 forbids warnings; CC=clang; SAN=address,undefined or SAN=thread runs all tests with sanitizers.
#   LTO=0 skips link-time optimisation, which takes half a minute after every change to lib/.
#   STRIP=PROGRAM replaces strip in make install; STRIP=true keeps the debug information.
#   PKG_CONFIG_PATH=DIR finds libraries outside the system's directories; PKG_CONFIG=PROGRAM replaces pkg-config.

VERSION := $(shell sed -n 's/^.define MOSAIK_VERSION "\(.*\)"/\1/p' lib/node/version.h)
PREFIX ?= /usr/local
ZSH_FUNCTIONS ?= share/zsh/site-functions
CC = gcc
STRIP ?= $(shell $(CC) -print-prog-name=strip)
PKG_CONFIG ?= pkg-config
pkg_config = PKG_CONFIG_PATH='$(PKG_CONFIG_PATH)' $(PKG_CONFIG)
SECONDS ?= 60
# Of the last change: the time that packages and archives show.
SOURCE_DATE = $(or $(SOURCE_DATE_EPOCH),$(shell git log -1 --format=%ct 2>/dev/null),$(shell stat -c %Y Makefile))
SEEDS ?= 1000
FIRST ?= 1
Q := $(if $(V),,@)
comma := ,
IS_CLANG := $(findstring clang,$(CC))
build_directory = build/$(if $1,san-$(subst $(comma),-,$1),release)$(if $(IS_CLANG),-clang)
B := $(call build_directory,$(SAN))
# The second build of make check. With SAN or TEST_WRAPPER, the first build is already checked.
CHECK_SAN := $(if $(SAN)$(TEST_WRAPPER),,address$(comma)undefined)
CHECK_B := $(call build_directory,check)
CHECK_OPTIONS := SAN=$(CHECK_SAN) B=$(CHECK_B) TRAP=1 WERROR=

# cmd/mosaik-collections is built as mosaik-map. Its other names are hard links to that file.
PROGRAMS := $(subst mosaik-collections,mosaik-map,$(patsubst cmd/%/main.c,%,$(wildcard cmd/mosaik*/main.c)))
LINKS := $(addprefix bin/,$(filter-out mosaik-map,$(file <cmd/mosaik-collections/names)))
BINARIES := $(PROGRAMS:%=$B/bin/%)
GUIDES := $(patsubst %.md,$B/%,$(wildcard man/*.[1-8].md))

# ---- what must be here: name=package. Names are looked up with command -v, modules with pkg-config. ----

BUILD_TOOLS := $(firstword $(CC))=$(if $(IS_CLANG),clang,gcc) $(firstword $(PKG_CONFIG))=pkg-config lowdown=lowdown
BUILD_MODULES := libngtcp2=libngtcp2-dev libngtcp2_crypto_gnutls=libngtcp2-crypto-gnutls-dev gnutls=libgnutls28-dev \
	nettle=nettle-dev hogweed=nettle-dev libuv=libuv1-dev libcbor=libcbor-dev lmdb=liblmdb-dev avahi-core=libavahi-core-dev libmicrohttpd=libmicrohttpd-dev libxxhash=libxxhash-dev \
	libtasn1=libtasn1-6-dev zlib=zlib1g-dev
# The versions of Debian 12, which are the oldest that are tested.
OLDEST := libngtcp2=0.12.1 libngtcp2_crypto_gnutls=0.12.1 gnutls=3.7.9 nettle=3.8.1 hogweed=3.8.1 libuv=1.44.2 libcbor=0.8.0 \
	lmdb=0.9.24 avahi-core=0.8 libmicrohttpd=0.9.75 libxxhash=0.8.1 libtasn1=4.19.0 zlib=1.2.13
TEST_TOOLS := bats=bats openssl=openssl mandoc=mandoc jq=jq curl=curl logrotate=logrotate pkill=procps valgrind=valgrind \
	ip=iproute2 nft=nftables unshare=util-linux script=bsdutils col=bsdextrautils mkfs.ext4=e2fsprogs patch=patch strace=strace flock=util-linux python3=python3 flake8=flake8 shellcheck=shellcheck
TEST_MODULES := cmocka=libcmocka-dev
# For one lint and one test, which are skipped where no package has them.
STYLE_TOOLS := clang-format-19=clang-format-19 clang-tidy-19=clang-tidy-19
# For the lint and the test of the status page. They are large, so make demo does not install them.
PAGE_TOOLS := chromium=chromium eslint=eslint tsc=node-typescript
# For the test of the gateway's OpenAPI document.
missing_openapi = $(if $(wildcard /usr/share/openapi-specification),,openapi-specification) \
	$(foreach m,jsonschema yaml,$(if $(wildcard /usr/lib/python3/dist-packages/$m),,python3-$m))
missing_torrent = $(if $(wildcard /usr/lib/python3/dist-packages/libtorrent*),,python3-libtorrent)
ANALYZE_TOOLS := clang=clang clang-tidy=clang-tidy cppcheck=cppcheck
# Clang's sanitizers and libFuzzer. GCC's sanitizers are installed with the compiler.
missing_clang_runtime = $(if $(wildcard /usr/lib/llvm-*/lib/clang/*/lib/linux/libclang_rt.fuzzer-*.a),,libclang-rt-dev)
DEB_TOOLS := dpkg-buildpackage=dpkg-dev dh=debhelper fakeroot=fakeroot
BENCH_TOOLS := socat=socat openssl=openssl
# Contestants: whoever is absent is left out of its table.
BENCH_OPTIONAL := nats-server=nats-server mosquitto=mosquitto mosquitto_pub=mosquitto-clients redis-server=redis-server \
	redis-cli=redis-tools serf=serf etcd=etcd-server etcdctl=etcd-client wrk=wrk

# BLAKE3: the system's library where there is one, else the reference sources that librust-blake3-dev installs.
LIBBLAKE3 = $(shell $(pkg_config) --exists libblake3 2>/dev/null && echo libblake3)
BLAKE3_SOURCES ?= $(lastword $(sort $(wildcard /usr/share/cargo/registry/blake3-*/c)))

missing_tools = $(foreach p,$1,$(if $(shell PATH=$$PATH:/usr/sbin; command -v $(firstword $(subst =, ,$p)) 2>/dev/null),,$p))
missing_modules = $(foreach p,$1,$(if $(shell $(pkg_config) --exists $(firstword $(subst =, ,$p)) 2>/dev/null && echo y),,$p))
missing_build = $(call missing_tools,$(BUILD_TOOLS)) $(call missing_modules,$(BUILD_MODULES)) \
	$(if $(BLAKE3_SOURCES)$(LIBBLAKE3),,blake3=blake3) $(if $(wildcard /usr/include/stdio.h),,libc=libc6-dev)
missing_tests = $(call missing_tools,$(TEST_TOOLS)) $(call missing_modules,$(TEST_MODULES))
names = $(foreach p,$1,$(firstword $(subst =, ,$p)))
packages = $(sort $(foreach p,$1,$(lastword $(subst =, ,$p))))

.PHONY: library-packages all tests dist deb deps deb-deps analyze-deps bench-deps demo check quick run-tests sim sim-groups mutants rewrite analyze bench install uninstall clean help
.PHONY: tools run-check sanitized-programs sanitized-tests optimised-tests
.DEFAULT_GOAL := all
.SECONDARY:

# Goals that only arrange work need no compiler. What they call is a second make, which sees what was just installed.
OUTER := library-packages dist deb deps deb-deps analyze-deps bench-deps demo check quick uninstall clean help fuzz-% sanitized-%
INNER := $(filter-out $(OUTER),$(or $(MAKECMDGOALS),all))
SUBMAKE = $(MAKE) --no-print-directory $(if $(findstring -j,$(MAKEFLAGS)),,-j$(shell nproc))

# apt-get runs only when something is missing. An older Debian has no libblake3-dev, a newer one may.
define INSTALL
@set -e; need='$(strip $1)'; test -n "$$need" || exit 0; \
if ! command -v apt-get >/dev/null; then echo "missing: $$need (no apt here: install them your system's way)" >&2; exit 1; fi; \
if [ "$$(id -u)" != 0 ]; then echo "missing: $$need (run as root: make $@)" >&2; exit 1; fi; \
echo "  apt   $$need"; export DEBIAN_FRONTEND=noninteractive; apt-get -qq update; \
case " $$need " in *' blake3 '*) b=librust-blake3-dev; ! apt-cache show libblake3-dev >/dev/null 2>&1 || b=libblake3-dev; \
	need=$$(echo " $$need " | sed "s/ blake3 / $$b /");; esac; \
apt-get -qq -y -o Dpkg::Use-Pty=0 install --no-install-recommends libc6-dev $$need >/dev/null
endef

# What is nice to have: installed if apt has it and we may.
define OFFER
@test -z '$1' || test "$$(id -u)" != 0 || ! apt-cache show $1 >/dev/null 2>&1 || { echo "  apt   $1"; \
	DEBIAN_FRONTEND=noninteractive apt-get -qq -y -o Dpkg::Use-Pty=0 install --no-install-recommends $1 >/dev/null; } || true
endef

# On Debian 12, promtool is part of a package that starts a server, so the program is only unpacked.
define UNPACK_PROMTOOL
@test -x build/tools/promtool || ( mkdir -p build/tools && cd build/tools && \
	{ apt-get -qq download promtool || apt-get -qq download prometheus; } && \
	dpkg-deb --fsys-tarfile prom*.deb | tar -x --strip-components=3 ./usr/bin/promtool && rm prom*.deb ) 2>/dev/null || \
	echo "  promtool is not available: the tests of the alert rules will be skipped"
endef

# The packages of nginx and haproxy start servers too, so only their libraries are installed.
define UNPACK_PROXIES
@for p in $(call missing_tools,nginx haproxy); do build/tools/$$p -v >/dev/null 2>&1 || ( mkdir -p build/tools && cd build/tools && \
	rm -f $${p}_*.deb && { apt-get -qq download $$p || { apt-get -qq update && apt-get -qq download $$p; }; } && \
	dpkg-deb --fsys-tarfile $${p}_*.deb | tar -x --strip-components=3 ./usr/sbin/$$p && \
	libraries=$$(dpkg-deb -f $${p}_*.deb Depends | tr , '\n' | grep '^ *lib' | paste -sd,) && rm $${p}_*.deb && \
	{ ./$$p -v || DEBIAN_FRONTEND=noninteractive apt-get -qq -y satisfy --no-install-recommends "$$libraries"; } \
	) >/dev/null 2>&1 || echo "  $$p is not available: its tests will be skipped"; done
endef

deps:
	$(call INSTALL,$(call packages,$(missing_build) $(missing_tests)) $(if $(IS_CLANG),$(missing_clang_runtime)))
	$(if $(filter demo,$(MAKECMDGOALS)),,$(call OFFER,$(call packages,$(call missing_tools,$(STYLE_TOOLS)))))
	$(if $(filter demo,$(MAKECMDGOALS)),,$(call OFFER,$(missing_torrent)))
	$(if $(filter demo,$(MAKECMDGOALS)),,$(call INSTALL,$(call packages,$(call missing_tools,$(PAGE_TOOLS)))))
	$(if $(filter demo,$(MAKECMDGOALS)),,$(if $(call missing_tools,promtool),$(UNPACK_PROMTOOL)))
	$(if $(filter demo,$(MAKECMDGOALS)),,$(call INSTALL,$(missing_openapi)))
	$(if $(filter demo,$(MAKECMDGOALS)),,$(UNPACK_PROXIES))
analyze-deps: deps
	$(call INSTALL,$(call packages,$(call missing_tools,$(ANALYZE_TOOLS))) $(missing_clang_runtime))
deb-deps:
	$(call INSTALL,$(call packages,$(missing_build) $(call missing_tools,$(DEB_TOOLS))))
bench-deps: deps
	$(call INSTALL,$(call packages,$(call missing_tools,$(BENCH_TOOLS))))
	@for p in $(call packages,$(call missing_tools,$(BENCH_OPTIONAL))); do \
		apt-get -qq -y install --no-install-recommends $$p >/dev/null 2>&1 || \
		echo "  $$p is not here and cannot be installed: its column will be missing"; done
library-packages:
	@echo $(call packages,$(BUILD_MODULES) $(TEST_MODULES))

# Sanitizers cause false warnings that vary with the compiler, so only the build without them has -Werror.
check: deps
	+@$(SUBMAKE) $(if $(SAN),,WERROR=1) $(if $(CHECK_SAN),run-check,run-tests)
# tests/run builds these two goals and optimised-tests while the first tests run.
sanitized-programs:
	+@$(SUBMAKE) $(CHECK_OPTIONS) all tools
sanitized-tests:
	+@$(SUBMAKE) $(CHECK_OPTIONS) tests
quick: deps
	+@$(SUBMAKE) WERROR=1 LTO=0 B=$B-quick T='$(or $(T),unit corpus -sim/)' run-tests
demo: deps
	+@$(SUBMAKE) all
	@tests/demo $B
fuzz-%: analyze-deps
	+@$(SUBMAKE) CC=clang SAN=fuzzer-no-link,address,undefined B=build/fuzz build/fuzz/tests/fuzz/explore_$*
	@mkdir -p build/fuzz/corpus/$* && cp -rn tests/fuzz/corpus/$*/* build/fuzz/corpus/$*/ 2>/dev/null || true
	build/fuzz/tests/fuzz/explore_$* -max_total_time=$(SECONDS) -timeout=5 -rss_limit_mb=512 -malloc_limit_mb=64 \
		-print_final_stats=1 -artifact_prefix=build/fuzz/ build/fuzz/corpus/$*
# The same tree gives the same archive.
DIST := mosaik-$(VERSION)
dist:
	@mkdir -p build && rm -f build/mosaik-*.tar.gz
	$Qtar -cz --exclude=./build --exclude=./.git --sort=name --owner=0 --group=0 --numeric-owner --mtime=@$(SOURCE_DATE) \
		--transform='s,^\.,$(DIST),' -f build/$(DIST).tar.gz .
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

# What is installed: source=target below PREFIX, for install and uninstall alike.
INSTALLED := $(foreach p,$(PROGRAMS),$B/bin/$p=bin/$p) \
	$(foreach m,$(wildcard man/*.[1-8]) $(GUIDES),$m=share/man/man$(subst .,,$(suffix $m))/$(notdir $m)) \
	cmd/package/alerts.yml=share/mosaik/alerts.yml \
	$(foreach f,$(wildcard completions/bash/*),$f=share/bash-completion/completions/$(notdir $f)) \
	$(foreach f,$(wildcard completions/zsh/*),$f=$(ZSH_FUNCTIONS)/$(notdir $f)) \
	$(foreach f,$(wildcard completions/fish/*.fish),$f=share/fish/vendor_completions.d/$(notdir $f)) \
	$(foreach f,$(wildcard completions/fish/functions/*),$f=share/fish/vendor_functions.d/$(notdir $f))
target = $(DESTDIR)$(PREFIX)/$(lastword $(subst =, ,$1))
uninstall:
	rm -f $(foreach f,$(INSTALLED) $(LINKS),$(call target,$f))

# ---- everything below needs the tools ----
ifneq ($(INNER),)

MISSING := $(strip $(missing_build) $(if $(filter tests run-tests run-check,$(INNER)),$(missing_tests)))
ifneq ($(MISSING),)
$(error missing: $(call names,$(MISSING)) (run: make deps))
endif

too_old = $(shell $(pkg_config) --atleast-version=$2 $1 || echo "$1 $$($(pkg_config) --modversion $1) (need $2)")
TOO_OLD := $(strip $(foreach m,$(OLDEST),$(call too_old,$(call names,$m),$(call packages,$m))))
ifneq ($(TOO_OLD),)
$(error libraries are too old: $(TOO_OLD); install newer ones, and add their directory to PKG_CONFIG_PATH)
endif
# The value of a predefined macro, or the macro's name.
predefined = $(lastword $(shell echo $1 | $(CC) $(CPPFLAGS) $(CFLAGS) -E -P -x c - 2>/dev/null))
ifeq ($(call predefined,__SIZEOF_POINTER__),4)
$(error mosaik needs a 64-bit system, but $(CC) compiles for 32 bits)
endif

MODULES := $(call names,$(BUILD_MODULES)) $(LIBBLAKE3)
MACHINE := $(firstword $(subst -, ,$(shell $(CC) -dumpmachine)))
WARN := -Wall -Wextra -Wpedantic -Wshadow -Wconversion -Wsign-conversion -Wstrict-prototypes -Wmissing-prototypes \
	-Wold-style-definition -Wvla -Wformat=2 -Wundef -Wnull-dereference -Wcast-qual -Wswitch-enum \
	-Wwrite-strings -Wpointer-arith -Wredundant-decls $(if $(WERROR),-Werror) $(if $(IS_CLANG),-Wimplicit-fallthrough, \
	-Wimplicit-fallthrough=5 -Wduplicated-cond -Wduplicated-branches -Wlogical-op)
OPTIMISE ?= $(if $(SAN),-O1,-O2)
# Line tables suffice for the stack traces of sanitizers, and are faster to link.
# Only sanitizers unwind at run time. Otherwise the unwind tables, an eighth of a program, go into the debug information.
CFLAGS ?= $(OPTIMISE) $(if $(SAN),-g1,-g -fno-asynchronous-unwind-tables)
HARDEN := $(if $(SAN),,-D_FORTIFY_SOURCE=2) -fstack-protector-strong -fPIE
# Calls go straight to their library, and a program has only the functions that it uses.
LEAN := -fno-plt -ffunction-sections -fdata-sections
# With TRAP=1, UBSan raises SIGILL, and ASan reports the line. The texts of its messages are a third of the time that a start takes.
SANFLAGS := $(if $(SAN),-fsanitize=$(SAN) -fno-sanitize-recover=all -fno-omit-frame-pointer) \
	$(if $(TRAP),-fsanitize-undefined-trap-on-error)
# GCC's shared UBSan library ignores log_path when ASan is loaded too. Static libraries also let tests use LD_PRELOAD.
SANLIBS := $(if $(SAN),$(if $(IS_CLANG),,-static-libasan -static-libubsan -static-libtsan))
# UBSan adds 250,000 relocations to a program. Fixed addresses shorten each start, and gold halves the time of each link.
GOLD := $(if $(call missing_tools,ld.gold),,-fuse-ld=gold)
SANLINK := $(if $(SANLIBS),$(if $(findstring undefined,$(SAN)),-no-pie $(GOLD)))
override CPPFLAGS += -D_GNU_SOURCE -Ilib -I. \
	$(if $(LIBBLAKE3),,-isystem $(BLAKE3_SOURCES)) $(patsubst -I%,-isystem %,$(shell $(pkg_config) --cflags $(MODULES)))
export ALL_CFLAGS := -std=c17 $(CPPFLAGS) $(WARN) $(HARDEN) $(LEAN) $(SANFLAGS) $(CFLAGS)
# Packed relocations save 2% of a program's size. On Debian 12, gold lacks them, and ld has them only for x86.
RELR = $(if $(SAN)$(findstring -fuse-ld,$(LDFLAGS)),,$(if $(filter x86_64,$(MACHINE)),-z pack-relative-relocs))
ALL_LDFLAGS = $(or $(SANLINK),-pie) $(RELR) -Wl,-z,relro,-z,now -Wl,--as-needed,--gc-sections $(SANFLAGS) $(SANLIBS) $(LDFLAGS)
# libc comes first, because most of what the loader looks for is there: it asks one library after the other for each symbol.
libraries = -lc $(shell $(pkg_config) --libs $1) -lm
LDLIBS := $(call libraries,$(MODULES))
# Libraries that the programs load on first use: see lib/io/quic/lazy_load.h.
# They are linked as usual if pkg-config finds any of them outside the compiler's own directories, or only as an archive.
LAZY_MODULES := libngtcp2 libngtcp2_crypto_gnutls gnutls
shared_object = $(shell $(CC) -print-file-name=lib$(1:lib%=%).so)
UNUSUAL := $(shell $(pkg_config) --libs-only-L $(LAZY_MODULES)) $(filter-out /%,$(foreach m,$(LAZY_MODULES),$(call shared_object,$m)))
LAZY := $(if $(SAN)$(strip $(UNUSUAL)),,$(if $(filter x86_64,$(MACHINE)),$(LAZY_MODULES)))
LAZY_SONAME = $(shell objdump -p $(call shared_object,libngtcp2_crypto_gnutls) | awk '$$1 == "SONAME" { print $$2 }')
PROGRAM_LDLIBS := $(if $(LAZY),$(call libraries,$(filter-out $(LAZY),$(MODULES))),$(LDLIBS))
TEST_LDLIBS := $(shell $(pkg_config) --libs $(call names,$(TEST_MODULES)) 2>/dev/null)

LIB_SRC := $(wildcard lib/*/*.c lib/*/*/*.c)
LIB := $B/libmosaik.a
COMMON_SRC := $(wildcard cmd/shared/*/*.c)
COMMON := $B/libcommon.a
SIM_PROGRAMS := tests/sim/swarm.c tests/sim/big.c tests/sim/groups.c
SIM_SRC := $(filter-out %_test.c %/linearizable.c $(SIM_PROGRAMS),$(wildcard tests/sim/*.c tests/sim/work/*.c))
SIM := $(SIM_PROGRAMS:%.c=$B/%)
UNIT_SRC := $(wildcard tests/unit/*/*_test.c tests/unit/*/*/*_test.c tests/net/*_test.c)
UNIT := $(patsubst %.c,$B/%,$(UNIT_SRC) $(wildcard tests/sim/*_test.c tests/sim/work/*_test.c))
FUZZ := $(patsubst %.c,$B/%,$(wildcard tests/fuzz/fuzz_*.c))
TOOLS := $(patsubst %.c,$B/%,$(wildcard tests/net/hostile*.c tests/net/group_*.c tests/net/dht_*.c tests/net/tdx_*.c tests/bench/*.c)) \
	$B/tests/sim/linearizable

all: $(BINARIES) $(LINKS:%=$B/%) $(GUIDES)
tools: $(TOOLS)
tests: $(UNIT) $(FUZZ) $(TOOLS) $(SIM)
# Simulators run more seeds without sanitizers, and a test that mentions SANITIZED skips a part under them.
optimised-tests: $(SIM) $(COMMON) $(filter $B/tests/sim/%,$(UNIT)) \
	$(patsubst %.c,$B/%,$(shell grep -ls SANITIZED $(UNIT_SRC) /dev/null))

$B/man/%: man/%.md cmd/package/guide
	@mkdir -p $(@D)
	$(if $(V),,@echo "  man   $<")
	$Qcmd/package/guide $< $(SOURCE_DATE) >$@.new && mv $@.new $@

$B/%.o: %.c
	@mkdir -p $(@D)
	$(if $(V),,@echo "  cc    $<")
	$Q$(CC) $(ALL_CFLAGS) -MMD -MP -c -o $@ $<

# Most unit tests take longer to optimise than to run.
$B/tests/unit/%.o: ALL_CFLAGS += $(if $(filter file,$(origin CFLAGS)),$(if $(SAN),-O0,-Og))

$B/cmd/mosaik-gateway/page.o: $(wildcard cmd/mosaik-gateway/page/*)

# Asked for while the program runs: see checksum.c.
$B/lib/core/base/checksum_avx2.o: ALL_CFLAGS += $(if $(filter x86_64,$(MACHINE)),-mavx2)

ifeq ($(LIBBLAKE3),)
BLAKE3_PARTS := blake3 blake3_dispatch blake3_portable $(if $(filter aarch64,$(MACHINE)),blake3_neon) \
	$(if $(filter x86_64,$(MACHINE)),$(patsubst %,blake3_%_x86-64_unix,sse2 sse41 avx2 avx512))
BLAKE3_OBJ := $(BLAKE3_PARTS:%=$B/blake3/%.o)
BLAKE3_CC = $Qmkdir -p $(@D) && $(CC) -O3 -fPIE -Wa,--noexecstack -c -o $@ $<
$B/blake3/%.o: $(BLAKE3_SOURCES)/%.c
	$(BLAKE3_CC)
$B/blake3/%.o: $(BLAKE3_SOURCES)/%.S
	$(BLAKE3_CC)
endif

# Link-time optimisation takes a minute of CPU time for each link, so it runs once, on the code that all nodes share.
# Sources that need LMDB, libmicrohttpd, libtasn1 or zlib stay out, or every program would load those libraries.
# --unique keeps static functions of one name in separate sections, so that --gc-sections can drop each of them.
LTO ?= $(if $(SAN)$(filter-out __clang__,$(call predefined,__clang__)),0,1)
CORE := $(if $(filter 1,$(LTO)),$B/core.o)
CORE_SRC := $(filter-out lib/disk/raftlog/% lib/disk/inotify/% lib/client/backup/% lib/io/tdx/% %/http_server.c %/lazy_load.c %_avx2.c,$(LIB_SRC)) \
	$(wildcard cmd/shared/formats/*.c cmd/shared/stdio/*.c cmd/shared/session/*.c)
# What programs link. Only tests need the ordinary objects of CORE_SRC, which also get the warnings of the optimiser.
SHARED := $(if $(CORE),$(CORE) $B/librest.a,$(COMMON) $(LIB))
$B/lto/%.o: %.c
	@mkdir -p $(@D)
	$(if $(V),,@echo "  cc    $<")
	$Q$(CC) $(ALL_CFLAGS) -flto -MMD -MP -c -o $@ $<
$B/core.o: $(CORE_SRC:%.c=$B/lto/%.o)
	$(if $(V),,@echo "  lto   core.o")
	$Q$(CC) $(HARDEN) $(LEAN) $(CFLAGS) -flto=auto -flinker-output=nolto-rel -r -Wl,--unique -o $@ $^

$B/lazy_load.o: $(or $(CORE),$(patsubst %.c,$B/%.o,$(wildcard lib/io/keys/*.c lib/io/quic/*.c))) lib/io/quic/lazy_load.awk
	$Q{ nm -D --defined-only $(foreach m,$(LAZY),$(call shared_object,$m)) && nm -u $(filter %.o,$^); } | \
		awk -v library=$(LAZY_SONAME) -f lib/io/quic/lazy_load.awk >$(@:.o=.S)
	$Q$(CC) $(CFLAGS) -c -o $@ $(@:.o=.S)

$(LIB): $(LIB_SRC:%.c=$B/%.o) $(BLAKE3_OBJ)
$(COMMON): $(COMMON_SRC:%.c=$B/%.o)
$B/librest.a: $(patsubst %.c,$B/%.o,$(filter-out $(CORE_SRC),$(LIB_SRC) $(COMMON_SRC))) $(BLAKE3_OBJ)
$B/libsim.a: $(SIM_SRC:%.c=$B/%.o)
# The part of the gateway that does no I/O, for its tests.
$B/libapi.a: $(patsubst %.c,$B/%.o,$(wildcard cmd/mosaik-gateway/api_*.c))
$B/%.a:
	@mkdir -p $(@D)
	$Qrm -f $@ && $(AR) rcs $@ $^

LINK = $Q$(CC) $(ALL_LDFLAGS) -o $@ $^
define PROGRAM_RULE
$B/bin/$1: $(patsubst %.c,$B/%.o,$(wildcard cmd/$(1:mosaik-map=mosaik-collections)/*.c)) \
		$(if $(LAZY),$(if $(filter mosaik-tdx,$1),,$B/lazy_load.o)) $(SHARED)
	@mkdir -p $$(@D)
	$(if $(V),,@echo "  link  $1")
	$$(LINK) $$(PROGRAM_LDLIBS)
endef
$(foreach p,$(PROGRAMS),$(eval $(call PROGRAM_RULE,$p)))
$(LINKS:%=$B/%): $B/bin/mosaik-map
	$Qln -f $< $@
# Only this program links libtasn1, and it always needs GnuTLS.
$B/bin/mosaik-tdx: PROGRAM_LDLIBS := $(filter-out -llmdb,$(LDLIBS))
# These open no store. The linker would keep the library, because it discards the unused code later.
$B/bin/mosaik $B/bin/mosaik-key: PROGRAM_LDLIBS := $(filter-out -llmdb,$(PROGRAM_LDLIBS))

$(BINARIES) $(UNIT) $(TOOLS): $(if $(SANLIBS),$(if $(findstring address,$(SAN)),$B/tests/asan_fork.o))
$(UNIT) $(FUZZ): LDFLAGS += $(if $(SAN),,$(GOLD))
$(UNIT): %: %.o $B/libsim.a $B/libapi.a $(COMMON) $(LIB)
	$(LINK) $(TEST_LDLIBS) $(LDLIBS)
$(SIM): %: %.o $B/libsim.a $(LIB)
	$(LINK) $(LDLIBS)
$(FUZZ): %: %.o $B/tests/fuzz/replay.o $B/tests/sim/sim_files.o $B/libapi.a $(COMMON) $(LIB)
	$(LINK) $(LDLIBS)
$B/tests/sim/linearizable: $B/tests/sim/work/linear.o $B/tests/sim/work/linear_history.o
$(TOOLS): %: %.o $(SHARED)
	$Q$(CC) $(ALL_LDFLAGS) -o $@ $(filter %.o,$^) $(filter %.a,$^) $(LDLIBS)
$B/tests/fuzz/explore_%: $B/tests/fuzz/fuzz_%.o $B/tests/sim/sim_files.o $B/libapi.a $(COMMON) $(LIB)
	$(LINK) -fsanitize=fuzzer $(LDLIBS)

run-tests: all tests
	@CC='$(CC)' SAN='$(SAN)' tests/run $B $(T)
run-check: all tools
	@CC='$(CC)' SAN= tests/run --sanitized $(CHECK_B) --build $B $(T)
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
	$Q$(foreach f,$(INSTALLED),install -D -m $(if $(filter $B/bin/%,$f),755 -s --strip-program=$(STRIP),644) \
		$(firstword $(subst =, ,$f)) $(call target,$f) &&) :
	$Q$(foreach f,$(LINKS),ln -f $(call target,bin/mosaik-map) $(call target,$f) &&) :

-include $(shell find $B -name '*.d' 2>/dev/null)
endif
