/* verbs_internal.h - the functions of verbs.c that verbs_answer.c and the rows of verbs_table.c use; see struct verb. */
#ifndef CMD_VERBS_INTERNAL_H
#define CMD_VERBS_INTERNAL_H

#include "program/verbs/verbs.h"

typedef void verb_encoder(const struct verb_call *call, struct buffer *out);

verb_encoder verb_encode_list, verb_encode_swap, verb_encode_insert, verb_encode_push, verb_encode_add, verb_encode_take,
	verb_encode_range, verb_encode_job, verb_encode_increment;

bool verb_shows_state(const struct verb_call *call);   /* whether it is a `get` that prints more than the entry of a job */
/* Reads the operands of the next request or lookup. Returns false, with call->problem, if one is invalid. */
bool verb_read_operands(struct verb_call *call);
void verb_explain_increment(struct verb_call *call, const struct result *result); /* sets call->problem after a MISMATCH */

#endif
