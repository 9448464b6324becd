/*
 * settings.c - the options of mosaik-node.
 */
#include "cmd/mosaik-node/settings.h"

#include "cmd/mosaik-node/drain.h"
#include "cmd/mosaik-node/end_upgrade.h"
#include "cmd/mosaik-node/recover.h"
#include "cmd/mosaik-node/rekey.h"
#include "program/client/dismiss.h"
#include "program/client/placement.h"
#include "program/client/remove.h"

#define TIMEOUT_DEFAULT 60000 /* msec */
#define FIELD(member, type) OPTION_FIELD(struct node_settings, member, type)

const struct node_settings settings_defaults = {.common = COMMON_DEFAULTS(TIMEOUT_DEFAULT)};

static const struct option_row rows[] = {
	{0, "data", OPTION_TEXT, FIELD(data, const char *), "DIR", NULL, "address the daemon that uses DIR"},
	{0, "force", OPTION_FLAG, FIELD(force, bool), NULL, NULL, "drain down to one voter; rekey over new writes"},
	{0, "from-survivors", OPTION_FLAG, FIELD(from_survivors, bool), NULL, NULL, "recover, although writes may be lost"},
	{0, "all", OPTION_FLAG, FIELD(all, bool), NULL, NULL, "also discard the failed records"},
	{'k', "key", OPTION_TEXTS, FIELD(keys, struct texts), "FILE", "MOSAIK_GROUP_KEY",
		"try the store key in FILE; repeatable"},
	{.name = NULL},
};

static int remove_run(const struct node_settings *settings)
{
	options_require_network(&settings->common);
	return remove_everywhere(&settings->common, &settings->keys, settings->operand);
}

static int rebalance_run(const struct node_settings *settings)
{
	options_require_network(&settings->common);
	return placement_rebalance(&settings->common);
}

static int dismiss_run(const struct node_settings *settings)
{
	options_require_network(&settings->common);
	return dismiss_everywhere(&settings->common,
		(struct dismissal_request){settings->operand, settings->group, .discards = settings->all});
}

static int retry_run(const struct node_settings *settings)
{
	options_require_network(&settings->common);
	return dismiss_everywhere(&settings->common,
		(struct dismissal_request){settings->operand, settings->group, .retries = true});
}

static const struct node_row subcommands[] = {
	{{"drain", "[--force]", "make this host's daemon leave every store", .options = "data force"}, drain_run, NODE_IS_LOCAL,
		NULL},
	{{"resume", "", "undo a drain", .options = "data"}, resume_run, NODE_IS_LOCAL, NULL},
	{{"remove", "PEER", "remove a dead host from every store", .options = "key ticket raw-ticket require-ticket"},
		remove_run, NODE_HAS_OPERAND, "a host name or an id prefix"},
	{{"dismiss", "NAME [GROUP]", "clear a loss or an absence that status reports", .options = "all"}, dismiss_run,
		NODE_HAS_OPERANDS, "the name of a stream, store or host"},
	{{"retry", "STREAM [GROUP]", "redeliver the failed records of a consumer group", .options = ""}, retry_run,
		NODE_HAS_OPERANDS, "the name of a stream"},
	{{"recover", "", "make this host the only voter, after quorum loss", .options = "data from-survivors json columns"},
		recover_run, NODE_IS_LOCAL, NULL},
	{{"rekey", "OLD-FILE", "move stopped data from the old network secret", .options = "data json columns force"},
		rekey_run, NODE_HAS_OPERAND, "the file with the old network secret"},
	{{"end-upgrade", "", "allow new features, and give up the downgrade",
		 .options = "json columns key ticket raw-ticket require-ticket"},
		end_upgrade_run, NODE_IS_NETWORK_WIDE, NULL},
	{{"rebalance", "", "spread the placed stores evenly over the pool", .options = ""}, rebalance_run, NODE_IS_NETWORK_WIDE,
		NULL},
	{.row.name = NULL},
};

static const char *const examples[] = {
	"mosaik node rebalance",
	"mosaik node resume",
	NULL,
};

const struct command command = {.name = "mosaik-node",
	.usage = "[options] SUBCOMMAND [PEER]",
	.examples = examples,
	.options = rows,
	.subcommands = &subcommands[0].row,
	.subcommand_size = sizeof subcommands[0],
	.common = "network network-file peer identity ticket raw-ticket require-ticket bind no-local discover timeout wait "
		  "json columns quiet verbose",
	.network_optional = true};
