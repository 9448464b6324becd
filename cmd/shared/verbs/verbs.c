/*
 * verbs.c - the table of verbs, and their requests. verbs_answer.c handles the answers.
 */
#include "cmd/shared/verbs/verbs.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "core/base/check.h"
#include "cmd/shared/verbs/collection_value.h"
#include "cmd/shared/values/values.h"
#include "stores/collections/cell_wire.h"
#include "stores/collections/lease.h"
#include "stores/collections/map_wire.h"
#include "stores/collections/once_wire.h"
#include "stores/collections/pqueue_intake.h"
#include "stores/collections/sequence.h"
#include "stores/collections/set_wire.h"
#include "stores/collections/vec_wire.h"

/* ---- requests that need more than operands ---- */

static struct bytes text_of(const char *text, size_t size)
{
	return size > 0 ? bytes_of(text, size) : bytes_of_text(text);
}

static struct bytes prefix_of(const struct verb_call *call)
{
	return call->options->prefix ? text_of(call->options->prefix, call->options->prefix_size) : bytes_of(NULL, 0);
}

static void list(const struct verb_call *call, struct buffer *out)
{
	pages_ask_again(&call->pages, out);
}

static void swap(const struct verb_call *call, struct buffer *out)
{
	value_swap(call->shape, &(struct value_swap){.key = buffer_bytes(&call->part[PART_KEY]), .was_there = call->options->from != NULL,
		.before = buffer_bytes(&call->from), .after = buffer_bytes(&call->to), .removes = !call->options->to}, out);
}

static void insert(const struct verb_call *call, struct buffer *out)
{
	vec_insert(out, call->number[0], buffer_bytes(&call->part[PART_VALUE]));
}

static void plain_push(const struct verb_call *call, struct buffer *out)
{
	struct pqueue_entry entry = {buffer_bytes(&call->part[PART_PRIORITY]), buffer_bytes(&call->part[PART_KEY]),
		buffer_bytes(&call->part[PART_VALUE])};
	struct buffer jobs = {0};

	if (call->options->delay == 0) {
		pqueue_push(out, &entry);
		return;
	}
	pqueue_job_put(&jobs, &entry, &(struct pqueue_job_state){.delay = (uint64_t)call->options->delay});
	pqueue_push_jobs(out, buffer_bytes(&jobs));
	buffer_fini(&jobs);
}

unsigned verb_conditions(const struct verb_options *options)
{
	return (options->push.if_absent ? PQUEUE_IF_ABSENT : 0u) | (options->push.no_evict ? PQUEUE_NO_EVICT : 0u);
}

static void push(const struct verb_call *call, struct buffer *out)
{
	unsigned conditions = verb_conditions(call->options);
	struct buffer plain = {0};

	plain_push(call, conditions != 0 ? &plain : out);
	if (conditions != 0)
		pqueue_push_with(out, conditions, buffer_bytes(&plain));
	buffer_fini(&plain);
}

static void add_job(const struct verb_call *call, struct buffer *out)
{
	struct buffer values = {0};

	sequence_put(&values, buffer_bytes(&call->part[PART_VALUE]));
	pqueue_add(out, &(struct pqueue_addition){.conditions = verb_conditions(call->options), .values = buffer_bytes(&values),
		.priority = buffer_bytes(&call->part[PART_PRIORITY]), .delay = (uint64_t)call->options->delay});
	buffer_fini(&values);
}

static void take(const struct verb_call *call, struct buffer *out)
{
	(call->options->highest ? pqueue_take_max : pqueue_take_min)(out);
}

static void remove_range(const struct verb_call *call, struct buffer *out)
{
	struct pqueue_range range = call->range;

	range.low = buffer_bytes(&call->from);
	range.high = buffer_bytes(&call->to);
	pqueue_remove_range(out, &range);
}

/* ---- values that follow from others ---- */

/*
 * Adds --by to a number. Whole numbers stay exact, and end at the bounds of their type; where there are none, at those of an i64. Only a
 * store of f64 or json knows others.
 */
