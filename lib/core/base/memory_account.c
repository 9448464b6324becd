/*
 * memory_account.c - see memory_account.h.
 */
#include "core/base/memory_account.h"

#include "core/base/memory.h"
#include "core/base/memory_shares.h"
#include "core/base/minmax.h"
#include "core/base/table.h"

#define AUDIT_MARGIN (UINT64_C(8) << 20)
#define AUDIT_SHARE 10

struct memory_queue {
	struct memory_account *account;
	enum memory_purpose purpose;
	struct id peer;
	size_t claims;
	uint64_t bytes; /* of all claims */
	uint64_t large_bytes; /* of the claims above MEMORY_SMALL */
	struct list waiting; /* struct memory_claim, the oldest first */
};

struct memory_account {
	size_t references; /* its owner and its queues */
	uint64_t limit;
	uint64_t usable; /* see memory_account_set_address_space */
	uint64_t part[MEMORY_PARTS];
	uint64_t (*gauge)(void);
	struct id_table queues[CLAIM_PURPOSES]; /* struct memory_queue, by peer */
};

static const enum memory_part part_of[CLAIM_PURPOSES] = {
	[CLAIM_STATES] = MEMORY_STATES,
	[CLAIM_FIXED] = MEMORY_FIXED,
	[CLAIM_CONNECTIONS] = MEMORY_CONNECTIONS,
	[CLAIM_VIEWS] = MEMORY_VIEWS,
	[CLAIM_RECORDS] = MEMORY_RECORDS,
	[CLAIM_TABLES] = MEMORY_TABLES,
	[CLAIM_WINDOWS] = MEMORY_TRANSFERS,
	[CLAIM_APPENDS] = MEMORY_TRANSFERS,
	[CLAIM_PROPOSALS] = MEMORY_TRANSFERS,
	[CLAIM_WRITES] = MEMORY_TRANSFERS,
	[CLAIM_CHUNKS] = MEMORY_TRANSFERS,
	[CLAIM_FETCHES] = MEMORY_TRANSFERS,
	[CLAIM_READS] = MEMORY_TRANSFERS,
	[CLAIM_DELIVERIES] = MEMORY_TRANSFERS,
	[CLAIM_REQUESTS] = MEMORY_TRANSFERS,
};

/* ---- the account ---- */

struct memory_account *memory_account_new(void)
{
	struct memory_account *account = memory_new(sizeof *account);

	account->references = 1;
	account->limit = account->usable = UINT64_MAX;
	return account;
}

void memory_account_drop(struct memory_account *account)
{
	if (account == NULL || --account->references > 0)
		return;
	for (size_t i = 0; i < CLAIM_PURPOSES; i++)
		id_table_fini(&account->queues[i]);
	memory_free(account);
}

void memory_account_set_limit(struct memory_account *account, uint64_t limit)
{
	account->limit = limit;
}

void memory_account_set_gauge(struct memory_account *account, uint64_t (*gauge)(void))
{
	account->gauge = gauge;
}

const char *memory_part_name(enum memory_part part)
{
	static const char *const name[MEMORY_PARTS] = {"states", "fixed", "connections", "payloads", "views", "records",
		"transfers", "tables"};

	return name[part];
}

uint64_t memory_account_part(const struct memory_account *account, enum memory_part part)
{
	if (account == NULL)
		return 0;
	return part == MEMORY_PAYLOADS && account->gauge != NULL ? account->gauge() : account->part[part];
}

static uint64_t kept(const struct memory_account *account)
{
	return account->part[MEMORY_STATES] + account->part[MEMORY_FIXED] + account->part[MEMORY_CONNECTIONS];
}

static uint64_t buffers(const struct memory_account *account)
{
	return memory_account_part(account, MEMORY_PAYLOADS) + account->part[MEMORY_TABLES] + account->part[MEMORY_RECORDS] +
		account->part[MEMORY_TRANSFERS];
}

void memory_account_set_address_space(struct memory_account *account, uint64_t left)
{
	account->usable = u64_min(left, UINT64_MAX - buffers(account)) + buffers(account);
}

static bool is_limited(const struct memory_account *account)
{
	return account != NULL && account->limit != UINT64_MAX;
}

uint64_t memory_account_total(const struct memory_account *account)
{
	return account != NULL ? kept(account) + account->part[MEMORY_VIEWS] + buffers(account) : 0;
}

