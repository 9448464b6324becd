/*
 * serve_line.c - see serve_line.h.
 */
#include "cmd/mosaik-bootstrap/serve_line.h"

#include <string.h>

#include "core/base/memory.h"
#include "program/host/applier.h"
#include "program/options/words.h"
#include "program/options/group_name.h"
#include "program/options/rule_part.h"
#include "program/options/rules.h"
#include "program/options/setting_options.h"
#include "program/options/vote_settings.h"
#include "program/options/retention_text.h"

#define EXPECT_MAX 9
#define KINDS "map vec set cell once pqueue stream"
#define COLLECTION_HELP "run a replica of each collection"

struct store_words {
	struct common common;
	const char *types;
	const char *key_path;
	struct texts keep;
	uint64_t expect;
	const char *reluctant;
	const char *machine;
	uint64_t snapshot_every;
	char **argv;   /* CMD; NULL: none */
	bool reader, observer, join_only;
};

#define FIELD(member, type) OPTION_FIELD(struct store_words, member, type)

static const struct option_row rows[] = {
	{'T', "types", OPTION_TEXT, FIELD(types, const char *), "TYPES", "MOSAIK_TYPES", "set the key and value types"},
	{'k', "key", OPTION_TEXT, FIELD(key_path, const char *), "FILE", "MOSAIK_GROUP_KEY", "read the store key from FILE"},
	{0, "expect", OPTION_POSITIVE, FIELD(expect, uint64_t), "N", NULL, "bootstrap with N members"},
	{.name = "capacity"},
	{.name = "quota"},
	{0, "reader", OPTION_FLAG, FIELD(reader, bool), NULL, NULL, "collections: replicate, but never vote"},
	/* A group has its own retention, and the line of a stream may have an ambiguous one. */
	{0, "keep", OPTION_TEXTS, FIELD(keep, struct texts), "LIMIT", NULL, "group, stream: set the retention"},
	{0, "retry", OPTION_TEXTS, FIELD(common.store.texts[SETTING_ATTEMPTS], struct texts), "N", NULL, "same as --attempts"},
	{.name = "lan"},
	{.name = "wan"},
	{0, "sm-id", OPTION_TEXT, FIELD(machine, const char *), "NAME", NULL, "group: name the state machine"},
	{0, "snapshot-every", OPTION_NUMBER, FIELD(snapshot_every, uint64_t), "N", NULL,
		"group: take a snapshot every N commands"},
	{0, "observer", OPTION_FLAG, FIELD(observer, bool), NULL, NULL, "group: replicate, but never vote"},
	{0, "reluctant", OPTION_TEXT, FIELD(reluctant, const char *), "[=N]", NULL, "group: lead only if no other member can"},
	{0, "join-only", OPTION_FLAG, FIELD(join_only, bool), NULL, NULL, "group: never bootstrap the group"},
	{.name = NULL},
};

static const struct subcommand kinds[] = {
	{"map", "STORE...", COLLECTION_HELP, .options = "@serve types reader key"},
	{"vec", "STORE...", COLLECTION_HELP, .options = "@serve types reader key"},
	{"set", "STORE...", COLLECTION_HELP, .options = "@serve types reader key"},
	{"cell", "STORE...", COLLECTION_HELP, .options = "@serve types reader key"},
	{"once", "STORE...", COLLECTION_HELP, .options = "@serve types reader key"},
	{"pqueue", "STORE...", COLLECTION_HELP, .options = "@serve types reader key"},
	{"stream", "STREAM...", "run a replica of each stream", .options = "@serve reader retry"},
	{"group", "GROUP...", "run a member of each replicated log",
		.options = "key keep observer reluctant join-only sm-id snapshot-every quota lan wan"},
	{.name = NULL},
};

static const struct option_modes modes[] = {
	{"reluctant", .not_with = "observer", .advice = "an observer never leads"},
	{.options = NULL},
};

static const struct command command = {.name = "mosaik-bootstrap --serve",
	.usage = "'KIND STORE... [options]'",
	.options = rows,
	.modes = modes,
	.kinds = KINDS,
	.common = "require-ticket",
	.subcommands = kinds};

/* ---- one store ---- */

static void read_rules(const struct texts *rules, struct store_line *line)
{
	struct buffer all = {0};

	if (rules->count == 0)
		return;
	line->policy = line->own_policy = memory_new(sizeof *line->own_policy);
	rule_read_policy(rules, line->own_policy);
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
	struct store_line line = store_line_new(&(struct store_identity){kind, name, words->key_path, words->types,
		words->machine, .settings = setting_options_read(&words->common.store)});

	line.expect = (uint8_t)words->expect;
	line.join_only = words->join_only || words->reader;
	line.reluctance = vote_settings_reluctance(words->reluctant);
	line.preference = words->reader || words->observer ? PREFER_OBSERVER
		: words->reluctant                         ? PREFER_RELUCTANT
							   : PREFER_NORMAL;
	line.reader = words->argv ? LOG_HAS_MACHINE : LOG_HAS_NO_READER;
	line.argv = words->argv ? copy_words(words->argv) : NULL;
	line.snapshot_every = words->snapshot_every;
	if (line.family == FAMILY_STREAM) {
		line.settings.keep = retention_text_parse_line(&words->keep, &line.has_ambiguous_keep);
	} else if (words->keep.count > 0) {
		line.keep = log_retention_parse(words->keep.text[words->keep.count - 1]);
	}
	line.join_only |= line.has_ambiguous_keep;
	read_rules(&words->common.rules, &line);
	return line;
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

void serve_line_read(const char *text, void (*each)(void *self, const struct store_line *line), void *self)
{
	struct store_words settings = {.common = COMMON_DEFAULTS(MSEC_NEVER), .snapshot_every = APPLIER_SNAPSHOT_EVERY};
	struct word_list words;
	const char *kind;
	int first, names;

	words_begin(&words, command.name);
	if (!words_split(&words, text))
		usage_error("--serve \"%s\": a quote is not closed", text);
	first = options_parse_inner(&command, words.count, words.word, &settings);
	kind = options_subcommand(&command, words.word[first])->name;
	if (settings.expect > EXPECT_MAX)
		usage_error("--expect: a group can start with at most %d members", EXPECT_MAX);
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

bool serve_line_lacks_expect(const struct store_line *line, uint64_t expect)
{
	return expect == 0 && line->expect == 0 && !line->join_only && line->preference != PREFER_OBSERVER;
}