static bool add(const struct verb_call *call, const struct bytes *before, struct buffer *after, char problem[VALUES_PROBLEM_SIZE])
{
	enum type type = call->shape->type[PART_VALUE], whole = type == TYPE_U64 ? TYPE_U64 : TYPE_I64;
	struct bytes by = bytes_of_text(call->options->value ? call->options->value : "1");
	struct buffer text = {0}, number = {0}, step = {0};
	char sum[64] = "";

	if (before)
		type_print(type, *before, &text);
	else
		buffer_append(&text, bytes_of_text("0"));
	if (type_from_text(TYPE_I64, by, &step) == OK && type_from_text(whole, buffer_bytes(&text), &number) == OK) {
		int64_t signed_sum, more = type_get_i64(step.data);
		uint64_t unsigned_sum;

		if (whole == TYPE_U64 && !__builtin_add_overflow(type_get_u64(number.data), more, &unsigned_sum))
			snprintf(sum, sizeof sum, "%" PRIu64, unsigned_sum);
		else if (whole == TYPE_I64 && !__builtin_add_overflow(type_get_i64(number.data), more, &signed_sum))
			snprintf(sum, sizeof sum, "%" PRId64, signed_sum);
	} else if (type == TYPE_F64 || type == TYPE_JSON) {
		buffer_clear(&number);
		buffer_clear(&step);
		if (type_from_text(TYPE_F64, buffer_bytes(&text), &number) == OK && type_from_text(TYPE_F64, by, &step) == OK)
			snprintf(sum, sizeof sum, "%.17g", type_get_f64(number.data) + type_get_f64(step.data));
	}
	if (sum[0] == '\0' || values_parse(type, bytes_of_text(sum), after) != OK) {
		char shown[VALUES_SHOWN_SIZE];

		values_quote(buffer_bytes(&text), shown);
		snprintf(problem, VALUES_PROBLEM_SIZE, "'%s' and '%s' do not add up to a number of type %s", shown, (const char *)by.data,
			type_name(type));
		sum[0] = '\0';
	}
	buffer_fini(&text);
	buffer_fini(&number);
	buffer_fini(&step);
	return sum[0] != '\0';
}

/* ---- the tables: name, usage, operands, repeats, writes, minds, shown, request ---- */

static const struct verb map_verbs[] = {
	{"get", "KEY...", "k", true, false, true, SHOWN_VALUE, .part = map_get},
	{"put", "KEY VALUE|-", "kv", false, true, false, SHOWN_NOTHING, .parts = map_put},
	{"del", "KEY...|-", "k", true, true, false, SHOWN_NOTHING, .part = map_remove_many},
	{"has", "KEY", "k", false, false, true, SHOWN_NOTHING, .part = map_get},
	{"ttl", "KEY", "k", false, false, true, SHOWN_TTL, .part = lease_get_ttl},
	{"len", "", "", false, false, true, SHOWN_COUNT, .part = map_len},
	{"keys", "", "", false, false, true, SHOWN_ENTRIES, .other = list},
	{"values", "", "", false, false, true, SHOWN_ENTRIES, .other = list},
	{"ls", "", "", false, false, true, SHOWN_ENTRIES, .other = list},
	{"clear", "", "", false, true, false, SHOWN_NOTHING, .bare = map_clear},
	{"cas", "KEY", "k", false, true, true, SHOWN_NOTHING, .other = swap},
	{"incr", "KEY", "k", false, true, true, SHOWN_VALUE, .next = add},
	{0},
};

static const struct verb set_verbs[] = {
	{"add", "KEY...|-", "k", true, true, false, SHOWN_NOTHING, .part = set_add_many},
	{"rm", "KEY...|-", "k", true, true, false, SHOWN_NOTHING, .part = set_remove_many},
	{"has", "KEY", "k", false, false, true, SHOWN_NOTHING, .part = set_has},
	{"ttl", "KEY", "k", false, false, true, SHOWN_TTL, .part = lease_get_ttl},
	{"len", "", "", false, false, true, SHOWN_COUNT, .part = set_len},
	{"ls", "", "", false, false, true, SHOWN_ENTRIES, .other = list},
	{"clear", "", "", false, true, false, SHOWN_NOTHING, .bare = set_clear},
	{0},
};

