/*
 * verbs.c - the requests of the verbs. verbs_answer.c handles the answers.
 */
#include "program/verbs/verbs_internal.h"

#include <stdio.h>
#include <string.h>

#include "program/verbs/collection_value.h"
#include "program/verbs/job_text.h"
#include "program/values/values.h"
#include "stores/collections/lease.h"
#include "stores/collections/map_wire.h"
#include "stores/collections/pqueue_control.h"
#include "stores/collections/pqueue_gated.h"
#include "stores/collections/pqueue_intake.h"
#include "stores/collections/sequence.h"
#include "stores/collections/vec_wire.h"
#include "stores/outcomes/outcome_wire.h"

#define LOOKUPS_SIZE_MAX (64u * 1024)   /* bytes of a batch with more than one lookup */

/* ---- requests that need more than operands ---- */

static struct bytes text_of(const char *text, size_t size)
{
	return size > 0 ? bytes_of(text, size) : bytes_of_text(text);
}

static struct bytes prefix_of(const struct verb_call *call)
{
	return call->options->prefix ? text_of(call->options->prefix, call->options->prefix_size) : bytes_of(NULL, 0);
}

void verb_encode_list(const struct verb_call *call, struct buffer *out)
{
	pages_ask_again(&call->pages, out);
}

void verb_encode_swap(const struct verb_call *call, struct buffer *out)
{
	value_swap(call->shape, &(struct value_swap){.key = buffer_bytes(&call->part[PART_KEY]), .was_there = call->options->from != NULL,
		.before = buffer_bytes(&call->from), .after = buffer_bytes(&call->to), .removes = !call->options->to}, out);
}

void verb_encode_insert(const struct verb_call *call, struct buffer *out)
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

const char *verb_push_conflict(const struct push_conditions *push)
{
	if (push->replace && push->if_absent)
		return "--replace and --if-absent cannot be combined";
	return push->evict && push->no_evict ? "--evict and --no-evict cannot be combined" : NULL;
}

unsigned verb_conditions(const struct verb_options *options)
{
	return (options->push.if_absent ? PQUEUE_IF_ABSENT : 0u) | (options->push.evict ? 0u : PQUEUE_NO_EVICT);
}

static bool compares_job(const struct verb_call *call)
{
	return call->verb->other == verb_encode_push && !call->options->push.replace && !call->options->push.if_absent;
}

bool verb_shows_state(const struct verb_call *call)
{
	const struct columns *columns = &call->options->columns;

	return call->verb->other == verb_encode_job &&
		(columns->count > 0 ? job_text_has_details(columns) : call->options->form == VERB_JSON);
}

bool verb_has_plan(const struct verb_options *options)
{
	return options->at > 0 || options->every > 0;
}

bool verb_needs_upgrade(const struct verb_call *call)
{
	return verb_has_plan(call->options) || (verb_is_increment(call->verb) && call->options->ttl > 0);
}

bool verb_wants_upgrade(const struct verb_call *call)
{
	return verb_needs_upgrade(call) || call->verb->other == verb_encode_job;
}

void verb_add_plan(const struct verb_options *options, struct buffer *command)
{
	struct buffer push = *command, records = {0};

	if (!verb_has_plan(options))
		return;
	*command = (struct buffer){0};
	outcome_add_record(&records, &(struct job_record){.at = options->at, .every = options->every});
	outcome_push(command, 0, buffer_bytes(&records), buffer_bytes(&push));
	buffer_fini(&records);
	buffer_fini(&push);
}

void verb_encode_job(const struct verb_call *call, struct buffer *out)
{
	struct bytes key = buffer_bytes(&call->part[PART_KEY]);

	if (verb_shows_state(call))
		(call->is_upgraded ? outcome_get_job : pqueue_get_status)(out, key);
	else
		(call->is_upgraded ? pqueue_get_status : pqueue_get)(out, key); /* only the first finds a done job */
}

