/*
 * settings.c - the options of mosaik-catalog.
 */
#include "cmd/mosaik-catalog/settings.h"

#include "cmd/mosaik-catalog/subcommands.h"
#include "program/lease/hook.h"

#define FIELD(member, type) OPTION_FIELD(struct catalog_settings, member, type)

static const struct option_row rows[] = {
	{'t', "tag", OPTION_TEXTS, FIELD(tags, struct texts), "TAG", NULL, "list only the nodes with TAG; repeatable"},
	{0, "tag-file", OPTION_TEXT, FIELD(tag_file, const char *), "FILE", NULL,
		"advertise each line of FILE, and follow changes"},
	{0, "stream", OPTION_TEXT, FIELD(stream, const char *), "STREAM", NULL, "list only the producers of STREAM"},
	{0, "group", OPTION_TEXT, FIELD(group, const char *), "GROUP", NULL, "list only the members of GROUP"},
	{0, "consumers", OPTION_TEXT, FIELD(consumers, const char *), "STREAM", NULL,
		"wait for consumers of STREAM; STREAM=N for N"},
	{0, "peers", OPTION_POSITIVE, FIELD(peers, uint64_t), "N", NULL, "wait for N nodes"},
	{0, "absent", OPTION_FLAG, FIELD(absent, bool), NULL, NULL, "wait until there are none, or fewer than N"},
	{'c', "count", OPTION_POSITIVE, FIELD(count, uint64_t), "N", NULL, "exit after N changes"},
	{0, "initial", OPTION_FLAG, FIELD(initial, bool), NULL, NULL, "first report the nodes that are present"},
	{0, "retry", OPTION_NUMBER, FIELD(retries, uint64_t), "N", NULL, "retry a failed CMD up to N times"},
	{0, "settle", OPTION_DURATION, FIELD(settle, msec), "DUR", NULL, "run CMD once, after DUR without changes"},
	{0, "dot", OPTION_FLAG, FIELD(dot, bool), NULL, NULL, "print in Graphviz format"},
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

static const struct catalog_row subcommands[] = {
	{{"peers", "[PEER]", "list all nodes, or those of a host or id prefix",
		.options = "tag stream group columns",
		.page = "List all nodes, or those whose host name is PEER or whose id starts with it."},
		list_run, 2, CATALOG_BRIEF},
	{{"tags", "", "list the tags",
		.options = "columns",
		.page = "List the tags, each with its number of nodes."},
		list_run, 1, CATALOG_BRIEF},
	{{"streams", "", "list the streams",
		.options = "columns",
		.page = "List the streams, each with its number of producers."},
		list_run, 1, CATALOG_BRIEF},
	{{"stores", "", "list the stores and their hosts",
		.options = "columns",
		.page = "List the placed and the served stores, with their hosts and sizes."},
		stores_run, 1, CATALOG_BRIEF},
	{{"groups", "", "list the groups and stores",
		.options = "columns",
		.page = "List the groups and stores, with their health."},
		groups_run, 1, CATALOG_BRIEF},
	{{"consumers", "[STREAM]", "list the consumers",
		.options = "columns",
		.page = "List the consumers of all streams, or of STREAM."},
		consumers_run, 2, CATALOG_BRIEF},
	{{"clients", "", "list gateways, workers, group members and watchers",
		.options = "columns",
		.page = "List gateways, queue workers, members of consumer groups, and watchers."},
		clients_run, 1, CATALOG_BRIEF},
	{{"backlog", "[STREAM]", "list each consumer group's backlog",
		.options = "columns",
		.page = "List the records that each consumer group has not acknowledged."},
		backlog_run, 2, CATALOG_BRIEF},
	{{"metrics", "[PEER]", "print Prometheus metrics",
		.options = "",
		.page = "Print a node's metrics for Prometheus."},
		metrics_run, 2, CATALOG_BRIEF},
	{{"top", "", "show a live overview",
		.options = "count",
		.page = "Show a live overview of the network; with -j, one JSON object per second."},
		top_run, 1, CATALOG_ENDLESS},
	{{"me", "", "print this host's addresses",
		.options = "columns",
		.page = "Print this host's addresses."},
		self_run, 1, CATALOG_BRIEF},
	{{"id", "KIND NAME", "print the id of a name",
		.options = "",
		.page = "Print the id of a network, tag, stream, group or store."},
		self_id, ANY_NUMBER, CATALOG_OFFLINE},
	{{"watch", "[-- CMD...]", "print nodes that join, change or leave, or run CMD",
		.options = "tag stream group count initial retry settle columns",
		.page = "Print nodes that join, change or leave, or run CMD for each change.\n"
			"CMD gets MOSAIK_EVENT, MOSAIK_PEER, MOSAIK_ADDR, MOSAIK_PEER_TAGS,\n"
			"MOSAIK_PEER_STREAMS, MOSAIK_PEER_GROUPS and MOSAIK_PEER_HOST."},
		watch_run, ANY_NUMBER, CATALOG_ENDLESS},
	{{"wait", "", "wait for nodes, tags, streams or groups",
		.options = "tag stream group peers consumers absent",
		.page = "Wait until the network has the nodes that the options describe.\n"
			"A tag such as port=8080 looks like a count, so write -t port=8080=1."},
		wait_run, 1, CATALOG_BRIEF},
	{{"ping", "PEER", "measure round trips to a peer or HOST:PORT",
		.options = "count columns",
		.page = "Measure the round-trip time to a host name, an id prefix or HOST:PORT."},
		ping_run, 2, CATALOG_BRIEF},
	{{"explain", "KIND NAME", "check why a stream, tag or store is not found",
		.options = "columns",
		.page = "Check why a stream, tag, group or store is not found."},
		explain_run, 3, CATALOG_BRIEF},
	{{"graph", "", "list the connections between nodes",
		.options = "dot columns",
		.page = "List the connections between nodes."},
		graph_run, 1, CATALOG_BRIEF},
	{{"doctor", "", "check why nodes do not connect",
		.options = "columns",
		.page = "Check why nodes do not connect."},
		doctor_run, 1, CATALOG_BRIEF},
	{{"announce", "-t TAG -- CMD...", "advertise TAG while CMD runs",
		.options = "tag tag-file",
		.page = "Advertise the tags of -t and --tag-file while CMD runs."},
		announce_run, ANY_NUMBER, CATALOG_ENDLESS},
	{.row.name = NULL},
};

static const struct help_note notes[] = {
	{NULL, "wait", "--tag", "wait for a node with TAG; TAG=N for N"},
	{NULL, "wait", "--stream", "wait for a producer of STREAM; STREAM=N for N"},
	{NULL, "wait", "--group", "wait for a member of GROUP; GROUP=N for N"},
	{NULL, "watch", "--tag", "watch only the nodes with TAG; repeatable"},
	{NULL, "watch", "--stream", "watch only the producers of STREAM"},
	{NULL, "watch", "--group", "watch only the members of GROUP"},
	{NULL, "announce", "--tag", "advertise TAG; repeatable"},
	{NULL, "ping", "--count", "exit after N round trips"},
	{NULL, "top", "--count", "exit after N screens"},
	{.subcommands = NULL},
};

static const struct option_modes modes[] = {
	{"retry settle", .only_with = "CMD"},
	{.options = NULL}
};

static const char *const examples[] = {
	"mosaik catalog peers",
	"mosaik catalog stores -j | jq -r .name",
	"mosaik catalog doctor",
	NULL,
};

const struct command command = {
	.name = "mosaik-catalog",
	.usage = "[options] SUBCOMMAND [OPERAND...]",
	.examples = examples,
	.options = rows,
	.modes = modes,
	.subcommands = &subcommands[0].row,
	.subcommand_size = sizeof subcommands[0],
	.notes = notes,
	.common = "network network-file peer ticket raw-ticket identity bind no-local discover no-names name timeout wait json columns ready-fd quiet verbose stats",
	.network_optional = true,   /* `id` needs none */
	.check = check,
};
