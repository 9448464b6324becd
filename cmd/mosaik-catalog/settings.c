/*
 * settings.c - the options of mosaik-catalog.
 */
#include "cmd/mosaik-catalog/settings.h"

#include "cmd/io/hook.h"

#define FIELD(member, type) OPTION_FIELD(struct catalog_settings, member, type)

/* Rows without a help text are shown with the subcommand that they belong to. */
static const struct option_row rows[] = {
	{'t', "tag", OPTION_TEXTS, FIELD(tags, struct texts), "TAG", NULL, "peers: filter by TAG; announce: advertise TAG"},
	{0, "stream", OPTION_TEXT, FIELD(stream, const char *), "STREAM", NULL, "peers: list only the producers of STREAM"},
	{0, "group", OPTION_TEXT, FIELD(group, const char *), "GROUP", NULL, "peers: list only the members of GROUP"},
	{0, "consumers", OPTION_TEXT, FIELD(consumers, const char *), "STREAM", NULL, NULL},
	{0, "peers", OPTION_POSITIVE, FIELD(peers, uint64_t), "N", NULL, NULL},
	{'c', "count", OPTION_POSITIVE, FIELD(count, uint64_t), "N", NULL, NULL},
	{0, "initial", OPTION_FLAG, FIELD(initial, bool), NULL, NULL, NULL},
	{0, "retry", OPTION_NUMBER, FIELD(retries, uint64_t), "N", NULL, NULL},
	{0, "settle", OPTION_DURATION, FIELD(settle, msec), "DUR", NULL, NULL},
	{0, "dot", OPTION_FLAG, FIELD(dot, bool), NULL, NULL, NULL},
	{.name = NULL}
};

static void check(const void *of)
{
	const struct catalog_settings *settings = of;

	options_check_tags(&settings->tags);
	if (settings->stream)
		(void)options_id("stream", settings->stream);
	if (settings->group)
		(void)options_id("group", settings->group);
}

const struct catalog_settings settings_defaults = {.common = COMMON_DEFAULTS(TIMEOUT_DEFAULT), .retries = HOOK_RETRY_NEVER};

static const struct subcommand subcommands[] = {
	{"peers", "[PEER]", "list all nodes, or those with the id prefix PEER"},
	{"tags", "", NULL},
	{"streams", "", NULL},
	{"groups", "", "list each name with its number of nodes"},
	{"consumers", "[STREAM]", NULL},
	{"backlog", "[STREAM]", "list consumers; list each consumer group's backlog"},
	{"metrics", "[PEER]", NULL},
	{"top", "", "print Prometheus metrics; show a live overview"},
	{"me", "", NULL},
	{"id", "KIND NAME", "show this host's addresses; print a name's id"},
	{"watch", "[--initial] [-- CMD]", "print nodes that join, change or leave, or run CMD"},
	{"wait", "[--peers N] [-t T=N]", "wait for nodes; also --stream S=N, --group G=N"},
	{"ping", "PEER [-c N]", "measure round trips to a peer id or HOST:PORT"},
	{"explain", "KIND NAME", "check why a stream, tag or store is not found"},
	{"graph", "[--dot]", "list the connections between nodes"},
	{"doctor", "", "check why nodes do not connect"},
	{"announce", "-t TAG -- CMD", "advertise TAG while CMD runs"},
	{.name = NULL}
};

static const struct scope scopes[] = {
	{"tag", "peers wait announce"},
	{"stream group", "peers wait"},
	{"peers consumers", "wait"},
	{"count", "ping watch top"},
	{"initial retry settle", "watch"},
	{"dot", "graph"},
	{"columns", "peers tags streams groups consumers backlog me watch ping explain graph doctor"},
	{.options = NULL}
};

static const char *const examples[] = {
	"mosaik-catalog -n demo peers --stream logs   list the producers of a stream",
	"mosaik-catalog -n demo -j peers | jq -r .id",
	"mosaik-catalog -n demo wait --peers 3 -W 1m",
	NULL
};

const struct command command = {
	.name = "mosaik-catalog",
	.usage = "-n NETWORK [options] SUBCOMMAND [OPERAND...]",
	.examples = examples,
	.options = rows,
	.subcommands = subcommands,
	.scopes = scopes,
	.common = "network network-file peer ticket identity bind no-local discover no-names name timeout wait json columns ready-fd quiet verbose stats",
	.network_optional = true,   /* `id` needs none */
	.check = check,
};
