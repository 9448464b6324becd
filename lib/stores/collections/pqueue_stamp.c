/*
 * pqueue_stamp.c - see pqueue_stamp.h.
 */
#include "stores/collections/pqueue_stamp.h"

#include <inttypes.h>
#include <stdio.h>

#include "core/base/check.h"
#include "core/base/minmax.h"
#include "stores/collections/lease.h"
#include "stores/collections/pqueue_intake.h"
#include "stores/collections/pqueue_internal.h"

#define SERIAL_MIN ((uint64_t)PQUEUE_WALL_MIN * PQUEUE_SERIALS_PER_MSEC)
#define END_CURSOR INT64_MAX   /* after the counter, which follows the items of staging.c: [null, counter] */

/* ---- serial numbers ---- */

uint64_t pqueue_next_serial(struct collection *self)
{
	self->serial = u64_max(self->serial + 1, SERIAL_MIN);
	return self->serial;
}

void pqueue_serial_key(enum type type, uint64_t serial, struct buffer *out)
{
	char text[24];
	enum error error;

	snprintf(text, sizeof text, "%" PRIu64, serial & INT64_MAX);
	error = type_from_text(type, bytes_of_text(text), out);
	ASSERT(error == OK);
}

/* A token precedes the result of a claim, which is an array. */
uint64_t pqueue_take_token(struct bytes *result)
{
	struct cbor in;
	uint64_t token;

	cbor_init(&in, *result);
	token = cbor_uint(&in);
	if (in.failed)
		return 0;
	*result = bytes_of(result->data + in.at, result->size - in.at);
	return token;
}

/* ---- stamps ---- */

void pqueue_stamp(struct buffer *out, msec wall, struct bytes command)
{
	command_head(out, JOB_STAMP, 2);
	cbor_put_uint(out, (uint64_t)msec_min(msec_max(wall, PQUEUE_WALL_MIN), PQUEUE_WALL_MAX));
	cbor_put_bytes(out, command);
}

static bool grants_lease(uint64_t op)
{
	return op == HOLD_TAKE || op == HOLD_CLAIM || op == JOB_EXCHANGE;
}

bool pqueue_needs_policy(uint64_t op)
{
	return op == JOB_FAIL_WITH || op == JOB_CLAIM_MORE || op == JOB_SETTLE || op == JOB_EXCHANGE || op == JOB_AMEND;
}

static bool takes_stamp(uint64_t op)
{
	return grants_lease(op) || op == HOLD_BACK || op == HOLD_RELEASE || op == JOB_ADD || op == JOB_FAIL ||
		pqueue_needs_policy(op);
}

void pqueue_stamps(struct call *call)
{
	struct collection *self = call->self;
	struct call inner = {.self = self,
		.result = call->result,
		.changes = call->changes,
		.is_gated = call->is_gated,
		.has_jitter = call->has_jitter,
		.policy = call->policy};
	uint64_t before = self->serial, op;
	struct bytes command;

	inner.wall = (msec)cbor_uint_up_to(&call->in, PQUEUE_WALL_MAX);
	command = cbor_bytes(&call->in);
	op = command_open(&inner.in, command);
	if (inner.wall < PQUEUE_WALL_MIN || (command.size > 0 && !takes_stamp(op)))
		cbor_fail(&call->in);
	if (pqueue_needs_policy(op) && call->policy == NULL)   /* a plain stamp passes the gate, and 0.7 rejects this one */
		cbor_fail(&call->in);
	if (op == JOB_AMEND && !call->has_jitter) /* likewise for pqueue_governed and 0.8 */
		cbor_fail(&call->in);
	if (cbor_end(&call->in) != OK)
		return;
	self->serial = u64_max(self->serial, (uint64_t)inner.wall * PQUEUE_SERIALS_PER_MSEC);
	if (command.size == 0) {
		call_outcome(call, OUTCOME_DONE, 0);
		return;
	}
	command_of(self->kind, op)(&inner);
	if (cbor_end(&inner.in) != OK) {
		self->serial = before;
		cbor_fail(&call->in);
	}
}

enum error pqueue_prepare(const void *self, const struct state_proposer *proposer, struct bytes command, struct buffer *out)
{
	const struct collection *queue = self;
	struct cbor in;
	uint64_t op = command_open(&in, command);

	/* A worker of the other history may still run the same job. */
	if (grants_lease(op) && proposer->since_rival < LEASE_DURATION)
		return ERROR_BUSY;
	if (takes_stamp(op))
		pqueue_stamp(out, proposer->wall, command);
	else if (pqueue_is_push(op) && queue->capacity > 0)
		pqueue_push_with(out, 0, command);
	return OK;
}

/* ---- the operations of the state, extended by the counter ---- */

bool serial_items(void *frozen, uint64_t *cursor, size_t enough, struct buffer *out)
{
	uint64_t serial = ((const struct collection *)frozen)->serial;
	uint64_t base = ((const struct collection *)frozen)->base_revision;
	struct buffer item = {0};
	size_t before = out->size;

	if (*cursor == END_CURSOR)
		return false;
	(void)staging_items(frozen, cursor, enough, out);
	if (serial == 0 || out->size - before >= enough)
		return out->size > before;
	cbor_put_array(&item, base != 0 ? 3 : 2);
	cbor_put_null(&item);
	cbor_put_uint(&item, serial);
	if (base != 0)
		cbor_put_uint(&item, base);
	cbor_put_buffer(out, &item);
	*cursor = END_CURSOR;
	return true;
}

enum error serial_add_item(void *self, struct bytes item)
{
	struct collection *queue = self;
	struct cbor in;
	uint64_t serial;

	if (cbor_init_list(&in, item, SIZE_MAX) != 2)
		return staging_add_item(self, item);
	cbor_null(&in);
	serial = cbor_uint(&in);
	if (cbor_end(&in) != OK || serial < SERIAL_MIN || queue->serial != 0)
		return ERROR_MALFORMED;
	queue->serial = serial;
	return OK;
}

struct id serial_hash(const void *self)
{
	uint64_t serial = ((const struct collection *)self)->serial;
	uint64_t base = ((const struct collection *)self)->base_revision;
	struct id digest = staging_hash(self);
	struct buffer all = {0};

	if (serial == 0)
		return digest;
	cbor_put_id(&all, &digest);
	cbor_put_uint(&all, serial);
	if (base != 0)
		cbor_put_uint(&all, base);
	digest = id_hash(buffer_bytes(&all));
	buffer_fini(&all);
	return digest;
}
