/*
 * recovery.c - see recovery.h.
 */
#include "consensus/member/recovery.h"

#include "core/base/check.h"
#include "core/base/rng.h"
#include "consensus/lineage/lineage_id.h"
#include "consensus/state/snapshot.h"
#include "consensus/raft/raft.h"

/* Whether a member of that lineage, applying the log, would come to an entry at which it gives way. See lineage.h. */
static bool gives_way(const struct raft *raft, const struct id *lineage)
{
	for (uint64_t index = raft_first(raft); index <= raft_last(raft); index++) {
		const struct log_entry *entry = raft_entry(raft, index);
		struct surrender ours = {*lineage, entry->head.position}, to;

		if (entry->head.kind == ENTRY_DISSOLVE && surrender_decode(blob_bytes(entry->payload), &to) == OK
			&& surrender_compare(&ours, &to) < 0)
			return true;
	}
	return false;
}

static uint64_t position_of(const struct raft *raft, const struct image *image)
{
	const struct log_entry *last = raft_entry(raft, raft_last(raft));

	return last != NULL ? last->head.position + last->head.commands : image->meta.position;
}

/*
 * Entries that do not continue the snapshot do not count (raft_life.c). Returns from where to truncate
 * them; 0: there are none.
 */
static uint64_t leftover_of(const struct raft *raft, const struct image *image)
{
	struct chain last;

	if (image->count == 0 || !raft_chain(raft, raft_last(raft), &last))
		return 0;
	return chain_equal(&last, &image->entry[image->count - 1].head.chain) ? 0 : image->entry[0].head.index;
}

static struct state_figures figures_of(const struct state *state)
{
	struct state_figures figures = {.next_offset = STATE_FIGURE_NONE};

	if (state->ops->figures != NULL)
		state->ops->figures(state->self, &figures);
	return figures;
}

static void set_offsets(struct recovered *found, struct state_figures at_snapshot, struct state_figures at_end)
{
	if (at_end.next_offset == STATE_FIGURE_NONE)
		return;
	found->first_offset = at_end.next_offset - at_end.entries;
	found->snapshot_offset = at_snapshot.next_offset;
	found->next_offset = at_end.next_offset;
}

/* The hash of the state after the last entry. Zero if there is no state, or if the snapshot is not one of it. */
static struct id hash_of(const struct raft *raft, const struct recovery_input *input, struct recovered *found)
{
	const struct image *image = input->image;
	struct replica replica;
	struct applied applied;
	struct id hash = {{0}};

	if (input->state.ops == NULL)
		return hash;
	replica_init(&replica, &input->state);
	if (snapshot_restore_image(image, &replica) == OK) {
		struct state_figures at_snapshot = figures_of(&replica.state);

		while (replica.index < raft_last(raft))
			replica_apply(&replica, raft_entry(raft, replica.index + 1), NULL, &applied);
		hash = replica.state.ops->hash(replica.state.self);
		set_offsets(found, at_snapshot, figures_of(&replica.state));
	}
	replica_clear(&replica);
	return hash;
}

/* Draws a lineage that gives way nowhere in the log. Where a DISSOLVE names a history as long as ours, the ids decide. */
static struct id new_lineage(const struct raft *raft, const struct lineage_point *parent, struct rng *rng)
{
	struct id lineage;

	do {
		uint8_t nonce[2 * sizeof(uint64_t)];

		bytes_put_be64(nonce, rng_next(rng));
		bytes_put_be64(nonce + sizeof(uint64_t), rng_next(rng));
		lineage = id_derive(raft_lineage(raft), bytes_of(nonce, sizeof nonce));
		lineage = lineage_id_fork(&lineage, parent);
	} while (gives_way(raft, &lineage));
	return lineage;
}

static void append_configuration(const struct raft *raft, const struct recovered *from, const struct hard_state *hard,
	const struct id *peer, struct persist *request)
{
	struct configuration alone = {.incoming = {.count = 1, .member = {{*peer, hard->incarnation}}}};
	struct log_entry entry = {.head = {.index = from->index + 1, .term = hard->term, .kind = ENTRY_CONFIGURATION,
		.position = from->position}};
	struct buffer payload = {0};
	struct chain last;
	bool is_known = raft_chain(raft, from->index, &last);

	ASSERT(is_known);
	configuration_encode(&alone, &payload);
	entry.payload = blob_from_buffer(&payload);
	entry.head.chain = chain_extend(&last, &entry.head, blob_bytes(entry.payload));
	persist_append(request, &entry);
	blob_drop(entry.payload);
}

static struct persist *make_request(const struct raft *raft, const struct recovery_input *input, struct recovered *from)
{
	const struct lineage_point parent = {*raft_lineage(raft), from->position, hash_of(raft, input, from)};
	const struct image *image = input->image;
	struct persist *request = persist_new(1);
	struct rng rng;

	rng_init(&rng, input->seed ^ image->hard.incarnation);
	request->has_hard = true;
	request->hard.lineage = new_lineage(raft, &parent, &rng);
	request->hard.term = raft_term(raft) + 1;   /* the snapshot may have a later term than the hard state */
	request->hard.had_three = image->hard.had_three;
	do
		request->hard.incarnation = rng_next(&rng);
	while (request->hard.incarnation == image->hard.incarnation);
	request->truncate_from = leftover_of(raft, image);
	append_configuration(raft, from, &request->hard, &input->peer, request);
	return request;
}

enum recovery recovery_fork(const struct recovery_input *input, struct recovered *out, struct persist **request)
{
	const struct image *image = input->image;
	struct raft_options options = {.self = {input->peer, image->hard.incarnation}, .timing = raft_timing_default};
	enum recovery outcome = RECOVERY_POSSIBLE;
	struct raft *raft;
	uint64_t written;

	if (image->hard.incarnation == 0 || id_is_zero(&image->hard.lineage))
		return RECOVERY_EMPTY;
	raft = raft_new(&options, image, 0);   /* raft knows which part of the image counts */
	if (raft_last(raft) == 0) {
		outcome = RECOVERY_EMPTY;
	} else if (gives_way(raft, raft_lineage(raft))) {
		outcome = RECOVERY_DISSOLVED;
	} else {
		*out = (struct recovered){.index = raft_last(raft), .position = position_of(raft, image),
			.next_offset = STATE_FIGURE_NONE,
			.voters = raft_configuration(raft, raft_last(raft), &written)->incoming.count};
		out->term = raft_entry(raft, out->index) != NULL ? raft_entry(raft, out->index)->head.term : image->meta.term;
		*request = make_request(raft, input, out);
	}
	raft_free(raft);
	return outcome;
}
