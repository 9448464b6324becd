/*
 * collection_pages.c - see collection_pages.h.
 */
#include "program/verbs/collection_pages.h"

#include "stores/collections/cell_wire.h"
#include "stores/collections/lease.h"
#include "stores/collections/map_wire.h"
#include "stores/collections/once_wire.h"
#include "stores/collections/pqueue_wire.h"
#include "stores/collections/result.h"
#include "stores/collections/sequence.h"
#include "stores/collections/set_wire.h"
#include "stores/collections/vec_wire.h"
#include "stores/outcomes/outcome_wire.h"

void pages_select_jobs(struct collection_pages *pages, enum pqueue_selection selection, enum pages_detail wanted)
{
	pages->selection = selection;
	pages->list = selection == PQUEUE_FAILED_JOBS ? PAGES_FAILED : selection == PQUEUE_DONE_JOBS ? PAGES_DONE : PAGES_TAKEN;
	pages->last_list = pages->list;
	if (wanted == PAGES_ONLY_COUNT) {
		pages->detail = PAGES_ONLY_COUNT;
	} else if (selection == PQUEUE_DELAYED_JOBS) {
		pages->detail = PAGES_WITH_DELAYS;
		pages->with_states = wanted == PAGES_WITH_RECORDS;
	} else if (selection == PQUEUE_FAILED_JOBS) {
		pages->detail = wanted == PAGES_PLAIN ? PAGES_PLAIN : PAGES_WITH_ERRORS;
	} else {
		pages->with_states = selection != PQUEUE_TAKEN_JOBS || wanted == PAGES_WITH_RECORDS;
	}
}

static void encode(const struct collection_pages *pages, struct buffer *query)
{
	struct bytes after = buffer_bytes(&pages->after_key);

	if (pages->list != PAGES_READY) {
		if (pages->detail == PAGES_ONLY_COUNT)
			pqueue_count(query, pages->selection);
		else if (pages->list == PAGES_DONE)
			outcome_list_done(query, pages->resumes ? &after : NULL);
		else if (pages->detail == PAGES_WITH_DELAYS)
			pqueue_list_delayed(query, pages->resumes ? &after : NULL);
		else if (pages->detail == PAGES_WITH_ERRORS)
			pqueue_list_errors(query, pages->resumes ? &after : NULL);
		else if (pages->resumes && after.size == 0)
			lease_list_after_empty(query, pages->list == PAGES_FAILED);
		else
			lease_list(query, pages->list == PAGES_FAILED, pages->resumes ? after : bytes_of(NULL, 0));
		return;
	}
	switch (pages->shape->kind) {
	case COLLECTION_MAP:
		map_list(query, &(struct map_list){.prefix = pages->prefix, .resumes = pages->resumes, .after = after,
			.limit = pages->limit, .parts = pages->only_keys ? MAP_KEYS : pages->with_revisions ? MAP_REVISED_PAIRS : MAP_PAIRS});
		break;
	case COLLECTION_SET:
		set_list(query, &(struct set_list){.prefix = pages->prefix, .resumes = pages->resumes, .after = after,
			.limit = pages->limit});
		break;
	case COLLECTION_VEC:
		vec_list(query, pages->index, 0);
		break;
	case COLLECTION_CELL:
		cell_get(query);
		break;
	case COLLECTION_ONCE:
		once_get(query);
		break;
	case COLLECTION_PQUEUE:
		pqueue_list(query, &(struct pqueue_list){.resumes = pages->resumes, .after_key = after,
			.after_priority = buffer_bytes(&pages->after_priority), .descending = pages->descending});
		break;
	case COLLECTION_KINDS:
		break;
	}
}

void pages_ask_again(const struct collection_pages *pages, struct buffer *query)
{
	struct buffer list = {0};

	encode(pages, pages->with_states ? &list : query);
	if (pages->with_states)
		export_with_states(query, buffer_bytes(&list));
	buffer_fini(&list);
}

bool pages_ask(struct collection_pages *pages, struct buffer *query)
{
	if (pages->asked && !pages->resumes) {
		if (pages->shape->kind != COLLECTION_PQUEUE || pages->list == pages->last_list)
			return false;
		pages->list++;
	}
	if (!pages->asked)
		pages->index = pages->from;
	pages_ask_again(pages, query);
	return true;
}

