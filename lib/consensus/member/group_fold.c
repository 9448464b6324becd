/*
 * group_fold.c - puts into the log what the commands of an external group came to. The leader proposes it part by
 * part, each when the previous one has been applied here. The next leader begins anew.
 */
#include "consensus/member/group_internal.h"

#include "core/base/check.h"
#include "core/base/minmax.h"
#include "consensus/member/group_shrink.h"

void group_fold_fini(struct group *group)
{
	log_parts_free(group->fold.content);
	group->fold = (struct fold){0};
}

bool group_fold_parts(struct group *group, msec now, uint64_t position, struct log_parts *parts)
{
	group->now = now;
	if (!group_is_operational(group) || group->fold.content != NULL || position == 0 || position > group->replica.position) {
		log_parts_free(parts);
		return false;
	}
	group->fold = (struct fold){.content = parts, .position = position, .term = group->leader_term};
	group->dirty = true;
	return true;
}

bool group_fold(struct group *group, msec now, uint64_t position, struct bytes content)
{
	struct log_parts *parts = log_parts_new(content.size);

	log_parts_append(parts, content);
	return group_fold_parts(group, now, position, parts);
}

bool group_is_folding(const struct group *group)
{
	return group->fold.content != NULL;
}

/* Whether the fold is given up. The parts proposed so far have no effect then, as nobody completes them. */
static bool is_over(const struct group *group)
{
	return !group->leads || group->leader_term != group->fold.term || group->replica.dissolved || group->halted;
}

static bool propose_part(struct group *group, uint32_t count)
{
	struct fold *fold = &group->fold;
	struct proposal proposal = {.kind = ENTRY_FOLD};
	struct buffer payload = {0};

	log_part_encode(&(struct log_part){fold->position, fold->term, fold->next, count,
		log_parts_at(fold->content, fold->next)}, &payload);
	proposal.payload = blob_from_buffer(&payload);
	if (raft_propose(group->raft, group->now, &proposal, &fold->index) != OK)
		return false;
	log_parts_release(fold->content, fold->next++);
	return true;
}

bool group_fold_turn(struct group *group)
{
	struct fold *fold = &group->fold;
	uint32_t count;

	if (fold->content == NULL)
		return false;
	count = log_part_count(fold->content->size);
	if (is_over(group) || (fold->next == count && group->replica.index >= fold->index)) {
		group_fold_fini(group);
		return false;
	}
	if (fold->next == count || group->replica.index < fold->index || group->now < fold->again_at)
		return false;
	if (propose_part(group, count))
		return true;
	fold->again_at = group->now + group->options.terms.timing.heartbeat;
	return false;
}

msec group_fold_deadline(const struct group *group)
{
	return group->fold.content != NULL && group->fold.again_at > group->now ? group->fold.again_at : MSEC_NEVER;
}

/* A snapshot that still holds an earlier base would put three bases into memory. */
static void drop_outdated_images(struct group *group)
{
	for (const struct frozen_image *image = group->image; image < group->image + GROUP_IMAGES_MAX; image++) {
		if (image->snapshot == NULL || !image->to_store || image->stored_at != 0
			|| u64_min(image->written, image->state_size) <= group->memory.share.log_max)
			continue;
		group_snapshots_supersede(group, group->replica.index);
		group->compact_now = true;
	}
}

/* The commands that a fold stands for need not stay in the log: a newcomer gets what they came to. */
void group_folded(struct group *group, const struct log_entry *entry)
{
	struct log_part part;

	if (log_part_decode(blob_bytes(entry->payload), &part) != OK)
		return;
	if (part.number == 0 && part.count > 1)
		drop_outdated_images(group);
	if (part.number + 1 < part.count)
		return;
	group->compact_now = true;
	for (struct frozen_image *image = group->image; image < group->image + GROUP_IMAGES_MAX; image++)
		image->written += image->snapshot != NULL ? group_memory_state_size(group) : 0;   /* none of it is shared */
}
