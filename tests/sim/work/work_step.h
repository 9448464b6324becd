/*
 * work_step.h - declarations that the parts of the model share; see work.h.
 */
#ifndef TESTS_SIM_WORK_STEP_H
#define TESTS_SIM_WORK_STEP_H

#include "tests/sim/work/work.h"

struct step {
	const struct work_shape *shape;
	struct work_content *content;
	const struct work_op *op;
	struct work_result *result;
};

/* ---- work_model.c ---- */

void content_put(struct work_content *content, const struct work_item *item);     /* replaces the item with that key */
void content_take(struct work_content *content, size_t at);
void step_answer(struct step *step, enum outcome outcome, uint64_t count);
void step_tell_value(struct step *step, uint64_t value);
void step_tell_entry(struct step *step, const struct work_item *item);
/* Returns false if the queue refuses the item. *out: the item that was replaced or evicted, if *tells. */
bool step_push(struct step *step, const struct work_item *item, struct work_item *out, bool *tells);

/* ---- work_job.c ---- */

void work_apply_push_with(struct step *step);

/* ---- work_hold.c ---- */

void work_apply_lease(struct step *step);                                    /* verbs from WORK_HOLD on, and WORK_HELD */
bool work_is_out(const struct work_item *item);                            /* pqueue: the job is leased, delayed or failed */
size_t content_next_free(const struct work_content *content, size_t from);   /* content->count: none */
struct work_content content_free_items(const struct work_content *content);  /* copies the queued jobs; the caller frees them */
struct work_item item_without_lease(const struct work_item *item);           /* as a write leaves it: no lease and no TTL */
bool content_has_due(const struct work_content *content);

#endif
