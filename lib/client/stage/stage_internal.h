/* stage_internal.h - what the parts of stage.h share. */
#ifndef STAGE_STAGE_INTERNAL_H
#define STAGE_STAGE_INTERNAL_H

#include "client/stage/stage.h"
#include "core/base/memory.h"
#include "core/base/minmax.h"
#include "streams/replica/stream_query.h"

constexpr size_t STAGE_BATCH_BYTES_FIRST = (size_t)512 * KIB;

struct stage_batch {
	struct list place;
	uint64_t first, end; /* offsets in the source */
	uint64_t checksum; /* of the record before `end` */
	uint64_t taken; /* the records among them that match the filter */
	uint64_t repeated; /* those of them below stage.counted_end */
	uint64_t last_taken; /* the offset of the last such record */
	size_t size; /* their bytes, with heads */
	bool is_full; /* the limit of bytes has ended it */
	bool is_ready; /* it has its output, and counts in stage.cost */
	bool stays_plain; /* it was refused in compressed form */
	bool is_compressed; /* in `command` */
	uint64_t count; /* of the output */
	struct buffer records;
	struct buffer forwarded; /* instead of `records`: their form as the source has compressed them; may be empty */
	struct stamp stamp; /* without an origin, that of the options applies */
	enum record_form form;
	uint64_t input_start; /* with a form: as form_span.start */
	struct buffer command; /* empty: it is not encoded yet */
	uint64_t ticket; /* 0: it is not in flight */
};

static inline void stage_notify(const struct stage *stage, struct stage_notice notice)
{
	stage->options.driver->notify(stage->options.self, &notice);
}

static inline struct stage_batch *stage_batch_at(const struct stage *stage, struct list *node)
{
	return node == &stage->batches ? nullptr : LIST_OF(node, struct stage_batch, place);
}

static inline bool stage_must_bind_mark(const struct stage *stage)
{
	return stage->reporter.is_accepted && stage->mark.offset > 0 && stage->mark.run == 0 && stage->phase == STAGE_WORKING;
}

static inline msec stage_if_future(const struct stage *stage, msec at)
{
	return at > stage->now ? at : MSEC_NEVER;
}

/* stage.c */
void stage_start_flow(struct stage *stage, const struct stage_answer *answer); /* it is halted; criteria are set */
void stage_check_source(struct stage *stage); /* the mark is unchecked until a new subscription has compared a record */
void stage_halt(struct stage *stage); /* may be repeated */
void stage_finish(struct stage *stage, int status); /* the first status is kept */
void stage_fail(struct stage *stage, int status, struct stage_notice notice); /* also replaces a status of 0 or 1 */
void stage_fail_request(struct stage *stage, enum stage_side side, enum error error);
msec stage_idle_at(const struct stage *stage); /* when `idle` has passed; MSEC_NEVER: there are records */

/* stage_link.c */
uint64_t stage_link_send(struct stage *stage, enum stage_side side, const struct client_request *request); /* 0: not now */
void stage_link_note_progress(struct stage *stage, enum stage_side side);
void stage_link_on_fact(struct stage *stage, enum stage_side side, const struct client_fact *fact);
void stage_link_turn(struct stage *stage, enum stage_side side);
msec stage_link_deadline(const struct stage *stage, enum stage_side side);

/* For both sides: `on_result` returns false if the request has failed. After `reset`, no request is in flight. */

/* stage_source.c */
bool stage_source_on_result(struct stage *stage, const struct client_fact *fact);
void stage_source_reset(struct stage *stage);
void stage_source_report_within(struct stage *stage, msec span);
void stage_source_turn(struct stage *stage);
msec stage_source_deadline(const struct stage *stage);

/* stage_target.c */
bool stage_target_on_result(struct stage *stage, const struct client_fact *fact);
void stage_target_reset(struct stage *stage);
bool stage_target_owes_declaration(const struct stage *stage);
void stage_target_turn(struct stage *stage);

/* stage_batches.c */
void stage_batches_free(struct stage *stage, struct stage_batch *batch);
void stage_batches_drop_from(struct stage *stage, struct list *node); /* and stops their commands */
void stage_batches_stop_commands(struct stage *stage); /* drops the batches from the first one without output on */
bool stage_batches_has_commands(const struct stage *stage); /* also those that are being stopped */
void stage_batches_turn(struct stage *stage);
msec stage_batches_deadline(const struct stage *stage);

/* stage_cut.c; both fill a new batch with records from the cursor on, and with at most `most` that match */
void stage_cut_copy(struct stage *stage, struct stage_batch *batch, uint64_t most);
/* Returns NULL, or why the framing cannot hold the record after the batch. *input is empty. */
const char *stage_cut_input(struct stage *stage, struct stage_batch *batch, uint64_t most, struct buffer *input);

#endif
