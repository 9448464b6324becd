/*
 * requests_test.c - golden test of the requests that each verb sends to a store, byte for byte and in order.
 *
 * stores/collections/spoken_test.c pins the output of each encoder. This test pins which encoders a verb calls, and with
 * which arguments, so that a script works with the members of both this version and the next. See spoken.h.
 */
#include "program/verbs/collection_pages.h"
#include "program/verbs/collection_value.h"
#include "program/verbs/verbs.h"
#include "program/options/exit.h"
#include "stores/collections/sequence.h"
#include "core/wire/level.h"

#include "spoken_requests.h"

#define WORDS_MAX 12
#define LINE_MAX_SIZE 80

static struct speech speech = {.spoken = spoken_requests, .count = sizeof spoken_requests / sizeof *spoken_requests};

static const char *const types[COLLECTION_KINDS] = {
	[COLLECTION_MAP] = "str:u64",
	[COLLECTION_VEC] = "str",
	[COLLECTION_SET] = "str",
	[COLLECTION_CELL] = "i64",
	[COLLECTION_ONCE] = "str",
	[COLLECTION_PQUEUE] = "u64:str:str",
};

/* The current case: its name in the golden table, and its number of requests so far. */
struct recorder {
	char what[LINE_MAX_SIZE];
	unsigned requests;
	struct buffer request;
};

static struct recorder begin(enum collection_kind kind, const char *words)
{
	struct recorder recorder = {.requests = 0};

	snprintf(recorder.what, sizeof recorder.what, "%s %s", collection_kind_name(kind), words);
	return recorder;
}

/* Passes the request to the golden table, and clears it. */
static void record(struct recorder *recorder)
{
	speech_say(&speech, recorder->what, recorder->requests++, buffer_bytes(&recorder->request));
	buffer_clear(&recorder->request);
}

static struct collection_shape shape_of(enum collection_kind kind)
{
	struct collection_shape shape = {.kind = kind};

	assert_int_equal(collection_types_from_text(bytes_of_text(types[kind]), &shape), OK);
	return shape;
}

/* ---- verbs ---- */

/* Answers with one entry and the flag that more follow, so that a listing requests its next page. */
static void answer_page(const struct collection_shape *shape, bool with_values, struct buffer *out)
{
	struct bytes stored[TYPES] = {[TYPE_U64] = bytes_of("\0\0\0\0\0\0\0\7", 8), [TYPE_STR] = bytes_of_text("last")};
	struct buffer page = {0};
	struct result result = {.outcome = OUTCOME_DONE, .count = 1, .values = 1};

	for (unsigned part = 0; part < PARTS; part++)
		if (collection_has(shape->kind, part) && (part != PART_VALUE || with_values))
			sequence_put(&page, stored[shape->type[part]]);
	result.value[0] = buffer_bytes(&page);
	result_put(out, &result, 1000);
	buffer_fini(&page);
}

static bool is_list(const struct verb *verb)
{
	return strcmp(verb->row.name, "ls") == 0 || strcmp(verb->row.name, "keys") == 0 ||
		strcmp(verb->row.name, "values") == 0;
}

/* Removes an option from the words. Returns its value, its name for a flag, or NULL if it is absent. */
static const char *option(char **word, size_t *count, const char *name, bool is_flag)
{
	size_t taken = is_flag ? 1 : 2;

	for (size_t i = 0; i < *count; i++) {
		if (strcmp(word[i], name) != 0)
			continue;
		const char *value = word[i + taken - 1];
		memmove(word + i, word + i + taken, (*count - i - taken) * sizeof *word);
		*count -= taken;
		return value;
	}
	return NULL;
}

/* The previous version commits a command that it does not know, so only the client can withhold a gated one. */
static void check_capabilities(const struct verb_call *call, struct bytes command)
{
	struct state state = collection_new(call->shape);

	if (call->verb->writes && (state.ops->needs(state.self, command) & ~SKILLS_OF_0_8))
		fail_msg("%s must test the capabilities of the members", call->verb->row.name);
	state.ops->free(state.self);
}

