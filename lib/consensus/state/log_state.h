/*
 * log_state.h - the state of a group that needs nothing but its log: the list of all commands, each with its position
 * and term. No command is ever refused, and none has a result. The machine that carries the commands out may say what
 * the first of them came to (group_fold), which then takes their place.
 */
#ifndef GROUPS_LOG_STATE_H
#define GROUPS_LOG_STATE_H

#include "consensus/state/log_base.h"
#include "consensus/state/state.h"

struct state log_state_new(void);
/* The log of a machine that lives elsewhere. Another name is another kind of state. NULL: as log_state_new. */
struct state log_state_named(const char *machine);
bool log_state_is(const struct state *state);
uint64_t log_state_count(const struct state *state);            /* commands that are still listed */
size_t log_state_size(const struct state *state);               /* their encoded bytes */
uint64_t log_state_last(const struct state *state);             /* position of the latest command; 0: none */
/*
 * The position up to which commands may go if at least so many of the latest are to stay, or so many bytes of them; 0 of either: only the
 * other counts. Returns 0 if none may go.
 */
uint64_t log_state_excess(const struct state *state, uint64_t commands, size_t bytes);
/* What stands for the commands that are no longer listed; position 0: all are listed. Borrowed until the next command. */
const struct log_base *log_state_base(const struct state *state);

struct log_record {
	uint64_t position;
	uint64_t term;
	struct bytes command;
};

/*
 * Appends a query for records: from the first one at `position` or later, at most `most`, and no more than fit into an
 * answer. The answer, like every change and item, holds records. log_record_next takes them off one by one.
 */
#define LOG_STATE_ANSWER_MAX (1u << 20)     /* bytes; the first record is given whatever its size */
void log_state_query(uint64_t position, uint64_t most, struct buffer *out);
/* false: nothing is left, or this is not an answer. */
bool log_record_next(struct bytes *answer, struct log_record *out);
/* A change (see state_ops.apply) is one record. */
MUST_CHECK enum error log_record_decode(struct bytes item, struct log_record *out);

#endif