static const struct verb vec_verbs[] = {
	{"push", "VALUE...|-", "v", true, true, false, SHOWN_NOTHING, .part = vec_extend},
	{"push-front", "VALUE|-", "v", false, true, false, SHOWN_NOTHING, .part = vec_push_front},
	{"pop", "", "", false, true, true, SHOWN_VALUE, .bare = vec_pop},
	{"pop-front", "", "", false, true, true, SHOWN_VALUE, .bare = vec_pop_front},
	{"insert", "INDEX VALUE|-", "nv", false, true, true, SHOWN_NOTHING, .other = insert},
	{"get", "INDEX...", "n", true, false, true, SHOWN_VALUE, .number = vec_get},
	{"rm", "INDEX", "n", false, true, true, SHOWN_NOTHING, .number = vec_remove},
	{"swap", "INDEX INDEX", "nn", false, true, true, SHOWN_NOTHING, .numbers = vec_swap},
	{"truncate", "LENGTH", "n", false, true, false, SHOWN_NOTHING, .number = vec_truncate},
	{"index-of", "VALUE", "v", false, false, true, SHOWN_COUNT, .part = vec_index_of},
	{"len", "", "", false, false, true, SHOWN_COUNT, .bare = vec_len},
	{"ls", "", "", false, false, true, SHOWN_ENTRIES, .other = list},
	{"clear", "", "", false, true, false, SHOWN_NOTHING, .bare = vec_clear},
	{0},
};

static const struct verb cell_verbs[] = {
	{"get", "", "", false, false, true, SHOWN_VALUE, .bare = cell_get},
	{"set", "VALUE|-", "v", false, true, false, SHOWN_NOTHING, .part = cell_set},
	{"cas", "", "", false, true, true, SHOWN_NOTHING, .other = swap},
	{"clear", "", "", false, true, false, SHOWN_NOTHING, .bare = cell_clear},
	{0},
};

static const struct verb once_verbs[] = {
	{"get", "", "", false, false, true, SHOWN_VALUE, .bare = once_get},
	{"set", "VALUE|-", "v", false, true, true, SHOWN_STANDING, .part = once_set},
	{0},
};

static const struct verb pqueue_verbs[] = {
	{"push", "PRIORITY KEY VALUE|-", "pkv", false, true, false, SHOWN_NOTHING, .other = push},
	{"get", "KEY...", "k", true, false, true, SHOWN_ENTRIES, .part = pqueue_get},
	{"min", "", "", false, false, true, SHOWN_ENTRIES, .bare = pqueue_min},
	{"max", "", "", false, false, true, SHOWN_ENTRIES, .bare = pqueue_max},
	{"take", "", "", false, true, true, SHOWN_ENTRIES, .other = take},
	{"ls", "", "", false, false, true, SHOWN_ENTRIES, .other = list},
	{"len", "", "", false, false, true, SHOWN_COUNT, .bare = pqueue_len},
	{"reprio", "KEY PRIORITY", "kp", false, true, true, SHOWN_NOTHING, .parts = pqueue_set_priority},
	{"set", "KEY VALUE|-", "kv", false, true, true, SHOWN_NOTHING, .parts = pqueue_set_value},
	{"cas", "KEY", "k", false, true, true, SHOWN_NOTHING, .other = swap},
	{"rm", "KEY...|-", "k", true, true, false, SHOWN_NOTHING, .part = pqueue_remove_many},
	{"rm-range", "LOW..HIGH", "r", false, true, false, SHOWN_NOTHING, .other = remove_range},
	{"clear", "", "", false, true, false, SHOWN_NOTHING, .bare = pqueue_clear},
	{"add", "PRIORITY VALUE|-", "pv", false, true, true, SHOWN_NEW_KEY, .other = add_job},
	{0},
};

