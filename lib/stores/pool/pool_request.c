/* pool_request.c - see pool_request.h. */
#include "stores/pool/pool_request.h"

#include <string.h>

#include "core/wire/fields.h"
#include "stores/pool/pool_adoption.h"
#include "stores/pool/pool_edit.h"
#include "stores/pool/pool_moves.h"
#include "stores/pool/pool_retirement.h"

#define REQUEST_FIELDS 4U
#define ANSWER_FIELDS 4U

/* ---- encoding ---- */

static const struct field_row request_fields[] = {
	FIELD_NUMBER(10, struct pool_request, edited, UINT32_MAX),
	FIELD_NUMBER(11, struct pool_request, edit_index, UINT64_MAX),
	FIELDS_END,
};

static const struct field_row answer_fields[] = {
	FIELD_TEXT(1, struct pool_answer, census.names[OBSTACLE_DOWN]),
	FIELD_TEXT(2, struct pool_answer, census.names[OBSTACLE_TAG]),
	FIELD_TEXT(3, struct pool_answer, census.names[OBSTACLE_PERMISSION]),
	FIELD_TEXT(4, struct pool_answer, census.names[OBSTACLE_DRAIN]),
	FIELD_TEXT(5, struct pool_answer, census.names[OBSTACLE_ROOM]),
	FIELD_TEXT(6, struct pool_answer, census.names[OBSTACLE_NAME]),
	FIELDS_END,
};

void pool_request_encode(const struct pool_request *request, struct buffer *out)
{
	cbor_put_array(out, REQUEST_FIELDS + fields_are_set(request_fields, request));
	cbor_put_uint(out, request->verb);
	pool_spec_put(out, &request->spec);
	cbor_put_uint(out, request->generation);
	cbor_put_id(out, &request->peer);
	fields_put(out, request_fields, request);
}

enum error pool_request_decode(struct bytes encoded, struct pool_request *out)
{
	struct cbor in;
	size_t left = cbor_init_list(&in, encoded, REQUEST_FIELDS + 1) - REQUEST_FIELDS;

	*out = (struct pool_request){0};
	out->verb = (enum pool_verb)cbor_uint_up_to(&in, POOL_ADOPT);
	pool_spec_get(&in, &out->spec);
	out->generation = cbor_uint(&in);
	out->peer = cbor_id(&in);
	fields_get(&in, left, request_fields, out);
	if (cbor_end(&in) != OK || out->verb < POOL_CREATE || (out->verb == POOL_CREATE && !pool_spec_is_valid(&out->spec)) ||
		(out->verb == POOL_SCALE && out->spec.replicas % 2 == 0 && (out->spec.replicas != 0 || out->edited == 0)))
		return ERROR_MALFORMED;
	return OK;
}

void pool_answer_encode(const struct pool_answer *answer, struct buffer *out)
{
	cbor_put_array(out, ANSWER_FIELDS + fields_are_set(answer_fields, answer));
	cbor_put_uint(out, answer->verdict);
	cbor_put_uint(out, answer->census.replicas);
	cbor_put_array(out, POOL_OBSTACLES);
	for (size_t i = 0; i < POOL_OBSTACLES; i++)
		cbor_put_uint(out, answer->census.daemons[i]);
	cbor_put_array(out, answer->records);
	for (size_t i = 0; i < answer->records; i++) {
		struct buffer record = {0};

		pool_record_encode(&answer->record[i], &record);
		cbor_put_buffer(out, &record);
	}
	fields_put(out, answer_fields, answer);
}

static size_t records_needed(enum pool_verdict verdict)
{
	if (verdict == POOL_IS_AMBIGUOUS)
		return 2;
	return verdict == POOL_FOUND || verdict == POOL_DIFFERS || verdict == POOL_HOST_IS_DOWN || verdict == POOL_NEEDS_EDIT ||
		(verdict >= POOL_AWAITS_FOUNDERS && verdict <= POOL_AWAITS_MOVES);
}

enum error pool_answer_decode(struct bytes encoded, struct pool_answer *out)
{
	struct cbor in;
	size_t left = cbor_init_list(&in, encoded, ANSWER_FIELDS + 1) - ANSWER_FIELDS;

