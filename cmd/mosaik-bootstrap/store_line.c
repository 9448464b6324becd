/*
 * store_line.c - see store_line.h.
 */
#include "cmd/mosaik-bootstrap/store_line.h"

#include <string.h>

#include "core/base/memory.h"
#include "cmd/shared/values/values.h"
#include "cmd/shared/verbs/shape_text.h"
#include "cmd/shared/host/applier.h"
#include "cmd/shared/host/participant_data.h"
#include "cmd/shared/options/words.h"
#include "cmd/shared/options/group_name.h"
#include "cmd/shared/options/rule_part.h"
#include "cmd/shared/options/rules.h"
#include "cmd/shared/options/timing.h"
#include "cmd/shared/host/retention_text.h"
#include "consensus/state/log_state.h"
#include "io/keys/key.h"

#define EXPECT_MAX 9

struct store_words {
	struct common common;
	const char *types;
	const char *key_path;
	struct texts keep;
	uint64_t retry;
	uint64_t expect;
	uint64_t capacity;
	const char *reluctant;
	const char *machine;
	uint64_t snapshot_every;
	char **argv;   /* CMD; NULL: none */
	bool reader, lan, wan, observer, join_only;
};

#define FIELD(member, type) OPTION_FIELD(struct store_words, member, type)

static const struct option_row rows[] = {
	{'T', "types", OPTION_TEXT, FIELD(types, const char *), "TYPES", "MOSAIK_TYPES", "set the key and value types"},
	{'k', "key", OPTION_TEXT, FIELD(key_path, const char *), "FILE", "MOSAIK_GROUP_KEY", "read the store key from FILE"},
	{0, "expect", OPTION_POSITIVE, FIELD(expect, uint64_t), "N", NULL, "bootstrap with N members (default 1)"},
	{0, "capacity", OPTION_POSITIVE, FIELD(capacity, uint64_t), "N", NULL, "pqueue: limit the queue to N entries"},
	{0, "reader", OPTION_FLAG, FIELD(reader, bool), NULL, NULL, "collections: replicate, but never vote"},
	{0, "keep", OPTION_TEXTS, FIELD(keep, struct texts), "LIMIT", NULL, "group, stream: set the retention"},
	{0, "retry", OPTION_POSITIVE, FIELD(retry, uint64_t), "N", NULL, "stream: fail a record after N attempts"},
	{0, "lan", OPTION_FLAG, FIELD(lan, bool), NULL, NULL, "use short Raft timeouts"},
	{0, "wan", OPTION_FLAG, FIELD(wan, bool), NULL, NULL, "use long Raft timeouts, for slow links"},
	{0, "sm-id", OPTION_TEXT, FIELD(machine, const char *), "NAME", NULL, "group: name the state machine"},
	{0, "snapshot-every", OPTION_NUMBER, FIELD(snapshot_every, uint64_t), "N", NULL,
		"group: take a snapshot every N commands"},
	{0, "observer", OPTION_FLAG, FIELD(observer, bool), NULL, NULL, "group: replicate, but never vote"},
	{0, "reluctant", OPTION_TEXT, FIELD(reluctant, const char *), "[=N]", NULL, "group: lead only if no other member can"},
	{0, "join-only", OPTION_FLAG, FIELD(join_only, bool), NULL, NULL, "group: never bootstrap the group"}, {.name = NULL}};

static const struct subcommand kinds[] = {{"map", "STORE...", NULL}, {"vec", "STORE...", NULL}, {"set", "STORE...", NULL},
	{"cell", "STORE...", NULL}, {"once", "STORE...", NULL}, {"pqueue", "STORE...", "run a replica of each collection"},
	{"stream", "STREAM...", "run a replica of each stream"}, {"group", "GROUP...", "run a member of each replicated log"},
	{.name = NULL}};

static const struct scope scopes[] = {{"types", "map vec set cell once pqueue"},
	{"reader", "map vec set cell once pqueue stream"}, {"key", "map vec set cell once pqueue group"},
	{"keep", "group stream"}, {"retry", "stream"}, {"capacity", "pqueue"},
	{"observer reluctant join-only sm-id snapshot-every", "group"}, {.options = NULL}};

static const struct command command = {.name = "mosaik-bootstrap --serve",
	.usage = "'KIND STORE... [options]'",
	.options = rows,
	.common = "require-ticket",
	.subcommands = kinds,
	.scopes = scopes};

/* ---- one store ---- */

