/*
 * lock_recovery.c - see lock_recovery.h.
 */
#include "stores/locks/lock_recovery.h"

#include "core/base/rng.h"
#include "consensus/member/group_gate.h"
#include "consensus/lineage/lineage_id.h"
#include "stores/locks/lock_state.h"

/* Returns the feature level of the old history. A snapshot that cannot be read adds nothing, as after a lost disk. */
static unsigned read_carryover(const struct image *image, struct lock_record *record)
{
	struct group_options options = {.terms.timing = raft_timing_lan,
		.peer = record->peer,
		.incarnation = 1,
		.state = lock_state_new(),
		.durable = true};
	struct group *group;

	lock_carryover_add(&record->owed, bytes_of(NULL, 0), LOCK_GRACE_DEFAULT);
	if (group_new(&options, image, 0, &group) != OK)
		return lineage_id_level(&image->hard.lineage);
	(void)lock_carryover_read(&record->owed, group, true);
	unsigned level = group_gate_level(group);

	group_free(group);
	return level;
}

static void append_genesis(struct persist *request, const struct id *peer)
{
	struct configuration alone = {.incoming = {.count = 1, .member = {{*peer, request->hard.incarnation}}}};
	struct log_entry entry = {.head = {.index = 1, .term = 1, .kind = ENTRY_GENESIS}};
	struct buffer payload = {0};

	configuration_encode(&alone, &payload);
	entry.payload = blob_copy(buffer_bytes(&payload));
	entry.head.chain = chain_extend(&(struct chain){{0}}, &entry.head, buffer_bytes(&payload));
	persist_append(request, &entry);
	blob_drop(entry.payload);
	buffer_fini(&payload);
}

struct persist *lock_recovery_plan(const struct image *image, uint64_t seed, struct lock_record *record)
{
	struct persist *request = persist_new(1);
	unsigned level = read_carryover(image, record);
	uint8_t nonce[sizeof(uint64_t)];
	struct rng rng;

	rng_init(&rng, seed);
	bytes_put_be64(nonce, rng_next(&rng));
	record->lineage = id_derive(&record->peer, bytes_of(nonce, sizeof nonce));
	record->lineage = lineage_id_at_level(&record->lineage, level);
	record->is_founder = record->is_named = true;
	record->has_left = false;
	request->has_hard = request->has_meta = true;
	request->hard = (struct hard_state){.lineage = record->lineage, .incarnation = rng_next(&rng) | 1, .term = 1};
	request->truncate_from = request->log_first = 1;
	append_genesis(request, &record->peer);
	return request;
}