	memset(out, 0, sizeof *out);
	out->verdict = (enum pool_verdict)cbor_uint_up_to(&in, POOL_NOT_EMPTY - 1);
	out->census.replicas = (uint8_t)cbor_uint_up_to(&in, POOL_REPLICAS_MAX);
	cbor_array_of(&in, POOL_OBSTACLES);
	for (size_t i = 0; i < POOL_OBSTACLES; i++)
		out->census.daemons[i] = cbor_uint(&in);
	out->records = cbor_array(&in, POOL_ANSWER_RECORDS);
	for (size_t i = 0; i < out->records; i++)
		if (pool_record_decode(cbor_bytes(&in), &out->record[i]) != OK)
			cbor_fail(&in);
	fields_get(&in, left, answer_fields, out);
	return out->records < records_needed(out->verdict) ? ERROR_MALFORMED : cbor_end(&in);
}

/* ---- the member ---- */

/* spec: NULL for the records of all names. */
static void find_records(const struct registry *registry, const struct pool_spec *spec, size_t from, struct pool_answer *out)
{
	for (size_t n = from; n < registry_count(registry) && out->records < POOL_ANSWER_RECORDS; n++) {
		struct pool_record *record = &out->record[out->records];

		out->records += registry_at(registry, n, record) && (!spec || pool_spec_same_name(spec, &record->spec));
	}
}

/* Keeps the records with the types of the request, if it has any. Returns false, and changes nothing, if none has them. */
static bool select_types(const struct pool_spec *spec, struct pool_answer *found)
{
	size_t kept = 0;

	for (size_t i = 0; i < found->records; i++)
		if (spec->types[0] == '\0' || strcmp(spec->types, found->record[i].spec.types) == 0)
			found->record[kept++] = found->record[i];
	if (kept > 0)
		found->records = kept;
	return kept > 0;
}

static enum pool_verdict judge_existing(const struct pool_spec *spec, const struct pool_answer *found)
{
	const struct pool_record *record = &found->record[0];

	if (found->records > 1)
		return POOL_IS_AMBIGUOUS;
	if (record->phase == POOL_DESTROYING)
		return POOL_AWAITS_DELETION;
	if (record->phase == POOL_CHECKING)
		return POOL_AWAITS_CHECK;
	if (pool_spec_difference(spec, &record->spec))
		return POOL_DIFFERS;
	return record->phase == POOL_FOUNDING ? POOL_AWAITS_FOUNDERS : POOL_DONE;
}

static enum pool_verdict judge_absent(const struct pool_view *view, enum pool_verdict if_free)
{
	return view->name_use == NAME_IS_SERVED    ? POOL_IS_SERVED
		: view->name_use == NAME_IS_PLACED ? POOL_AWAITS_RECORD
						   : if_free;
}

static enum pool_verdict decide_create(const struct registry *registry, const struct pool_view *view,
	const struct pool_spec *spec, struct pool_answer *answer, struct registry_changes *changes)
{
	struct pool_record record = {.generation = view->random, .spec = *spec, .changed_at = view->wall};

	find_records(registry, spec, 0, answer);
	if (answer->records > 0)
		return judge_existing(spec, answer);
	if (view->name_use != NAME_IS_FREE)
		return judge_absent(view, POOL_NEEDS_CHANGE);
	record.has_default_replicas = spec->replicas == 0;
	if (record.spec.replicas == 0)
		record.spec.replicas = pool_plan_default_replicas(view->candidate, view->count, view->expect);
	if (!pool_plan(registry, view->candidate, view->count, &record, &answer->census))
		return POOL_LACKS_HOSTS;
	registry_put(changes, registry, &record, IF_NONE_ADDED);
	return POOL_NEEDS_CHANGE;
}

static enum pool_verdict decide_adoption(const struct registry *registry, const struct pool_view *view,
	const struct pool_spec *spec, struct pool_answer *answer, struct registry_changes *changes)
{
	struct pool_served served = {0};

	find_records(registry, spec, 0, answer);
	if (answer->records > 0 && !select_types(spec, answer))
		return POOL_DIFFERS;
	if (answer->records > 0) {
		enum pool_verdict verdict = judge_existing(&answer->record[0].spec, answer);

		return verdict == POOL_DONE && pool_record_has_line(&answer->record[0], LINE_IN_FORCE) ? POOL_AWAITS_ADOPTION
												       : verdict;
	}
	registry->planner->find_served(registry->planner->self, spec, &served);
	if (spec->types[0] != '\0' && strcmp(spec->types, served.spec.types) != 0)
		served.state = SERVED_ELSEWHERE;
	if (served.state == SERVED_ELSEWHERE && view->name_use == NAME_IS_PLACED)
		return POOL_AWAITS_RECORD;
	if (served.unconfirmed) {
		struct pool_record record = *served.unconfirmed;

		record.phase = POOL_LIVE;
		record.changed_at = view->wall;
		registry_put(changes, registry, &record, IF_NONE_ADDED);
		return POOL_NEEDS_CHANGE;
	}
	enum pool_verdict verdict = pool_adoption_plan(registry, view, &served, &answer->record[0]);

	answer->records = verdict == POOL_AWAITS_MEMBERS;
	if (verdict == POOL_NEEDS_CHANGE)
		registry_put(changes, registry, &answer->record[0], IF_NONE_ADDED);
	return verdict;
}