static char *listed_name(const struct collection_shape *shape, const char *name)
{
	struct buffer listed = {0};

	values_listed(shape, bytes_of_text(name), &listed);
	buffer_append(&listed, bytes_of("\0", 1));
	return (char *)listed.data;
}

static void read_rules(const struct texts *rules, struct store_line *line)
{
	struct buffer all = {0};

	if (rules->count == 0)
		return;
	line->policy = memory_new(sizeof *line->policy);
	rule_read_policy(rules, line->policy);
	for (size_t i = 0; i < rules->count; i++) {
		buffer_append(&all, bytes_of_text(rules->text[i]));
		buffer_append(&all, bytes_of(i + 1 < rules->count ? "\n" : "", 1));
	}
	line->rules = (char *)all.data;
}

static char **copy_words(char *const *word)
{
	size_t count = 0;
	char **copy;

	while (word[count])
		count++;
	copy = memory_new((count + 1) * sizeof *copy);
	for (size_t i = 0; i < count; i++)
		copy[i] = memory_copy_text(word[i]);
	return copy;
}

static struct store_line line_of(const char *kind, const char *name, const struct store_words *words)
{
	bool is_stream = strcmp(kind, STREAM_KIND) == 0;
	struct store_line line = {.kind = memory_copy_text(kind),
		.name = memory_copy_text(name),
		.key_path = words->key_path && !is_stream ? memory_copy_text(words->key_path) : NULL,
		.is_log = strcmp(kind, "group") == 0,
		.expect = (uint8_t)words->expect,
		.is_stream = is_stream,
		.keep = log_retention_parse(
			words->keep.count > 0 && !is_stream ? words->keep.text[words->keep.count - 1] : NULL),
		.join_only = words->join_only || words->reader,
		.lan = words->lan,
		.wan = words->wan,
		.reluctance = timing_reluctance(words->reluctant),
		.machine = words->machine ? memory_copy_text(words->machine) : NULL,
		.argv = words->argv ? copy_words(words->argv) : NULL,
		.snapshot_every = words->snapshot_every};

	line.preference = words->reader || words->observer ? PREFER_OBSERVER
		: words->reluctant                         ? PREFER_RELUCTANT
							   : PREFER_NORMAL;
	if (collection_kind_from_name(bytes_of_text(kind), &line.shape.kind) == OK)
		line.shape = collection_shape_of(line.shape.kind, words->types, words->capacity);
	if (is_stream)
		line.stream = (struct stream_member_options){retention_text_parse(&words->keep), words->retry};
	line.listed = is_stream ? stream_member_listed(name)
		: line.is_log   ? memory_copy_text(name)
				: listed_name(&line.shape, name);
	read_rules(&words->common.rules, &line);
	return line;
}

static void check(const struct store_words *words)
{
	if (words->expect > EXPECT_MAX)
		usage_error("--expect: a group can start with at most %d members", EXPECT_MAX);
	timing_check(words->lan, words->wan);
	if (words->observer && words->reluctant)
		usage_error("--observer and --reluctant exclude each other: an observer never votes");
}

/* Returns the number of names. Words after "--" are CMD, unless they are all the names or start with a dash. */
static int take_command(const char *kind, char **name, int count, struct store_words *words)
{
	int behind = words->common.behind;

	for (int i = 0; i < count - behind; i++)
		if (strcmp(name[i], "-") == 0)
			usage_error("--serve cannot read stdin; remove the '-'");
	if (behind == 0 || behind >= count || name[count - behind][0] == '-')
		return count;
	if (strcmp(kind, "group") != 0)
		usage_error("--serve cannot run the command '%s' for a %s; only a group has a state machine",
			name[count - behind], kind);
	if (words->keep.count > 0)
		usage_error("--keep cannot be used with CMD, whose snapshots compact the log (--snapshot-every)");
	words->argv = name + count - behind;
	return count - behind;
}

/* A line may have any number of names, so no other check notices a stray word. name: those before "--". */
static void refuse_rule_parts(const struct store_words *words, char *const *name, int count)
{
	for (int i = 0; words->common.rules.count > 0 && i < count; i++)
		if (rule_part_is(name[i]) || strchr(name[i], '=') || name[i][0] == ',')
			rule_part_refuse(name[i]);
}

static void refuse_stray_limits(const char *kind, char *const *name, int count)
{
	for (int i = 0; strcmp(kind, STREAM_KIND) == 0 && count > 1 && i < count; i++)
		if (retention_text_is_limit(name[i]))
			usage_error("'%s' would be the name of a stream; for a second limit, write '--keep %s'", name[i],
				name[i]);
}

