/*
 * memory_account.h - the one account of a process, for all memory that depends on data, clients, peers or stores.
 *
 * Kept memory stays until its data is deleted. All buffers share the pool; memory_shares.h has the terms and the fractions.
 *
 * A claim is one user's entry in the account. A user of buffers requests its bytes first, and waits if they do not fit.
 * Claims with the same purpose and peer form a queue, and are served in order. An empty queue is always served, from the
 * reserve, so a full pool is no deadlock. For that, the holders in one queue must never wait for that same queue.
 *
 * All sizes are in bytes. An account and its claims belong to one thread. A NULL account has no limit.
 */
#ifndef BASE_MEMORY_ACCOUNT_H
#define BASE_MEMORY_ACCOUNT_H

#include "core/base/id.h"
#include "core/base/list.h"

#define MEMORY_PROGRAM (UINT64_C(8) << 20) /* of the limit, for stacks and libraries */
#define MEMORY_HEADROOM (UINT64_C(16) << 20) /* the least that a process needs beside that and its kept memory */
#define MEMORY_SMALL (64u << 10) /* a claim of at most this size never waits */

/* Reports contain these numbers, so add new ones at the end. */
enum memory_part {
	MEMORY_STATES, /* kept: the content of stores */
	MEMORY_FIXED, /* kept: open stores and consumer groups, with their indexes */
	MEMORY_CONNECTIONS, /* kept: QUIC, clients and the catalog */
	MEMORY_PAYLOADS, /* every blob: log entries, messages, pages, events and chunks of snapshots */
	MEMORY_VIEWS, /* replaced entries that snapshots retain; they shrink the pool as kept memory does */
	MEMORY_RECORDS, /* the records that consumer groups have read ahead */
	MEMORY_TRANSFERS, /* reserved for reads, and for data in transit */
	MEMORY_TABLES, /* the indexes of logs and histories, sessions, requests and scratch buffers */
	MEMORY_PARTS
};

enum memory_purpose {
	CLAIM_STATES,
	CLAIM_FIXED,
	CLAIM_CONNECTIONS,
	CLAIM_VIEWS,
	CLAIM_RECORDS,
	CLAIM_TABLES,
	CLAIM_WINDOWS, /* the growth of QUIC windows */
	CLAIM_APPENDS, /* entries for a follower, until it has stored them */
	CLAIM_PROPOSALS, /* commands for a leader, until they are applied */
	CLAIM_WRITES, /* the copies of accepted entries, until this disk has stored them */
	CLAIM_CHUNKS, /* parts of a snapshot from other members, until they are stored */
	CLAIM_FETCHES, /* the same for pages of a stream */
	CLAIM_READS, /* pages from the disk */
	CLAIM_DELIVERIES, /* records for consumers */
	CLAIM_REQUESTS, /* large messages from clients, until they are answered */
	CLAIM_PURPOSES
};

struct memory_account;

/* A claim that is all zero belongs to no account. A waiting claim must not be moved. */
struct memory_claim {
	struct memory_queue *queue;
	uint64_t bytes;
	uint64_t wanted, queue_max; /* of the request that waits; `wanted` is 0 if there is none */
	struct list place;
};

struct memory_account *memory_account_new(void); /* without a limit */
void memory_account_drop(struct memory_account *account); /* it is freed with its last claim; accepts NULL */
void memory_account_set_limit(struct memory_account *account, uint64_t limit); /* UINT64_MAX: none */
/*
 * A resource limit also counts the gaps of the heap, which may be too small for buffers. So until the next call, the pool is at
 * most half of what the buffers hold now and of the address space that is `left`.
 */
void memory_account_set_address_space(struct memory_account *account, uint64_t left);
/* Sets the source of MEMORY_PAYLOADS, such as blob_live_bytes. Without one, that part is 0. */
void memory_account_set_gauge(struct memory_account *account, uint64_t (*gauge)(void));

const char *memory_part_name(enum memory_part part); /* one lowercase word */
uint64_t memory_account_part(const struct memory_account *account, enum memory_part part);
uint64_t memory_account_total(const struct memory_account *account);
uint64_t memory_account_pool(const struct memory_account *account); /* its size; UINT64_MAX: no limit */
/* What the buffers leave of the pool. At 0, users drop what they can read again. */
uint64_t memory_account_room(const struct memory_account *account);
/*
 * How many connections leave the headroom, and room for one small message each; UINT64_MAX: no limit. The address space does
 * not matter, because connections fit into the gaps of the heap.
 */
uint64_t memory_account_connections_max(const struct memory_account *account);
/* By how much the kept memory exceeds what the limit can hold; 0 if it fits. */
uint64_t memory_account_excess(const struct memory_account *account);
/* Whether `live` bytes of heap are at most 8 MiB and a tenth above the total. */
bool memory_account_covers(const struct memory_account *account, uint64_t live);

/* peer: selects the queue; may be NULL. */
void memory_claim_init(struct memory_claim *claim, struct memory_account *account, enum memory_purpose purpose,
	const struct id *peer);
void memory_claim_fini(struct memory_claim *claim); /* releases its bytes; may be repeated */
/* Records what the user holds now. It never waits, and does not affect a waiting request. */
void memory_claim_set(struct memory_claim *claim, uint64_t bytes);
/*
 * Adds to the claim if the pool has room, and if its queue then holds at most queue_max. Otherwise it returns false, and the
 * claim waits. Once it is due, its user must repeat or cancel the request, because later claims wait for that.
 */
bool memory_claim_request(struct memory_claim *claim, uint64_t bytes, uint64_t queue_max);
uint64_t memory_claim_queue_bytes(const struct memory_claim *claim); /* of all claims in its queue; 0: it has no account */
bool memory_claim_is_due(const struct memory_claim *claim); /* it waits, and its request would succeed now */
void memory_claim_cancel(struct memory_claim *claim); /* ends the wait, if there is one */

#endif