static enum pool_verdict decide_scale(const struct registry *registry, const struct pool_request *request,
	struct pool_answer *answer)
{
	enum pool_phase phase = answer->record[0].phase;

	if (phase != POOL_LIVE)
		return phase == POOL_CHECKING ? POOL_AWAITS_CHECK : POOL_AWAITS_FOUNDERS;
	return pool_edit_decide(registry, request, answer);
}

/* POOL_SCALE, and both kinds of destruction. */
static enum pool_verdict decide_change(const struct registry *registry, const struct pool_view *view,
	const struct pool_request *request, struct pool_answer *answer, struct registry_changes *changes)
{
	struct pool_record record;

	if (request->generation == 0) {
		find_records(registry, &request->spec, 0, answer);
		if (answer->records == 0)
			return judge_absent(view, POOL_NOT_FOUND);
		return select_types(&request->spec, answer) ? POOL_FOUND : POOL_DIFFERS;
	}
	if (tombstones_have(&registry->tombstones, request->generation))
		return request->verb == POOL_SCALE ? POOL_NOT_FOUND : POOL_DONE;
	if (!registry_get(registry, request->generation, &record))
		return POOL_AWAITS_RECORD;
	/* The client's permission was checked for that text, so another spelling of the name does not count. */
	if (strcmp(record.spec.kind, request->spec.kind) != 0 || strcmp(record.spec.name, request->spec.name) != 0)
		return POOL_NOT_FOUND;
	answer->record[answer->records++] = record;
	if (record.phase == POOL_DESTROYING)
		return POOL_AWAITS_DELETION;
	if (pool_record_has_line(&record, LINE_IGNORED) &&
		(request->verb != POOL_SCALE || pool_record_count_staying(&record) != request->spec.replicas ||
			record.spec.replicas != request->spec.replicas))
		return POOL_AWAITS_LINES;
	if (request->verb == POOL_SCALE)
		return decide_scale(registry, request, answer);
	bool needs_check = request->verb == POOL_DESTROY && !pool_retirement_is_released(&record);

	if (needs_check && record.phase != POOL_LIVE)
		return record.phase == POOL_CHECKING ? POOL_AWAITS_CHECK : POOL_IS_UNFOUNDED;
	record.phase = needs_check ? POOL_CHECKING : POOL_DESTROYING;
	if (request->verb == POOL_DESTROY && !needs_check)
		record.destruction = DESTRUCTION_OF_UNUSED;
	record.changed_at = tombstones_next_time(&registry->tombstones, view->wall);
	registry_put(changes, registry, &record, IF_UNCHANGED);
	return POOL_NEEDS_CHANGE;
}

/* Whether a move of this store is under way or due, and can end. */
static bool is_advancing(struct move_planner *planner, struct pool_record record)
{
	if (record.phase != POOL_LIVE || !pool_record_is_moving(&record) || !move_has_quorum(planner->registry, &record))
		return false;
	return move_plan_repair(planner, &record) != MOVE_LACKS_HOST;
}

/* It is done when each store that can replace the host has done so. */
static enum pool_verdict decide_removal(struct move_planner *planner, const struct id *peer, struct pool_answer *answer,
	struct registry_changes *changes)
{
	const struct registry *registry = planner->registry;
	struct pool_record record;

	for (size_t n = 0; n < registry_count(registry); n++) {
		size_t at = registry_at(registry, n, &record) ? pool_record_find(&record, peer) : POOL_HOSTS_MAX;

		if (at == POOL_HOSTS_MAX || at == record.hosts || record.host[at].state == POOL_HOST_DELETED)
			continue;
		if (record.host[at].state != POOL_HOST_REMOVED) {
			record.host[at].state = POOL_HOST_REMOVED;
			registry_put(changes, registry, &record, IF_UNCHANGED);
		} else if (answer->records == 0 && is_advancing(planner, record)) {
			answer->record[answer->records++] = record;
		}
	}
	return changes->count > 0 ? POOL_NEEDS_CHANGE : answer->records > 0 ? POOL_AWAITS_MOVES : POOL_DONE;
}