void verb_encode_push(const struct verb_call *call, struct buffer *out)
{
	unsigned conditions = verb_conditions(call->options) | (compares_job(call) ? PQUEUE_ABSENT_OR_EQUAL : 0u);
	bool is_wrapped = conditions != 0 || verb_has_plan(call->options);
	struct buffer plain = {0};

	plain_push(call, is_wrapped ? &plain : out);
	if (is_wrapped)
		pqueue_push_with(out, conditions, buffer_bytes(&plain));
	verb_add_plan(call->options, out);
	buffer_fini(&plain);
}

void verb_encode_add(const struct verb_call *call, struct buffer *out)
{
	struct buffer values = {0};

	sequence_put(&values, buffer_bytes(&call->part[PART_VALUE]));
	pqueue_add(out, &(struct pqueue_addition){.conditions = verb_conditions(call->options), .values = buffer_bytes(&values),
		.priority = buffer_bytes(&call->part[PART_PRIORITY]), .delay = (uint64_t)call->options->delay});
	verb_add_plan(call->options, out);
	buffer_fini(&values);
}

void verb_encode_take(const struct verb_call *call, struct buffer *out)
{
	(call->options->highest ? pqueue_take_max : pqueue_take_min)(out);
}

void verb_encode_range(const struct verb_call *call, struct buffer *out)
{
	struct pqueue_range range = call->range;

	range.low = buffer_bytes(&call->from);
	range.high = buffer_bytes(&call->to);
	pqueue_remove_range(out, &range);
}

/* ---- kinds of verbs ---- */

bool verb_is_list(const struct verb *verb)
{
	return verb->other == verb_encode_list;
}

bool verb_is_swap(const struct verb *verb)
{
	return verb->other == verb_encode_swap;
}

bool verb_is_push(const struct verb *verb)
{
	return verb->other == verb_encode_push || verb->other == verb_encode_add;
}

bool verb_can_batch(const struct verb_call *call)
{
	return call->verb->repeats && !call->verb->writes && call->count > 1;
}

static bool uses_revisions(const struct verb_call *call)
{
	return call->options->revision.is_shown || call->options->revision.required;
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

bool verb_check_prefix(const struct collection_shape *shape, struct bytes prefix, char problem[VALUES_PROBLEM_SIZE])
{
	if (prefix.size == 0 || type_size(shape->type[PART_KEY]) == 0)
		return true;
	snprintf(problem, VALUES_PROBLEM_SIZE, "a prefix cannot select keys of type %s; omit it, and filter the output",
		type_name(shape->type[PART_KEY]));
	return false;
}

bool verb_read_operands(struct verb_call *call)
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
	if (!verb_check_prefix(call->shape, prefix_of(call), call->problem))
		return false;
	if (options->revision.required && call->count > strlen(verb->spec)) {
		snprintf(call->problem, sizeof call->problem, "a revision can be required for only one key; use txn for several");
		return false;
	}
	if (options->revision.required && !parse_number(call, options->revision.required, &call->number[0]))
		return false;
	if (verb->other == verb_encode_add && call->shape->type[PART_KEY] == TYPE_BOOL) {
		snprintf(call->problem, sizeof call->problem, VERB_NO_NEW_KEYS);
		return false;
	}
	if (verb->other == verb_encode_swap && call->shape->kind == COLLECTION_PQUEUE && !options->from)
		return complain(call, "--absent", "valid for a queue: a new entry needs a priority");
	return (!options->from || parse_part(call, PART_VALUE, text_of(options->from, options->from_size), &call->from)) &&
		(!options->to || parse_part(call, PART_VALUE, text_of(options->to, options->to_size), &call->to));
}