static uint64_t left_for_buffers(const struct memory_account *account)
{
	return u64_less(account->limit, MEMORY_PROGRAM + kept(account) + account->part[MEMORY_VIEWS]);
}

uint64_t memory_account_pool(const struct memory_account *account)
{
	return is_limited(account) ? u64_min(left_for_buffers(account), account->usable) / MEMORY_POOL_SHARE : UINT64_MAX;
}

uint64_t memory_account_room(const struct memory_account *account)
{
	return is_limited(account) ? u64_less(memory_account_pool(account), buffers(account)) : UINT64_MAX;
}

uint64_t memory_account_connections_max(const struct memory_account *account)
{
	return is_limited(account) ? u64_less(left_for_buffers(account), MEMORY_POOL_SHARE * MEMORY_HEADROOM) / MEMORY_SMALL
				   : UINT64_MAX;
}

uint64_t memory_account_excess(const struct memory_account *account)
{
	return is_limited(account) ? u64_less(MEMORY_PROGRAM + MEMORY_HEADROOM + kept(account), account->limit) : 0;
}

bool memory_account_covers(const struct memory_account *account, uint64_t live)
{
	uint64_t total = memory_account_total(account);

	return live <= total + total / AUDIT_SHARE + AUDIT_MARGIN;
}

/* ---- claims ---- */

void memory_claim_init(struct memory_claim *claim, struct memory_account *account, enum memory_purpose purpose,
	const struct id *peer)
{
	const struct id key = peer != NULL ? *peer : (struct id){{0}};

	*claim = (struct memory_claim){0};
	if (account == NULL)
		return;
	struct memory_queue *queue = id_table_get(&account->queues[purpose], &key);

	if (queue == NULL) {
		queue = memory_new(sizeof *queue);
		*queue = (struct memory_queue){.account = account, .purpose = purpose, .peer = key};
		list_init(&queue->waiting);
		id_table_put(&account->queues[purpose], &key, queue);
		account->references++;
	}
	queue->claims++;
	claim->queue = queue;
}

void memory_claim_fini(struct memory_claim *claim)
{
	struct memory_queue *queue = claim->queue;

	memory_claim_cancel(claim);
	memory_claim_set(claim, 0);
	claim->queue = NULL;
	if (queue == NULL || --queue->claims > 0)
		return;
	id_table_remove(&queue->account->queues[queue->purpose], &queue->peer);
	memory_account_drop(queue->account);
	memory_free(queue);
}

static uint64_t if_large(uint64_t bytes)
{
	return bytes > MEMORY_SMALL ? bytes : 0;
}

void memory_claim_set(struct memory_claim *claim, uint64_t bytes)
{
	struct memory_queue *queue = claim->queue;

	if (queue != NULL) {
		queue->bytes += bytes - claim->bytes;
		queue->large_bytes += if_large(bytes) - if_large(claim->bytes);
		queue->account->part[part_of[queue->purpose]] += bytes - claim->bytes;
	}
	claim->bytes = bytes;
}

/* Small claims never wait, so they may never leave the queue empty. They therefore do not occupy the reserve. */
static bool may_grow(const struct memory_claim *claim, uint64_t bytes, uint64_t queue_max)
{
	const struct memory_queue *queue = claim->queue;

	if (queue == NULL || claim->bytes + bytes <= MEMORY_SMALL)
		return true;
	if (!list_is_empty(&queue->waiting) && queue->waiting.next != &claim->place)
		return false;
	return queue->large_bytes == 0 || (queue->bytes + bytes <= queue_max && bytes <= memory_account_room(queue->account));
}

bool memory_claim_request(struct memory_claim *claim, uint64_t bytes, uint64_t queue_max)
{
	if (bytes == 0 || may_grow(claim, bytes, queue_max)) {
		memory_claim_cancel(claim);
		memory_claim_set(claim, claim->bytes + bytes);
		return true;
	}
	if (claim->wanted == 0)
		list_append(&claim->queue->waiting, &claim->place);
	claim->wanted = bytes;
	claim->queue_max = queue_max;
	return false;
}

uint64_t memory_claim_queue_bytes(const struct memory_claim *claim)
{
	return claim->queue != NULL ? claim->queue->bytes : 0;
}

bool memory_claim_is_due(const struct memory_claim *claim)
{
	return claim->wanted > 0 && may_grow(claim, claim->wanted, claim->queue_max);
}

void memory_claim_cancel(struct memory_claim *claim)
{
	if (claim->wanted > 0)
		list_remove(&claim->place);
	claim->wanted = 0;
}
