/* settings.c - see settings.h. */
#include "cmd/mosaik-stream/settings.h"

#include "cmd/mosaik-stream/replicas.h"
#include "cmd/mosaik-stream/verbs.h"
#include "streams/replica/stream_state.h"

#define TIMEOUT_DEFAULT 10000 /* msec; `serve` and --follow have none */
#define FIELD(member, type) OPTION_FIELD(struct stream_settings, member, type)

const struct stream_settings settings_defaults = {.common = COMMON_DEFAULTS(TIMEOUT_DEFAULT)};

static const struct option_row rows[] = {
	{0, "data", OPTION_TEXT, FIELD(data, const char *), "DIR", NULL, "use DIR as the data directory"},
	{.name = "keep"},
	{0, "expect", OPTION_POSITIVE, FIELD(expect, uint64_t), "N", NULL, "bootstrap a new stream with N replicas"},
	{.name = "replicas"},
	{.name = "on"},
	{0, "force", OPTION_FLAG, FIELD(force, bool), NULL, NULL, "also delete its data"},
	{0, "retry", OPTION_TEXTS, FIELD(common.store.texts[SETTING_ATTEMPTS], struct texts), "N", NULL, "same as --attempts"},
	{0, "memory-limit", OPTION_LIMIT, FIELD(common.memory_limit, uint64_t), "SIZE", NULL,
		"assume this memory limit, or none"},
	{0, "keep-vote", OPTION_FLAG, FIELD(vote.is_kept, bool), NULL, NULL, "remain a voter after a stop (the default)"},
	{0, "leave", OPTION_FLAG, FIELD(vote.leaves, bool), NULL, NULL, "give up the vote at a clean stop"},
	{0, "reader", OPTION_FLAG, FIELD(vote.never, bool), NULL, NULL, "run a replica that never votes"},
	{.name = "lan"},
	{.name = "wan"},
	{0, "id", OPTION_TEXT, FIELD(id, const char *), "ID", NULL, "use the stream whose group id starts with ID"},
	{0, "new-key", OPTION_TEXT, FIELD(new_key, const char *), "FILE", NULL,
		"replace the lost node key with the one in FILE"},
	{0, "from-survivors", OPTION_FLAG, FIELD(from_survivors, bool), NULL, NULL,
		"confirm that the other voters are lost for good"},
	{0, "discard", OPTION_TEXT, FIELD(discard, const char *), "HISTORY", NULL, "discard the history with this id"},
	{0, "history", OPTION_TEXT, FIELD(history, const char *), "HISTORY", NULL, "read this history during a split brain"},
	{0, "archive", OPTION_TEXT, FIELD(archive, const char *), "DIR", NULL, "read the archive DIR"},
	{0, "from", OPTION_TEXT, FIELD(from, const char *), "WHERE", NULL, "start at this position; dump takes only an offset"},
	{0, "prefix", OPTION_TEXT, FIELD(prefix, const char *), "TEXT", NULL, "select records that start with TEXT"},
	{0, "where", OPTION_TEXTS, FIELD(where, struct texts), "FIELD=VALUE", NULL,
		"select JSON records, as mosaik consume does"},
	{0, "order-by", OPTION_TEXT, FIELD(order_by, const char *), "FIELD", NULL, "keep order by FIELD"},
	{0, "ordered", OPTION_FLAG, FIELD(ordered, bool), NULL, NULL, "run all records in order"},
	{0, "into", OPTION_TEXT, FIELD(into, const char *), "TARGET", NULL, "the target of the group's stage"},
	{'L', "local", OPTION_FLAG, FIELD(local, bool), NULL, NULL, "read without a quorum; the result may be stale"},
	{'f', "follow", OPTION_FLAG, FIELD(follow, bool), NULL, NULL, "keep printing changes"},
	{0, "if-absent", OPTION_FLAG, FIELD(if_absent, bool), NULL, NULL, "accept an existing one with other limits"},
	{0, "as", OPTION_TEXT, FIELD(group, const char *), "GROUP", NULL, "change this consumer group, not the stream"},
	{0, "now", OPTION_FLAG, FIELD(records.now, bool), NULL, NULL, "end the wait of delayed records instead"},
	{0, "all", OPTION_FLAG, FIELD(records.all, bool), NULL, NULL, "select all records, and succeed if there is none"},
	{0, "delayed", OPTION_FLAG, FIELD(records.delayed, bool), NULL, NULL, "list records that wait for a retry instead"},
	{0, "content", OPTION_FLAG, FIELD(records.content, bool), NULL, NULL, "also print each record, as the column data"},
	{0, "assume-dead", OPTION_FLAG, FIELD(assume_dead, bool), NULL, NULL, "confirm that lost workers have ended"},
	{.name = NULL},
};

