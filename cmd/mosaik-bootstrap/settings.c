/*
 * settings.c - the options of mosaik-bootstrap.
 *
 * A seed on the command line is visible to everybody on the host (ps). It is accepted only for compatibility with
 * older deployments, and the program warns about it. -i does not have this problem.
 */
#include "cmd/mosaik-bootstrap/settings.h"

#include <string.h>

#include "core/wire/limits.h"
#include "mesh/discovery/card.h"

#define RELAY_DEFAULT (8 << 20)
#define RELAY_MIN (64 << 10)     /* a few packets in each slot of its time: quic/relay.c */
#define EXPECT_MAX 9
#define REPAIR_AFTER_DEFAULT (10 * 60 * 1000)
#define REPAIR_AFTER_MIN 5000
#define PURGE_AFTER_MAX (24 * 3600 * 1000)

#define FIELD(member, type) OPTION_FIELD(struct bootstrap_settings, member, type)

static const struct option_row rows[] = {
	{0, "detach", OPTION_FLAG, FIELD(detach, bool), NULL, NULL, "run in the background, and return when ready"},
	{'s', "seed", OPTION_TEXT, FIELD(seed, const char *), "SEED", "MOSAIK_BOOTSTRAP_SECRET",
		"derive the key from hex digits or text; prefer -i"},
	{0, "advertise", OPTION_TEXT, FIELD(advertise, const char *), "ADDR", "MOSAIK_ADVERTISE",
		"advertise ADDR as this node's public address"},
	{0, "write-addr", OPTION_TEXT, FIELD(write_addr, const char *), "FILE", "MOSAIK_WRITE_ADDR",
		"also write this node's address to FILE"},
	{0, "purge-after", OPTION_DURATION, FIELD(purge_after, msec), "DUR", "MOSAIK_PURGE_AFTER",
		"remove nodes that are silent for DUR (default 5m)"},
	{0, "relay", OPTION_SIZE, FIELD(relay, uint64_t), "RATE", "MOSAIK_RELAY", "relay up to RATE bytes per second (default 8M)"},
	{0, "no-relay", OPTION_FLAG, FIELD(no_relay, bool), NULL, "MOSAIK_NO_RELAY", "do not relay traffic between other nodes"},
	{0, "pool", OPTION_FLAG, FIELD(has_pool, bool), NULL, NULL, "hold the stores that 'create' makes"},
	{0, "repair-after", OPTION_TEXT, FIELD(repair_after, const char *), "DUR", NULL,
		"replace a host that is down for DUR, or never"},
	{0, "zone", OPTION_TEXT, FIELD(zone, const char *), "NAME", NULL, "name this host's failure domain, for --pool"},
	{0, "learned-peers", OPTION_TEXT, FIELD(learned_peers, const char *), "FILE", NULL,
		"keep the addresses of the pool's daemons in FILE"},
	{0, "serve", OPTION_TEXTS, FIELD(serve, struct texts), "WORDS", NULL, "run store replicas, such as 'map conf --expect 3'"},
	{0, "expect", OPTION_POSITIVE, FIELD(expect, uint64_t), "N", NULL, "bootstrap locks and stores with N members"},
	{0, "require-expect", OPTION_FLAG, FIELD(requires_expect, bool), NULL, NULL, "bootstrap nothing without --expect"},
	{0, "data", OPTION_TEXT, FIELD(data, const char *), "DIR", "MOSAIK_DATA", "store the key and the replicas in DIR"},
	{0, "memory-limit", OPTION_LIMIT, FIELD(common.memory_limit, uint64_t), "SIZE", NULL,
		"assume this memory limit, or none"},
	{0, "host-file", OPTION_TEXT, FIELD(common.host_file, const char *), "FILE", "MOSAIK_HOST_FILE",
		"read this host's certificate from FILE"},
	{0, "users-host-file", OPTION_TEXT, FIELD(users_host_file, const char *), "FILE", NULL,
		"publish FILE as the host file of local users"},
	{0, "stdio", OPTION_FLAG, FIELD(stdio, bool), NULL, NULL, "run as the remote end of -p 'exec:ssh HOST ...'"},
	{0, "config", OPTION_TEXT, FIELD(config, const char *), "FILE", "MOSAIK_CONFIG", "read options from FILE, and reload it on SIGHUP"},
	{0, "check", OPTION_FLAG, FIELD(only_check, bool), NULL, NULL, "check the configuration, and exit with 0 or 78"},
	{0, "metrics", OPTION_TEXT, FIELD(metrics, const char *), "[HOST:]PORT", "MOSAIK_METRICS", "serve Prometheus metrics (default HOST 127.0.0.1)"},
	{.name = NULL}
};

static const struct option_modes modes[] = {
	{"seed", .not_with = "identity"},
	{"serve config pool users-host-file detach", .not_with = "stdio", .advice = "that node exits when its connection closes"},
	{"learned-peers", .only_with = "pool"},
	{"no-names", .not_with = "pool", .advice = "the registry lists the names of stores and hosts"},
	{.options = NULL}
};

static void check(const void *of)
{
	const struct bootstrap_settings *settings = of;

	(void)settings_repair_after(settings);
	if (settings->zone && (strlen(settings->zone) > ENTRY_HOST_MAX || !card_is_name(bytes_of_text(settings->zone))))
		usage_error("--zone needs a name of 1 to %d bytes, without control characters", ENTRY_HOST_MAX);
	if (settings->expect > EXPECT_MAX)
		usage_error("--expect: a group can start with at most %d members", EXPECT_MAX);
	if (settings->relay < RELAY_MIN)
		usage_error("--relay must be at least 64K; use --no-relay to disable relaying");
	if (settings->purge_after < 1000 || settings->purge_after > PURGE_AFTER_MAX)
		usage_error("--purge-after must be between 1s and 24h");
}

const struct bootstrap_settings settings_defaults = {.common = COMMON_DEFAULTS(MSEC_NEVER), .purge_after = 300000, .relay = RELAY_DEFAULT};

static const char *const examples[] = {
	"mosaik bootstrap --detach",
	"# Add the host b. Three hosts survive the loss of any one:",
	"mosaik key code | ssh b mosaik access join",
	"ssh b mosaik bootstrap --detach",
	NULL,
};

const struct command command = {
	.name = "mosaik-bootstrap",
	.usage = "[--detach] [options]",
	.examples = examples,
	.frequent = "detach pool data expect advertise config metrics network-file peer bind",
	.options = rows,
	.modes = modes,
	.common = "network network-file peer tag ticket raw-ticket identity bind no-local discover no-names name timeout quiet verbose ready-fd stats",
	.environment_prefix = "MOSAIK_BOOTSTRAP_",
	.check = check,
};

msec settings_repair_after(const struct bootstrap_settings *settings)
{
	msec span = REPAIR_AFTER_DEFAULT;

	if (settings->repair_after && strcmp(settings->repair_after, "never") == 0)
		return MSEC_NEVER;
	if (settings->repair_after && (options_duration(settings->repair_after, &span) != OK || span < REPAIR_AFTER_MIN))
		usage_error("--repair-after needs a duration of at least 5s, or never");
	return span;
}
