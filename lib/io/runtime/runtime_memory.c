/*
 * runtime_memory.c - charges the connections and the catalog to the memory account, and audits that account.
 */
#include "io/runtime/runtime_internal.h"

#include <inttypes.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>

#include "core/base/memory.h"
#include "core/base/minmax.h"
#include "io/links/links.h"
#include "io/quic/quic.h"
#include "io/runtime/runtime_loads.h"
#include "node/node_memory.h"

#define AUDIT_VARIABLE "MOSAIK_TEST_AUDIT"
#define CONNECTIONS_MIN 128 /* are accepted under any limit */
#define CATALOG_COPIES 3 /* a decoded entry takes this multiple of its signed size */

static void remind(void *self, link_id link)
{
	const struct runtime *runtime = self;

	if (!runtime->leaving)
		node_memory_remind(runtime->node, link);
}

static _Atomic uint64_t loading_bytes;

void runtime_loads_charge(uint64_t *charged, uint64_t bytes)
{
	atomic_fetch_add(&loading_bytes, bytes - *charged);
	*charged = bytes;
}

void runtime_loads_review(struct runtime *runtime)
{
	memory_claim_set(&runtime->memory.loads, atomic_load(&loading_bytes));
}

void runtime_memory_open(struct runtime *runtime)
{
	struct memory_account *account = node_memory_account(runtime->node);

	memory_account_set_gauge(account, blob_live_bytes);
	memory_claim_init(&runtime->memory.connections, account, CLAIM_CONNECTIONS, NULL);
	memory_claim_init(&runtime->memory.windows, account, CLAIM_WINDOWS, NULL);
	memory_claim_init(&runtime->memory.loads, account, CLAIM_STATES, NULL);
	memory_claim_init(&runtime->memory.heap.waste, account, CLAIM_FIXED, NULL);
	intake_init(&runtime->memory.intake, account);
	runtime->memory.intake.remind = remind;
	runtime->memory.intake.self = runtime;
}

void runtime_memory_close(struct runtime *runtime)
{
	memory_claim_fini(&runtime->memory.connections);
	memory_claim_fini(&runtime->memory.windows);
	memory_claim_fini(&runtime->memory.heap.waste);
	memory_claim_fini(&runtime->memory.loads);
}

void runtime_set_memory_limit(struct runtime *runtime, uint64_t bytes)
{
	if (runtime->memory.phase == RUNTIME_MEMORY_UNLIMITED)
		runtime->memory.phase = getenv(AUDIT_VARIABLE) ? RUNTIME_MEMORY_AUDITED : RUNTIME_MEMORY_COUNTED;
	if (runtime->memory.phase == RUNTIME_MEMORY_AUDITED)
		memory_count_live();
	allocator_watch_set_limit(&runtime->memory.heap.watch, bytes);
	node_memory_set_limit(runtime->node, bytes);
	quic_set_memory_limit(links_endpoint(runtime->links), bytes);
}

/* The account includes the waste, which is not live. */
static void audit(const struct memory_account *account, uint64_t waste)
{
	uint64_t live = memory_live_bytes() + waste;

	if (memory_account_covers(account, live))
		return;
	(void)fprintf(stderr, "memory audit failed: live=%" PRIu64 " account=%" PRIu64, live, memory_account_total(account));
	for (enum memory_part part = 0; part < MEMORY_PARTS; part++)
		(void)fprintf(stderr, " %s=%" PRIu64, memory_part_name(part), memory_account_part(account, part));
	(void)fputc('\n', stderr);
	abort();
}

void runtime_memory_turn(struct runtime *runtime)
{
	if (intake_run(&runtime->memory.intake, runtime_now(runtime)))
		runtime_again(runtime);
	if (runtime->memory.phase == RUNTIME_MEMORY_UNLIMITED || runtime->leaving)
		return;
	struct memory_account *account = node_memory_account(runtime->node);
	struct quic *quic = links_endpoint(runtime->links);
	struct quic_memory held = quic_memory_held(quic);

	memory_claim_set(&runtime->memory.connections, held.allocated + CATALOG_COPIES * node_catalog(runtime->node)->bytes);
	runtime_loads_review(runtime);
	memory_claim_set(&runtime->memory.windows, held.window_growth);
	quic_set_memory_room(quic, memory_account_room(account));
	quic_limit_accepted(quic, u64_max(memory_account_connections_max(account), CONNECTIONS_MIN));
	runtime_heap_turn(runtime);
	if (runtime->memory.phase == RUNTIME_MEMORY_AUDITED)
		audit(account, runtime->memory.heap.waste.bytes);
}