static const struct verb *const verbs[COLLECTION_KINDS] = {
	[COLLECTION_MAP] = map_verbs,
	[COLLECTION_VEC] = vec_verbs,
	[COLLECTION_SET] = set_verbs,
	[COLLECTION_CELL] = cell_verbs,
	[COLLECTION_ONCE] = once_verbs,
	[COLLECTION_PQUEUE] = pqueue_verbs,
};

const struct verb *verb_list(enum collection_kind kind, size_t n)
{
	const struct verb *verb = verbs[kind];

	while (verb->name && n-- > 0)
		verb++;
	return verb->name ? verb : NULL;
}

const struct verb *verb_find(enum collection_kind kind, const char *name)
{
	for (const struct verb *verb = verbs[kind]; verb->name; verb++) {
		if (strcmp(verb->name, name) == 0)
			return verb;
	}
	return NULL;
}

bool verb_is_list(const struct verb *verb)
{
	return verb->other == list;
}

bool verb_is_push(const struct verb *verb)
{
	return verb->other == push || verb->other == add_job;
}

uint64_t verb_capabilities(const struct verb_call *call)
{
	uint64_t skills = 0;

	if (call->options->ttl > 0)
		skills |= call->verb->other == swap ? SKILL_JOBS : SKILL_HOLDING;
	if (call->options->delay > 0 || call->verb->shown == SHOWN_TTL)
		skills |= SKILL_RESTORE;
	if (call->verb->other == add_job || verb_conditions(call->options) != 0)
		skills |= SKILL_JOB_STAMPS;
	return skills;
}

bool verb_takes(const struct verb *verb, size_t count)
{
	size_t wanted = strlen(verb->spec);

	return count == wanted || (verb->repeats && count > wanted);
}

/* ---- operands ---- */

static bool complain(struct verb_call *call, const char *text, const char *what)
{
	char shown[VALUES_SHOWN_SIZE];

	values_quote(bytes_of_text(text), shown);
	snprintf(call->problem, sizeof call->problem, "'%s' is not %s", shown, what);
	return false;
}

static bool parse_part(struct verb_call *call, enum part which, struct bytes text, struct buffer *out)
{
	enum type type = call->shape->type[which];

	buffer_clear(out);
	if (values_parse_part(which, type, text, out) == OK)
		return true;
	values_explain("", type, text, call->problem);
	return false;
}

static bool parse_number(struct verb_call *call, const char *text, uint64_t *out)
{
	struct buffer stored = {0};
	bool fits = type_from_text(TYPE_U64, bytes_of_text(text), &stored) == OK;

	if (fits)
		*out = type_get_u64(stored.data);
	buffer_fini(&stored);
	return fits || complain(call, text, "a number");
}

/* LOW..HIGH excludes HIGH, LOW..=HIGH includes it; either end may be left out. */
static bool parse_range(struct verb_call *call, const char *text)
{
	const char *dots = strstr(text, ".."), *high;

	if (!dots)
		return complain(call, text, "a range LOW..HIGH");
	high = dots + 2;
	call->range = (struct pqueue_range){.from = PQUEUE_UNBOUNDED, .to = PQUEUE_UNBOUNDED};
	if (*high != '\0')
		call->range.to = *high == '=' ? PQUEUE_INCLUDED : PQUEUE_EXCLUDED;
	high += *high == '=';
	if (dots != text) {
		call->range.from = PQUEUE_INCLUDED;
		if (!parse_part(call, PART_PRIORITY, bytes_of(text, (size_t)(dots - text)), &call->from))
			return false;
	}
	return call->range.to == PQUEUE_UNBOUNDED || parse_part(call, PART_PRIORITY, bytes_of_text(high), &call->to);
}