/* With --ttl: put and add of one entry, and cas. */
static void encode_for(const struct verb_call *call, struct buffer *out)
{
	struct bytes key = buffer_bytes(&call->part[PART_KEY]), many = buffer_bytes(&call->many);
	struct buffer command = {0};

	if (call->verb->other == verb_encode_swap) {
		verb_encode_swap(call, &command);
		lease_with_lifetime(out, (uint64_t)call->options->ttl, buffer_bytes(&command));
		buffer_fini(&command);
		return;
	}
	if (call->verb->repeats)
		(void)sequence_next(&many, &key);
	lease_put_ttl(out, key, buffer_bytes(&call->part[PART_VALUE]), (uint64_t)call->options->ttl);
}

/* With revisions, put and del are transactions. */
static void encode_revised(const struct verb_call *call, struct buffer *out)
{
	struct map_txn txn = {.ttl = (uint64_t)call->options->ttl, .wants_revision = true};
	struct bytes key = buffer_bytes(&call->part[PART_KEY]);
	uint8_t required[TYPE_NUMBER_SIZE];

	if (!call->verb->writes) {
		map_get_revision(out, key);
		return;
	}
	type_put_u64(call->number[0], required);
	if (call->options->revision.required)
		map_step_put(&txn.steps, &(struct map_step){MAP_STEP_REVISION, key, bytes_of(required, sizeof required)});
	map_step_put(&txn.steps, &(struct map_step){call->verb->parts == map_put ? MAP_STEP_PUT : MAP_STEP_DELETE, key,
		buffer_bytes(&call->part[PART_VALUE])});
	map_txn_encode(&txn, out);
	buffer_fini(&txn.steps);
}

static void encode(const struct verb_call *call, struct buffer *out)
{
	const struct verb *verb = call->verb;
	struct bytes first = buffer_bytes(&call->part[call->given[0]]), second = buffer_bytes(&call->part[call->given[1]]);

	if (uses_revisions(call) && !verb_is_list(verb))
		encode_revised(call, out);
	else if (call->options->ttl > 0 && !verb_is_increment(verb))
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

/* The first operand has been read. The batch ends before an invalid one, which is reported when its turn comes. */
static void encode_lookups(struct verb_call *call, struct buffer *out)
{
	struct buffer lookups = {0}, one = {0};
	size_t first = call->asked;

	do {
		buffer_clear(&one);
		encode(call, &one);
		if (lookups.size > 0 && lookups.size + one.size > LOOKUPS_SIZE_MAX)
			break;
		sequence_put(&lookups, buffer_bytes(&one));
	} while (++call->asked < call->count && call->asked - first < EXPORT_LOOKUPS_MAX && verb_read_operands(call));
	export_lookups(out, buffer_bytes(&lookups));
	call->asked = first;
	call->problem[0] = '\0';
	buffer_fini(&lookups);
	buffer_fini(&one);
}

bool verb_next(struct verb_call *call, struct buffer *request)
{
	size_t requests = call->verb->repeats && !call->verb->writes ? call->count : 1;

	if (call->respelling == RESPELLING_READS) {
		value_query(call->shape, buffer_bytes(&call->part[PART_KEY]), request);
		return true;
	}
	if (verb_is_midway(call) && call->asked > 0 && !call->ended) {
		call->respelling = RESPELLING_NONE;
		encode(call, request);
		return true;
	}
	if (call->ended || (!call->pages.resumes && call->asked == requests))
		return false;
	call->problem[0] = '\0';
	if (!call->pages.resumes && !verb_read_operands(call)) {
		call->ended = true;
		return false;
	}
	if (call->batches) {
		encode_lookups(call, request);
		return true;
	}
	if (call->asked == 0)
		call->pages = (struct collection_pages){.shape = call->shape, .prefix = prefix_of(call),
			.only_keys = strcmp(call->verb->row.name, "keys") == 0, .descending = call->options->descending,
			.with_revisions = call->options->revision.is_shown};
	if (!call->pages.resumes)
		call->asked++;
	encode(call, request);
	return true;
}

bool verb_proposes(const struct verb_call *call)
{
	return call->verb->writes && call->respelling != RESPELLING_READS;
}

bool verb_is_midway(const struct verb_call *call)
{
	return call->respelling != RESPELLING_NONE;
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
