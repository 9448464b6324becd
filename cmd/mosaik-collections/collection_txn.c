/*
 * collection_txn.c - changes several keys of a map atomically, if all conditions hold.
 *
 *      is alice 17             conditions come first: the key has this value,
 *      has bob                 exists,
 *      absent carol            does not exist,
 *      revision dave N         has this revision
 *      put alice 12
 *      del bob
 *
 * The lines are read before a member is contacted, so that -W counts from the end of stdin.
 */
#include <inttypes.h>
#include <string.h>

#include "cmd/mosaik-collections/subcommands.h"
#include "program/values/line_words.h"
#include "program/formats/text_in.h"
#include "stores/collections/map_wire.h"

#define TEXT_MAX (2 * GROUP_COMMAND_MAX)      /* bytes of stdin, including escapes and verbs */

static const struct step_verb {
	const char *name;
	enum map_step_kind kind;
	bool has_value; /* KEY VALUE; otherwise KEY... */
} step_verbs[] = {
	{"is", MAP_STEP_IS, true},
	{"has", MAP_STEP_HAS, false},
	{"absent", MAP_STEP_ABSENT, false},
	{"revision", MAP_STEP_REVISION, true},
	{"put", MAP_STEP_PUT, true},
	{"set", MAP_STEP_PUT, true},
	{"del", MAP_STEP_DELETE, false},
	{"rm", MAP_STEP_DELETE, false},
};

struct transaction {
	const struct collection_shape *shape;
	struct map_txn txn;
	struct buffer conditions;   /* as NUL-terminated input lines, to print the one that fails */
	bool changes;               /* a change was read */
};

static struct text_in *read_lines(void)
{
	struct text_in *text = text_in_new(TEXT_LINES, TEXT_MAX);
	struct buffer input = {0};

	if (!collection_read_stdin(TEXT_MAX, &input))
		fail(EXIT_DATA, "too-large", NULL, "the transaction exceeds the limit of %u bytes", GROUP_COMMAND_MAX);
	text_in_put(text, buffer_bytes(&input));
	buffer_fini(&input);
	text_in_end(text);
	return text;
}

static const struct step_verb *verb_of(const struct line_words *words)
{
	for (size_t i = 0; i < sizeof step_verbs / sizeof step_verbs[0]; i++)
		if (line_words_is(words, 0, step_verbs[i].name))
			return &step_verbs[i];
	return NULL;
}

/* Adds a step. Returns false if a word is not of its type. */
static bool add_step(struct transaction *transaction, enum map_step_kind kind, const char *key, const char *value,
	char problem[VALUES_PROBLEM_SIZE])
{
	bool is_revision = kind == MAP_STEP_REVISION;
	const enum type type[PARTS] = {[PART_KEY] = transaction->shape->type[PART_KEY],
		[PART_VALUE] = is_revision ? TYPE_U64 : transaction->shape->type[PART_VALUE]};
	const char *const name[PARTS] = {[PART_KEY] = "the key ", [PART_VALUE] = is_revision ? "the revision " : "the value "};
	struct buffer stored_key = {0}, stored_value = {0};
	enum part wrong = PARTS;

	if (values_parse_part(PART_KEY, type[PART_KEY], bytes_of_text(key), &stored_key) != OK)
		wrong = PART_KEY;
	else if (value && values_parse(type[PART_VALUE], bytes_of_text(value), &stored_value) != OK)
		wrong = PART_VALUE;
	if (wrong == PARTS)
		map_step_put(&transaction->txn.steps,
			&(struct map_step){kind, buffer_bytes(&stored_key), buffer_bytes(&stored_value)});
	else
		values_explain(name[wrong], type[wrong], bytes_of_text(wrong == PART_KEY ? key : value), problem);
	buffer_fini(&stored_key);
	buffer_fini(&stored_value);
	return wrong == PARTS;
}

static void add_condition(struct buffer *conditions, const struct step_verb *verb, const char *key, const char *value)
{
	buffer_append(conditions, bytes_of_text(verb->name));
	buffer_append(conditions, bytes_of_text("\t"));
	values_field(TYPE_BYTES, bytes_of_text(key), conditions);
	if (value) {
		buffer_append(conditions, bytes_of_text("\t"));
		values_field(TYPE_BYTES, bytes_of_text(value), conditions);
	}
	buffer_append(conditions, bytes_of("\n", 2));
}

/* Adds the step whose key is word `n`. */
static bool read_step(struct transaction *transaction, const struct step_verb *verb, struct line_words *words, size_t n)
{
	struct buffer key = {0}, value = {0};
	bool is_valid = line_words_read(words, n, PART_KEY, &key) &&
		(!verb->has_value || line_words_read(words, n + 1, PART_VALUE, &value)) &&
		add_step(transaction, verb->kind, (const char *)key.data, (const char *)value.data, words->problem);

	if (is_valid && !transaction->changes)
		add_condition(&transaction->conditions, verb, (const char *)key.data, (const char *)value.data);
	buffer_fini(&key);
	buffer_fini(&value);
	return is_valid;
}