static const struct stream_row subcommands[] = {
	{{"create", "STREAM", "create a stream in the pool", .options = "@create retry if-absent"}, replicas_create, 1, 1},
	{{"edit", "STREAM", "change settings while the stream runs", .options = "@edit retry force as into id",
		 .page = "Change the settings that the options name. 'none' removes a limit or a tag.\n"
			 "Records beyond a new retention are deleted, even if they are unread."},
		verbs_edit, 1, 1},
	{{"destroy", "STREAM", "delete a placed stream on all hosts", .options = "force id"}, replicas_destroy, 1, 1},
	{{"scale", "STREAM --replicas N", "change the number of replicas", .options = "replicas id"}, replicas_scale, 1, 1},
	{{"adopt", "STREAM", "hand a served stream over to the pool", .options = ""}, replicas_adopt, 1, 1},
	{{"serve", "STREAM", "run a replica", .options = "@serve data expect retry keep-vote leave reader memory-limit"},
		replicas_serve, 1, 1},
	{{"info", "STREAM", "print the offsets, size and settings", .options = "local columns id"}, verbs_info, 1, 1},
	{{"groups", "STREAM [GROUP]", "list the consumer groups", .options = "local columns id"}, verbs_groups, 1, 2},
	{{"failed", "STREAM [GROUP]", "list the records that have failed", .options = "delayed content local columns id"},
		verbs_failed, 1, 2},
	{{"retry", "STREAM GROUP [N|-]", "redeliver all failed records, or offset N", .options = "now assume-dead all id"},
		verbs_retry, 2, 3},
	{{"dismiss", "STREAM GROUP [N|-]", "clear the lost count; discard N or --all", .options = "all id"}, verbs_dismiss, 2,
		3},
	{{"pause", "STREAM GROUP", "stop delivering to a consumer group", .options = "assume-dead id",
		 .page = "Deliver no record to GROUP until 'resume'. Its members stay connected.\n"
			 "With -w, wait until no command of GROUP runs."},
		verbs_pause, 2, 2},
	{{"resume", "STREAM GROUP", "continue after 'pause'", .options = "id"}, verbs_resume, 2, 2},
	{{"rewind", "STREAM GROUP WHERE", "move a consumer group", .options = "id",
		 .page = "Move GROUP to WHERE, which is begin, end, end-N, an offset, an age (-- -2h)\n"
			 "or a time (2026-01-31T12:00:00+01:00, @SECONDS)."},
		verbs_rewind, 3, 3},
	{{"create-group", "STREAM GROUP", "create a consumer group",
		 .options = "from prefix where order-by ordered into attempts backoff if-absent id",
		 .page = "Create GROUP at the oldest record, or at --from: begin, end, end-N, an offset,\n"
			 "an age (-2h) or a time. An existing group keeps its offset."},
		verbs_create_group, 2, 2},
	{{"delete-group", "STREAM GROUP", "delete a consumer group", .options = "id"}, verbs_delete_group, 2, 2},
	{{"mark", "STREAM NAME", "print the highest number of a publisher", .options = "id",
		 .page = "Print the highest number of the publisher NAME. -j prints it as mark, and\n"
			 "as the string mark_str, for parsers that round numbers above 2^53."},
		verbs_mark, 2, 2},
	{{"marks", "STREAM", "list the named publishers and stages", .options = "local columns id"}, verbs_marks, 1, 1},
	{{"reset-mark", "STREAM NAME [N]", "delete a mark, or set it to N", .options = "id"}, verbs_reset_mark, 2, 3},
	{{"keep", "STREAM LIMIT...", "replace the retention", .options = "force id",
		 .page = "Replace the retention with all, or with any of a size (100G), an age (7d) and\n"
			 "unfinished. Records beyond a size or an age are deleted, even if unread."},
		verbs_keep, 2, 4},
	{{"trim", "STREAM WHERE", "delete the records before WHERE", .options = "id",
		 .page = "Delete the records before WHERE, which is an offset, an age (-- -7d) or a\n"
			 "time (2026-01-31T12:00:00+01:00, @SECONDS). end-N keeps the last N records."},
		verbs_trim, 2, 2},
	{{"release", "STREAM", "let publishers send to a replaced stream", .options = "id"}, verbs_release, 1, 1},
	{{"status", "STREAM", "print the leader, the voters and the health", .options = "follow history local columns id"},
		replicas_status, 1, 1},
	{{"members", "STREAM", "list the replicas", .options = "follow history local columns id"}, replicas_members, 1, 1},
	{{"declare-dead", "STREAM PEER", "remove a dead voter", .options = "id"}, replicas_declare_dead, 2, 2},
	{{"resolve", "STREAM --discard HISTORY", "end a split brain", .options = "discard id"}, replicas_resolve, 1, 1},
	{{"recover", "STREAM", "continue from one replica after quorum loss", .options = "data lan from-survivors new-key"},
		replicas_recover, 1, 1},
	{{"drop", "STREAM", "delete this host's copy", .options = "data lan id"}, replicas_drop, 1, 1},
	{{"dump", "--archive DIR", "print the records of a discarded history", .options = "archive from framing"},
		replicas_dump, 0, 0},
	{.row.name = NULL},
};

static const struct option_modes modes[] = {
	{"order-by", .not_with = "ordered", .advice = "it runs one record at a time"},
	{"into", .not_with = "order-by", .advice = "a stage keeps the order of all records"},
	{"into", .only_with = "as", .subcommands = "edit"},
	{"assume-dead", .not_with = "now"},
	{.options = NULL},
};

static const char *const examples[] = {
	"mosaik stream create orders",
	"echo hello | mosaik produce --replicated orders",
	"mosaik consume --last 10 orders",
	"mosaik stream edit orders --keep 7d",
	NULL,
};

const struct command command = {.name = "mosaik-stream",
	.usage = "[options] SUBCOMMAND STREAM",
	.examples = examples,
	.everyday = "create info edit groups failed retry dismiss pause resume rewind trim destroy",
	.options = rows,
	.modes = modes,
	.subcommands = &subcommands[0].row,
	.subcommand_size = sizeof subcommands[0],
	.kinds = STREAM_KIND,
	.framings = "lines null u32 cbor raw",
	.common = "network network-file peer tag name identity ticket raw-ticket require-ticket bind no-local discover "
		  "timeout wait framing json columns quiet verbose ready-fd stats"};