/* Reads the operands of the next request. Returns false if one is invalid. */
static bool read_operands(struct verb_call *call)
{
	const struct verb *verb = call->verb;
	const struct verb_options *options = call->options;
	bool one_by_one = verb->repeats && !verb->writes;
	size_t end = one_by_one ? call->asked + 1 : call->count;

	for (size_t i = one_by_one ? call->asked : 0; i < end; i++) {
		const char *text = call->operand[i];
		size_t at = verb->repeats ? 0 : i;
		char letter = verb->spec[at];
		bool is_input = i + 1 == call->count && options->input && strcmp(text, "-") == 0;
		struct bytes given = is_input ? *options->input : text_of(text, call->operand_size ? call->operand_size[i] : 0);
		enum part which = letter == 'k' ? PART_KEY : letter == 'v' ? PART_VALUE : PART_PRIORITY;

		if (letter == 'n' ? !parse_number(call, text, &call->number[at]) : letter == 'r' ? !parse_range(call, text)
				: !parse_part(call, which, given, &call->part[which]))
			return false;
		if (verb->repeats && verb->writes)
			sequence_put(&call->many, buffer_bytes(&call->part[which]));
		else if (at < 2)
			call->given[at] = which;
	}
	if (verb->other == add_job && call->shape->type[PART_KEY] == TYPE_BOOL) {
		snprintf(call->problem, sizeof call->problem, VERB_NO_NEW_KEYS);
		return false;
	}
	if (verb->other == swap && call->shape->kind == COLLECTION_PQUEUE && !options->from)
		return complain(call, "--absent", "valid for a queue: a new entry needs a priority");
	return (!options->from || parse_part(call, PART_VALUE, text_of(options->from, options->from_size), &call->from)) &&
		(!options->to || parse_part(call, PART_VALUE, text_of(options->to, options->to_size), &call->to));
}

/* With --ttl: put and add of one entry, and cas. */
static void encode_for(const struct verb_call *call, struct buffer *out)
{
	struct bytes key = buffer_bytes(&call->part[PART_KEY]), many = buffer_bytes(&call->many);
	struct buffer command = {0};

	if (call->verb->other == swap) {
		swap(call, &command);
		lease_with_lifetime(out, (uint64_t)call->options->ttl, buffer_bytes(&command));
		buffer_fini(&command);
		return;
	}
	if (call->verb->repeats)
		(void)sequence_next(&many, &key);
	lease_put_ttl(out, key, buffer_bytes(&call->part[PART_VALUE]), (uint64_t)call->options->ttl);
}

static void encode(const struct verb_call *call, struct buffer *out)
{
	const struct verb *verb = call->verb;
	struct bytes first = buffer_bytes(&call->part[call->given[0]]), second = buffer_bytes(&call->part[call->given[1]]);

	if (call->options->ttl > 0)
		encode_for(call, out);
	else if (verb->bare)
		verb->bare(out);
	else if (verb->part)
		verb->part(out, *verb->spec == '\0' ? prefix_of(call) : verb->repeats && verb->writes ? buffer_bytes(&call->many) : first);
	else if (verb->parts)
		verb->parts(out, first, second);
	else if (verb->number)
		verb->number(out, call->number[0]);
	else if (verb->numbers)
		verb->numbers(out, call->number[0], call->number[1]);
	else
		verb->other(call, out);
}

bool verb_next(struct verb_call *call, struct buffer *request)
{
	size_t requests = call->verb->repeats && !call->verb->writes ? call->count : 1;

	if (call->ended || (!call->pages.resumes && call->asked == requests))
		return false;
	call->problem[0] = '\0';
	if (call->verb->next) {
		snprintf(call->problem, sizeof call->problem, "'%s' works only as a subcommand", call->verb->name);
		call->ended = true;
		return false;
	}
	if (!call->pages.resumes && !read_operands(call)) {
		call->ended = true;
		return false;
	}
	if (call->asked == 0)
		call->pages = (struct collection_pages){.shape = call->shape, .prefix = prefix_of(call),
			.only_keys = strcmp(call->verb->name, "keys") == 0, .descending = call->options->descending};
	if (!call->pages.resumes)
		call->asked++;
	encode(call, request);
	return true;
}

void verb_fini(struct verb_call *call)
{
	for (unsigned i = 0; i < PARTS; i++)
		buffer_fini(&call->part[i]);
	buffer_fini(&call->many);
	buffer_fini(&call->from);
	buffer_fini(&call->to);
	pages_fini(&call->pages);
}