/* Returns NULL, or why the line is invalid. */
static const char *add_words(struct transaction *transaction, struct line_words *words)
{
	const struct step_verb *verb = verb_of(words);

	if (!verb) {
		(void)line_words_refuse(words, 0,
			"is not a step: a line must begin with is, has, absent, revision, put or del");
		return words->problem;
	}
	line_words_trim(words, verb->has_value ? 3 : 2, !verb->has_value);
	if (verb->kind == MAP_STEP_REVISION && words->count != 3)
		return "'revision' takes KEY N";
	if (verb->has_value ? words->count != 3 : words->count < 2)
		return verb->has_value ? "'is' and 'put' take KEY VALUE; if these contain spaces, separate the words with TABs"
				       : "'has', 'absent' and 'del' take KEY...";
	if (!map_step_changes(verb->kind) && transaction->changes)
		return "conditions must come before changes";
	transaction->changes = map_step_changes(verb->kind);
	for (size_t n = 1; n < words->count; n += verb->has_value ? 2 : 1)
		if (!read_step(transaction, verb, words, n))
			return words->problem;
	return NULL;
}

/* Returns EXIT_YES, or EXIT_DATA if a line is invalid. */
static int make_steps(struct transaction *transaction, struct text_in *text)
{
	struct line_words words = {.shape = transaction->shape};
	const char *wrong = NULL;
	struct bytes record;
	unsigned warned = 0;

	while (!wrong && text_in_next(text, &record) == TEXT_RECORD) {
		if (line_words_is_blank(record))
			continue;
		words.is_foreign = text_in_is_foreign(text);
		wrong = line_words_split(&words, record) ? add_words(transaction, &words) : words.problem;
		if (!wrong)
			field_warn(text_in_line(text), words.doubts, &warned);
	}
	if (!wrong)
		wrong = text_in_problem(text);
	if (wrong)
		report("line", NULL, "line %" PRIu64 " of stdin: %s; nothing was changed", text_in_line(text), wrong);
	else if (transaction->txn.steps.size == 0)
		report("empty", NULL,
			"the transaction on stdin is empty; write one step per line: is, has, absent, revision, put or del");
	else
		return EXIT_YES;
	return EXIT_DATA;
}

/* Prints the condition that did not hold, as a line that txn would read. */
static void show_condition(const struct transaction *transaction, uint64_t number, struct buffer *output)
{
	const char *line = (const char *)transaction->conditions.data;
	const char *end = line + transaction->conditions.size;

	while (number-- > 0 && line < end)
		line += strlen(line) + 1;
	if (line < end)
		buffer_append(output, bytes_of_text(line));
}

/* Returns the exit status. */
static int send_next(struct remote *remote, const struct map_txn *txn, struct client_fact *answer)
{
	struct buffer command = {0};

	map_txn_encode(txn, &command);
	struct client_request request = {.kind = txn->reads_step > 0 ? REQUEST_QUERY : REQUEST_PROPOSE,
		.level = QUERY_STRONG,
		.bytes = buffer_bytes(&command)};
	int status;

	if (txn->steps.size > GROUP_COMMAND_MAX - 64) {
		report("too-large", NULL, "the transaction exceeds the limit of %u bytes", GROUP_COMMAND_MAX - 64);
		status = EXIT_DATA;
	} else {
		enum error error = remote_ask(remote, &request, answer);

		status = error == OK ? EXIT_YES : remote_outcome(remote, error);
	}
	buffer_fini(&command);
	return status;
}

static int commit(struct remote *remote, const struct collection_settings *settings, struct transaction *transaction,
	struct buffer *output)
{
	struct client_fact answer = {0};
	struct result result;

	do {
		int status = send_next(remote, &transaction->txn, &answer);

		if (status != EXIT_YES)
			return status;
		if (result_decode(answer.bytes, &result) != OK || result.outcome == OUTCOME_MALFORMED)
			return remote_malformed();
	} while (map_txn_respell(&transaction->txn, transaction->shape->type[PART_VALUE], &result));
	if (outcome_is_refusal(result.outcome)) {
		char limit[VALUES_LIMIT_SIZE];

		values_limit(COLLECTION_MAP, limit);
		report("refused", NULL, "%s; nothing was changed", limit);
		return EXIT_DATA;
	}
	if (result.outcome == OUTCOME_MISMATCH)
		show_condition(transaction, result.count, output);
	else if (settings->revision.is_shown)
		verb_show_revision(collection_verb_options(settings).form, result.revision, output);
	if (result.outcome != OUTCOME_MISMATCH && settings->print_version)
		collection_put_version(answer.position, output);
	return result.outcome == OUTCOME_DONE ? EXIT_YES : EXIT_NO;
}

int collection_txn_run(const struct collection_invocation *invocation)
{
	struct collection_shape shape;
	struct transaction transaction = {.shape = &shape,
		.txn = {.ttl = (uint64_t)invocation->settings->ttl, .wants_revision = invocation->settings->revision.is_shown}};
	struct buffer output = {0};
	struct text_in *text;
	struct remote *remote;
	int status;

	if (invocation->count > 1 || (invocation->count == 1 && strcmp(invocation->operand[0], "-") != 0))
		usage_error("txn takes only STORE; the steps are read from stdin");
	collection_require(invocation, true);
	text = read_lines();
	remote = collection_find(invocation, (struct remote_wanted){.permission = ACCESS_WRITE}, &shape);
	status = make_steps(&transaction, text);
	if (status == EXIT_YES)
		status = commit(remote, invocation->settings, &transaction, &output);
	status = collection_end(remote, &output, status);
	text_in_free(text);
	buffer_fini(&transaction.txn.steps);
	buffer_fini(&transaction.conditions);
	return status;
}