static bool next_entry(const struct collection_pages *pages, struct bytes *rest, struct bytes part[PARTS])
{
	const struct collection_shape *shape = pages->shape;

	for (unsigned i = 0; i <= (pages->only_keys ? PART_KEY : PART_VALUE); i++)
		if (collection_has(shape->kind, (enum part)i) && (!sequence_next(rest, &part[i]) || !type_holds(shape->type[i], part[i])))
			return false;
	return true;
}

static bool next_number(struct bytes *rest, uint64_t *out)
{
	struct bytes stored;

	if (!sequence_next(rest, &stored) || !type_holds(TYPE_U64, stored))
		return false;
	*out = type_get_u64(stored.data);
	return true;
}

static bool next_lease(struct collection_pages *pages, struct bytes *rest)
{
	return sequence_next(rest, &pages->host) && sequence_next(rest, &pages->tries) && type_holds(TYPE_U64, pages->tries) &&
		(pages->detail < PAGES_WITH_ERRORS || next_number(rest, &pages->failure)) &&
		(pages->detail < PAGES_WITH_ERRORS || sequence_next(rest, &pages->error)) &&
		(pages->detail < PAGES_WITH_DELAYS || next_number(rest, &pages->ready_at));
}

static bool is_selected(const struct collection_pages *pages)
{
	return !pages->with_states || pages->selection == PQUEUE_TAKEN_JOBS ||
		(pages->state.phase == ENTRY_DELAYED) == (pages->selection == PQUEUE_DELAYED_JOBS);
}

static bool next_state(struct collection_pages *pages, struct bytes *states)
{
	if (!export_next_state(states, &pages->state))
		return false;
	if (!pages->with_states && pages->list != PAGES_READY) {
		pages->state.phase = pages->list == PAGES_FAILED ? ENTRY_FAILED : ENTRY_LEASED;
		pages->state.attempts = (uint32_t)bytes_get_be64(pages->tries.data);
	}
	return true;
}

static enum error read_page(struct collection_pages *pages, struct bytes rest, struct bytes states, bool more)
{
	struct bytes part[PARTS] = {{0}};
	bool any = false;

	while (rest.size > 0) {
		if (!next_entry(pages, &rest, part) || (pages->list != PAGES_READY && !next_lease(pages, &rest)))
			return ERROR_MALFORMED;
		if (!next_state(pages, &states) || (pages->with_revisions && !next_number(&rest, &pages->revision)))
			return ERROR_MALFORMED;
		if (is_selected(pages))
			pages->entry(pages->self, pages->index++, part);
		any = true;
	}
	if (any) {
		buffer_assign(&pages->after_key, part[PART_KEY]);
		buffer_assign(&pages->after_priority, part[PART_PRIORITY]);
	}
	pages->resumes = more;
	return any || !more ? OK : ERROR_MALFORMED;      /* otherwise an empty page that promises more would go on for ever */
}

static enum error read_single(struct collection_pages *pages, const struct result *result)
{
	struct bytes part[PARTS] = {[PART_VALUE] = result->value[0]};

	if (result->outcome == OUTCOME_NOTHING)
		return OK;
	if (result->values != 1 || !type_holds(pages->shape->type[PART_VALUE], part[PART_VALUE]))
		return ERROR_MALFORMED;
	pages->entry(pages->self, 0, part);
	return OK;
}

static enum error read_count(struct collection_pages *pages, struct bytes count)
{
	if (!type_holds(TYPE_U64, count))
		return ERROR_MALFORMED;
	pages->index = type_get_u64(count.data);
	return OK;
}

enum error pages_answer(struct collection_pages *pages, uint64_t position, struct bytes answer)
{
	struct result result;

	if (result_decode(answer, &result) != OK)
		return ERROR_MALFORMED;
	if (!pages->asked)
		pages->first = position;
	pages->asked = true;
	pages->last = position;
	if (pages->shape->kind == COLLECTION_CELL || pages->shape->kind == COLLECTION_ONCE)
		return read_single(pages, &result);
	if (result.outcome != OUTCOME_DONE || result.values != 1u + pages->with_states)
		return ERROR_MALFORMED;
	if (pages->detail == PAGES_ONLY_COUNT)
		return read_count(pages, result.value[0]);
	return read_page(pages, result.value[0], pages->with_states ? result.value[1] : bytes_of(NULL, 0), result.count > 0);
}

void pages_fini(struct collection_pages *pages)
{
	buffer_fini(&pages->after_key);
	buffer_fini(&pages->after_priority);
}

void pages_add_key(void *keys, uint64_t index, const struct bytes part[PARTS])
{
	(void)index;
	sequence_put(keys, part[PART_KEY]);
}