void store_line_read(const char *text, void (*each)(void *self, const struct store_line *line), void *self)
{
	struct store_words settings = {.common = COMMON_DEFAULTS(MSEC_NEVER),
		.snapshot_every = APPLIER_SNAPSHOT_EVERY,
		.retry = STREAM_ATTEMPTS_DEFAULT};
	struct word_list words;
	const char *kind;
	int first, names;

	words_begin(&words, command.name);
	if (!words_split(&words, text))
		usage_error("--serve \"%s\": a quote is not closed", text);
	first = options_parse_inner(&command, words.count, words.word, &settings);
	kind = options_subcommand(&command, &settings.common, words.word[first])->name;
	check(&settings);
	if (first + 1 == words.count)
		usage_error("--serve \"%s\": the name of the %s is missing", text, kind);
	refuse_rule_parts(&settings, words.word + first + 1, words.count - first - 1 - settings.common.behind);
	refuse_stray_limits(kind, words.word + first + 1, words.count - first - 1 - settings.common.behind);
	names = take_command(kind, words.word + first + 1, words.count - first - 1, &settings);
	for (int i = first + 1; i <= first + names; i++) {
		struct store_line line;

		group_name_check(kind, words.word[i]);
		line = line_of(kind, words.word[i], &settings);
		each(self, &line);
	}
	options_free(&command, &settings);
	words_fini(&words);
}

bool store_line_is_option(const char *word)
{
	for (const struct option_row *row = rows; row->name; row++)
		if (strcmp(row->name, word) == 0)
			return true;
	return options_has_word(command.common, word);
}

static bool texts_equal(const char *a, const char *b)
{
	return a && b ? strcmp(a, b) == 0 : a == b;
}

static bool commands_equal(char *const *a, char *const *b)
{
	for (; a && b && *a && texts_equal(*a, *b); a++, b++)
		continue;
	return a && b ? !*a && !*b : a == b;
}

bool store_line_equal(const struct store_line *a, const struct store_line *b)
{
	return strcmp(a->kind, b->kind) == 0 && strcmp(a->listed, b->listed) == 0 && texts_equal(a->key_path, b->key_path) &&
		a->keep.commands == b->keep.commands && a->keep.bytes == b->keep.bytes && a->expect == b->expect &&
		memcmp(&a->stream, &b->stream, sizeof a->stream) == 0 && a->preference == b->preference &&
		a->join_only == b->join_only && a->lan == b->lan && a->wan == b->wan && a->reluctance == b->reluctance &&
		a->snapshot_every == b->snapshot_every && texts_equal(a->machine, b->machine) &&
		commands_equal(a->argv, b->argv) && texts_equal(a->rules, b->rules);
}

void store_line_fini(struct store_line *line)
{
	memory_free(line->kind);
	memory_free(line->name);
	memory_free(line->listed);
	memory_free(line->key_path);
	if (line->policy)
		ticket_policy_fini(line->policy);
	memory_free(line->policy);
	memory_free(line->rules);
	memory_free(line->machine);
	for (char **word = line->argv; word && *word; word++)
		memory_free(*word);
	memory_free(line->argv);
	*line = (struct store_line){0};
}

/* ---- the member ---- */

static struct state make_state(void *self)
{
	const struct store_line *line = self;

	return line->is_log ? log_state_named(line->machine) : collection_new(&line->shape);
}

struct participant_options store_line_options(struct store_line *line)
{
	struct participant_options options = {.kind = line->kind,
		.name = line->name,
		.listed = line->listed,
		.key_path = line->key_path,
		.policy = line->policy,
		.state = make_state,
		.tell_applied = line->is_log,
		.tell_changes = !line->is_log,
		.observers_read = !line->is_log,
		.lan = line->lan,
		.wan = line->wan,
		.reluctance = line->reluctance,
		.external = line->argv != NULL,
		.has_machine = line->argv != NULL,
		.expect = line->expect,
		.preference = line->preference,
		.join_only = line->join_only};

	if (line->is_stream)
		stream_member_configure(&options);
	return options;
}

bool store_line_group(struct store_line *line, const struct common *common, struct id *out)
{
	struct participant_options options = store_line_options(line);
	struct keypair pair;
	bool has_key = !line->key_path || key_load(line->key_path, &pair) == OK;

	memory_wipe(&pair, sizeof pair);
	options.self = line;
	if (has_key)
		*out = participant_group(common, &options);
	return has_key;
}
