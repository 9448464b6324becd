/*
 * checkpoint_patch.h - the difference between two checkpoints of a consumer group, and the decoded form that it applies to.
 *
 *      [checkpoint, removed, dropped]        three byte strings; it needs version 0.9
 *
 * `checkpoint` is the later one, as in checkpoint.h, but only with the records that are new or have changed, and with their new
 * errors. It must not be a stage's. `removed` has two CBOR numbers for each range of offsets: the distance from the previous
 * range, and the length. The earlier records in these ranges are removed, and so are those from the new cursor on.
 * `dropped` is a mask, as in record_id.h, of the earlier errors that are removed. The new ones follow the rest.
 */
#ifndef LEDGER_CHECKPOINT_PATCH_H
#define LEDGER_CHECKPOINT_PATCH_H

#include "streams/ledger/checkpoint.h"
#include "streams/ledger/ranges.h"

#define CHECKPOINT_IMAGE_MAX (1000u * KIB) /* bytes of an encoded image; see checkpoint_patch_fits */

/* A checkpoint that owns its parts. Zero-initialised, it differs from every checkpoint, and cannot be encoded. */
struct checkpoint_image {
	struct buffer head; /* the encoded checkpoint without records and errors */
	uint64_t cursor;
	struct checkpoint_records records;
	struct buffer errors; /* only those that checkpoint_encode would store */
};

struct checkpoint_patch {
	struct group_checkpoint later; /* its bytes are borrowed */
	struct buffer head; /* of `later`, as in the image */
	struct ranges removed;
	struct buffer dropped;
};

MUST_CHECK enum error checkpoint_image_decode(struct bytes stored, struct checkpoint_image *out); /* ERROR_MALFORMED */
/* Appends the checkpoint. Returns false, and appends nothing, if its head is malformed. */
MUST_CHECK bool checkpoint_image_encode(const struct checkpoint_image *image, struct buffer *out);
size_t checkpoint_image_memory(const struct checkpoint_image *image); /* bytes, without the struct */
void checkpoint_image_fini(struct checkpoint_image *image);

/*
 * Returns the patch from the image to `later`, from which it borrows. Only the records in `examined` may differ, and `later`
 * needs no others. It has all errors, and may have outdated ones.
 */
struct checkpoint_patch checkpoint_patch_find(const struct checkpoint_image *image, const struct group_checkpoint *later,
	const struct ranges *examined);
bool checkpoint_patch_is_empty(const struct checkpoint_patch *patch, const struct checkpoint_image *image);
/* Whether the result is certain to stay within the limits of a checkpoint, and within CHECKPOINT_IMAGE_MAX. */
bool checkpoint_patch_fits(const struct checkpoint_patch *patch, const struct checkpoint_image *image);
/* Costs a search for each change, and a memmove of the records after one that is added or removed. */
void checkpoint_patch_apply(const struct checkpoint_patch *patch, struct checkpoint_image *image);

bool checkpoint_is_patch(struct bytes encoded); /* as opposed to a checkpoint; the rest is not checked */
void checkpoint_patch_encode(const struct checkpoint_patch *patch, struct buffer *out); /* appends */
/* *out borrows from `encoded`. ERROR_MALFORMED. */
MUST_CHECK enum error checkpoint_patch_decode(struct bytes encoded, struct checkpoint_patch *out);
void checkpoint_patch_fini(struct checkpoint_patch *patch);

#endif
