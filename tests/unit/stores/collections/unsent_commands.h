/*
 * unsent_commands.h - encodes the commands and queries that no program sends, but that every replica must still carry out.
 * The numbers are those of collection_internal.h; spoken_test.c checks the bytes.
 */
#ifndef TESTS_UNSENT_COMMANDS_H
#define TESTS_UNSENT_COMMANDS_H

#include "core/wire/cbor.h"
#include "stores/collections/lease.h"

static inline void unsent_command(struct buffer *out, unsigned op, struct bytes argument)
{
	cbor_put_array(out, 2);
	cbor_put_uint(out, op);
	cbor_put_bytes(out, argument);
}

/* DONE with the value removed, or NOTHING. */
static inline void map_remove(struct buffer *out, struct bytes key)
{
	unsent_command(out, 2, key); /* MAP_REMOVE */
}

/* A query. count: smaller keys; DONE: the key itself is present. */
static inline void map_rank(struct buffer *out, struct bytes key)
{
	unsent_command(out, 2, key); /* KEYED_RANK */
}

/* DONE, or NOTHING: it was present. */
static inline void set_add(struct buffer *out, struct bytes key)
{
	unsent_command(out, 0, key); /* SET_ADD */
}

/* DONE, or NOTHING: it was absent. */
static inline void set_remove(struct buffer *out, struct bytes key)
{
	unsent_command(out, 2, key); /* SET_REMOVE */
}

/* Like map_rank. */
static inline void set_rank(struct buffer *out, struct bytes key)
{
	unsent_command(out, 2, key); /* KEYED_RANK */
}

static inline void pqueue_remove(struct buffer *out, struct bytes key)
{
	unsent_command(out, 5, key); /* PQUEUE_REMOVE */
}

/* Like lease_claim, but the lease is LEASE_SINGLE. LARGE: as for pqueue_take_min. */
static inline void lease_take(struct buffer *out, const struct lease_take *take)
{
	cbor_put_array(out, 5);
	cbor_put_uint(out, 36); /* HOLD_TAKE */
	cbor_put_id(out, &take->holder);
	cbor_put_bool(out, take->highest);
	cbor_put_uint(out, take->tries_max);
	cbor_put_bytes(out, take->host);
}

static inline void vec_push(struct buffer *out, struct bytes value)
{
	unsent_command(out, 0, value); /* VEC_PUSH */
}

/* A query, like vec_get for the last value. count: its index. */
static inline void vec_last(struct buffer *out)
{
	cbor_put_array(out, 1);
	cbor_put_uint(out, 1); /* VEC_LAST */
}

#endif