/* A listing requests two pages. push: the conditions that the line does not spell out. */
static void record_verb(enum collection_kind kind, const char *line, struct push_conditions push)
{
	struct collection_shape shape = shape_of(kind);
	struct recorder recorder = begin(kind, line);
	char text[LINE_MAX_SIZE], *word[WORDS_MAX] = {NULL}, *rest = NULL;
	size_t count = 0;
	struct verb_options options = {.push = push};
	struct verb_call call = {.shape = &shape, .options = &options};
	struct buffer answer = {0}, output = {0};

	snprintf(text, sizeof text, "%s", line);
	for (char *at = strtok_r(text, " ", &rest); at && count < WORDS_MAX; at = strtok_r(NULL, " ", &rest))
		word[count++] = at;
	options.from = option(word, &count, "--from", false);
	options.to = option(word, &count, "--to", false);
	options.prefix = option(word, &count, "--prefix", false);
	options.delay = option(word, &count, "--delay", true) != NULL ? 60000 : 0;
	options.push.if_absent = option(word, &count, "--if-absent", true) != NULL;
	options.push.no_evict = option(word, &count, "--no-evict", true) != NULL;
	options.push.evict &= !options.push.no_evict;
	options.push.replace &= !options.push.if_absent;
	options.highest = option(word, &count, "--max", true) != NULL;
	options.descending = option(word, &count, "--desc", true) != NULL;
	call.verb = verb_find(kind, word[0]);
	assert_non_null(call.verb);
	call.operand = word + 1;
	call.count = count - 1;
	while (!(is_list(call.verb) && recorder.requests == 2) && verb_next(&call, &recorder.request)) {
		check_capabilities(&call, buffer_bytes(&recorder.request));
		record(&recorder);
		if (!is_list(call.verb))
			continue;
		buffer_clear(&answer);
		answer_page(&shape, strcmp(call.verb->row.name, "keys") != 0, &answer);
		assert_int_equal(verb_answer(&call, buffer_bytes(&answer), &output), EXIT_YES);
	}
	assert_string_equal(call.problem, "");
	verb_fini(&call);
	buffer_fini(&recorder.request);
	buffer_fini(&answer);
	buffer_fini(&output);
}

/* The lines of a pqueue are those of 0.7, whose defaults are now --replace and --evict. */
static const struct {
	enum collection_kind kind;
	const char *line;
} lines[] = {
	{COLLECTION_MAP, "get a b"},
	{COLLECTION_MAP, "put a 17"},
	{COLLECTION_MAP, "del a b"},
	{COLLECTION_MAP, "has a"},
	{COLLECTION_MAP, "len"},
	{COLLECTION_MAP, "len --prefix a"},
	{COLLECTION_MAP, "keys"},
	{COLLECTION_MAP, "values"},
	{COLLECTION_MAP, "ls --prefix l"},
	{COLLECTION_MAP, "clear"},
	{COLLECTION_MAP, "cas a --to 17"},
	{COLLECTION_MAP, "cas a --from 17 --to 18"},
	{COLLECTION_MAP, "cas a --from 17"},
	{COLLECTION_SET, "add a b"},
	{COLLECTION_SET, "rm a b"},
	{COLLECTION_SET, "has a"},
	{COLLECTION_SET, "len --prefix a"},
	{COLLECTION_SET, "ls"},
	{COLLECTION_SET, "clear"},
	{COLLECTION_VEC, "push a b"},
	{COLLECTION_VEC, "push-front a"},
	{COLLECTION_VEC, "pop"},
	{COLLECTION_VEC, "pop-front"},
	{COLLECTION_VEC, "insert 300 a"},
	{COLLECTION_VEC, "get 0 300"},
	{COLLECTION_VEC, "rm 300"},
	{COLLECTION_VEC, "swap 1 300"},
	{COLLECTION_VEC, "truncate 300"},
	{COLLECTION_VEC, "index-of a"},
	{COLLECTION_VEC, "len"},
	{COLLECTION_VEC, "ls"},
	{COLLECTION_VEC, "clear"},
	{COLLECTION_CELL, "get"},
	{COLLECTION_CELL, "set -1"},
	{COLLECTION_CELL, "cas --to 17"},
	{COLLECTION_CELL, "cas --from 17 --to 18"},
	{COLLECTION_CELL, "cas --from 17"},
	{COLLECTION_CELL, "clear"},
	{COLLECTION_ONCE, "get"},
	{COLLECTION_ONCE, "set a"},
	{COLLECTION_PQUEUE, "push 5 a x"},
	{COLLECTION_PQUEUE, "get a b"},
	{COLLECTION_PQUEUE, "min"},
	{COLLECTION_PQUEUE, "max"},
	{COLLECTION_PQUEUE, "take"},
	{COLLECTION_PQUEUE, "take --max"},
	{COLLECTION_PQUEUE, "ls"},
	{COLLECTION_PQUEUE, "ls --desc"},
	{COLLECTION_PQUEUE, "len"},
	{COLLECTION_PQUEUE, "reprio a 300"},
	{COLLECTION_PQUEUE, "set a x"},
	{COLLECTION_PQUEUE, "cas a --from x --to y"},
	{COLLECTION_PQUEUE, "cas a --from x"},
	{COLLECTION_PQUEUE, "rm a b"},
	{COLLECTION_PQUEUE, "rm-range 5..300"},
	{COLLECTION_PQUEUE, "rm-range 5..=300"},
	{COLLECTION_PQUEUE, "rm-range 5.."},
	{COLLECTION_PQUEUE, "push 5 a x --delay"},
	{COLLECTION_MAP, "ttl a"},
	{COLLECTION_SET, "ttl a"},
	{COLLECTION_PQUEUE, "clear"},
	{COLLECTION_PQUEUE, "push 5 a x --if-absent"},
	{COLLECTION_PQUEUE, "push 5 a x --no-evict --delay"},
	{COLLECTION_PQUEUE, "add 5 x"},
	{COLLECTION_PQUEUE, "add 5 x --no-evict --delay"},
	{COLLECTION_PQUEUE, "dismiss"},
	{COLLECTION_PQUEUE, "pause"},
	{COLLECTION_PQUEUE, "resume"},
	{COLLECTION_MAP, "incr a"},
};