static enum pool_verdict balance_verdict(struct move_planner *planner, enum move_verdict verdict,
	const struct pool_record *record)
{
	if (verdict == MOVE_WAITS || (verdict != MOVE_AWAITS_LINES && is_advancing(planner, *record)))
		return POOL_AWAITS_MOVES;
	return verdict == MOVE_AWAITS_LINES ? POOL_AWAITS_LINES : verdict == MOVE_HOST_IS_DOWN ? POOL_HOST_IS_DOWN : POOL_DONE;
}

/* A store that must be left out is reported once all others have moved. */
static enum pool_verdict decide_balance(struct move_planner *planner, struct pool_answer *answer,
	struct registry_changes *changes)
{
	const struct registry *registry = planner->registry;
	enum pool_verdict result = POOL_DONE;
	struct pool_record record;

	for (size_t n = 0; n < registry_count(registry); n++) {
		if (!registry_at(registry, n, &record))
			continue;
		enum move_verdict move = move_plan_balance(planner, &record);

		if (move == MOVE_PLANNED) {
			registry_put(changes, registry, &record, IF_UNCHANGED);
		} else if (result != POOL_AWAITS_MOVES) {
			enum pool_verdict verdict = balance_verdict(planner, move, &record);

			if (verdict == POOL_DONE)
				continue;
			result = verdict;
			answer->record[0] = record;
			answer->records = 1;
		}
	}
	return changes->count > 0 ? POOL_NEEDS_CHANGE : result;
}

static enum pool_verdict decide_moves(const struct registry *registry, const struct pool_request *request,
	struct pool_answer *answer, struct registry_changes *changes)
{
	struct move_planner planner;

	move_planner_init(&planner, registry);
	enum pool_verdict verdict = request->verb == POOL_REBALANCE ? decide_balance(&planner, answer, changes)
								    : decide_removal(&planner, &request->peer, answer, changes);

	move_planner_fini(&planner);
	return verdict;
}

void pool_request_decide(const struct registry *registry, const struct pool_request *request, struct pool_answer *answer,
	struct registry_changes *changes)
{
	struct pool_view view;

	memset(answer, 0, sizeof *answer);
	if (request->verb == POOL_LIST) {
		find_records(registry, NULL, registry_rank(registry, request->generation), answer);
		answer->verdict = answer->records == POOL_ANSWER_RECORDS ? POOL_FOUND : POOL_DONE;
		return;
	}
	registry->planner->look(registry->planner->self, &request->spec, FOR_REQUEST, &view);
	if (view.is_split)
		answer->verdict = POOL_IS_SPLIT;
	else if (request->verb == POOL_CREATE)
		answer->verdict = decide_create(registry, &view, &request->spec, answer, changes);
	else if (request->verb == POOL_ADOPT)
		answer->verdict = decide_adoption(registry, &view, &request->spec, answer, changes);
	else if (request->verb == POOL_REMOVE_HOST || request->verb == POOL_REBALANCE)
		answer->verdict = decide_moves(registry, request, answer, changes);
	else
		answer->verdict = decide_change(registry, &view, request, answer, changes);
}

/* ---- the client ---- */

enum pool_verdict pool_progress_on_answer(struct pool_progress *progress, const struct pool_answer *answer)
{
	struct pool_request *request = &progress->request;

	if (answer->verdict == POOL_FOUND && request->verb == POOL_LIST) {
		request->generation = answer->record[answer->records - 1].generation + 1;
		return request->generation == 0 ? POOL_DONE : POOL_FOUND;
	}
	if (answer->verdict == POOL_FOUND && answer->records > 1)
		return POOL_IS_AMBIGUOUS;
	if (answer->verdict == POOL_FOUND)
		request->generation = answer->record[0].generation;
	/* The store's leader has set the phase back. */
	if (answer->verdict == POOL_NEEDS_CHANGE && request->verb == POOL_DESTROY && progress->change == PROGRESS_APPLIED)
		return POOL_NOT_EMPTY;
	return answer->verdict;
}

void pool_progress_on_result(struct pool_progress *progress, enum error reason, struct bytes result)
{
	if (reason == OK && registry_applied(result) > 0)
		progress->change = PROGRESS_APPLIED;
	else if (reason != OK && reason != ERROR_BUSY && reason != ERROR_OLDER_MEMBER && progress->change == PROGRESS_UNSENT)
		progress->change = PROGRESS_UNKNOWN;
}

bool pool_verdict_is_final(enum pool_verdict verdict)
{
	return verdict == POOL_DONE || verdict >= POOL_IS_SPLIT;
}