static bool is_covered(enum collection_kind kind, const char *verb)
{
	size_t size = strlen(verb);

	for (size_t i = 0; i < sizeof lines / sizeof *lines; i++)
		if (lines[i].kind == kind && strncmp(lines[i].line, verb, size) == 0 && strchr(" ", lines[i].line[size]))
			return true;
	return false;
}

static void every_verb_has_a_row(void **state)
{
	const struct verb *verb;

	(void)state;
	for (unsigned kind = 0; kind < COLLECTION_KINDS; kind++)
		for (size_t i = 0; (verb = verb_list(kind, i)) != NULL; i++)
			if (!is_covered(kind, verb->row.name))
				fail_msg("lines[] lacks %s %s", collection_kind_name(kind), verb->row.name);
}

/* ---- requests outside verbs.h ---- */

static void ignore_entry(void *self, uint64_t index, const struct bytes part[PARTS])
{
	(void)self;
	(void)index;
	(void)part;
}

/* dump, watch, tail and subset read page by page. A cell and a once have one page. */
static void record_pages(enum collection_kind kind, const char *prefix)
{
	struct collection_shape shape = shape_of(kind);
	struct recorder recorder = begin(kind, *prefix ? "pages with a prefix" : "pages");
	struct collection_pages pages = {.shape = &shape, .prefix = bytes_of_text(prefix), .entry = ignore_entry};
	struct buffer answer = {0};

	assert_true(pages_ask(&pages, &recorder.request));
	record(&recorder);
	if (kind != COLLECTION_CELL && kind != COLLECTION_ONCE) {
		answer_page(&shape, true, &answer);
		assert_int_equal(pages_answer(&pages, 1, buffer_bytes(&answer)), OK);
		assert_true(pages_ask(&pages, &recorder.request));
		record(&recorder);
	}
	pages_fini(&pages);
	buffer_fini(&recorder.request);
	buffer_fini(&answer);
}

/* wait and update query a value. */
static void record_value(enum collection_kind kind)
{
	struct collection_shape shape = shape_of(kind);
	struct recorder recorder = begin(kind, "value");
	struct buffer key = {0};

	if (value_has_key(kind))
		assert_int_equal(value_key(&shape, kind == COLLECTION_VEC ? "300" : "a", &key), OK);
	value_query(&shape, buffer_bytes(&key), &recorder.request);
	record(&recorder);
	buffer_fini(&key);
	buffer_fini(&recorder.request);
}

/* update stores a value with a compare-and-swap. */
static void record_swap(enum collection_kind kind, bool was_there)
{
	struct collection_shape shape = shape_of(kind);
	struct recorder recorder = begin(kind, was_there ? "update" : "update of nothing");
	struct value_swap swap = {.key = bytes_of_text("a"),
		.was_there = was_there,
		.before = bytes_of_text("before"),
		.after = bytes_of_text("after")};

	value_swap(&shape, &swap, &recorder.request);
	record(&recorder);
	buffer_fini(&recorder.request);
}

static void requests_stay_as_they_are(void **state)
{
	(void)state;
	for (size_t i = 0; i < sizeof lines / sizeof *lines; i++)
		record_verb(lines[i].kind, lines[i].line, (struct push_conditions){.replace = true, .evict = true});
	for (unsigned kind = 0; kind < COLLECTION_KINDS; kind++) {
		record_pages((enum collection_kind)kind, "");
		record_value((enum collection_kind)kind);
	}
	record_pages(COLLECTION_MAP, "l");
	record_pages(COLLECTION_SET, "l");
	record_swap(COLLECTION_MAP, false);
	record_swap(COLLECTION_MAP, true);
	record_swap(COLLECTION_CELL, false);
	record_swap(COLLECTION_CELL, true);
	record_swap(COLLECTION_PQUEUE, true);
	record_verb(COLLECTION_PQUEUE, "push 5 new x", (struct push_conditions){0});
	record_verb(COLLECTION_PQUEUE, "push 5 evicting x --delay", (struct push_conditions){.evict = true});
	record_verb(COLLECTION_PQUEUE, "push 5 replacing x", (struct push_conditions){.replace = true});
	record_verb(COLLECTION_PQUEUE, "add 5 new", (struct push_conditions){0});
	speech_end(&speech);
}

int main(int argc, char **argv)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(requests_stay_as_they_are),
		cmocka_unit_test(every_verb_has_a_row),
	};

	speech.writes = argc > 1 && strcmp(argv[1], "--write") == 0;
	return cmocka_run_group_tests(tests, NULL, NULL);
}
