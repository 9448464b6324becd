/*
 * api_operands.h - converts the members of a request for a store of known types. The functions return false for invalid data.
 */
#ifndef CMD_API_OPERANDS_H
#define CMD_API_OPERANDS_H

#include "program/api/api_request.h"

struct api_operands {
	struct verb_call call; /* ready for verb_next */
	struct verb_options options;
	char **text; /* the operands, and then the options' texts */
	size_t *size;
	size_t count;
};

/* For a request with a verb. *out borrows `shape`, must not be moved, and always needs api_operands_fini. */
bool api_operands_read(const struct api_request *request, const struct collection_shape *shape, struct api_operands *out,
	struct api_error *error);
void api_operands_fini(struct api_operands *operands); /* accepts a zeroed one */

/* Appends the stored form of a key or value. */
bool api_operands_part(const struct api_value *value, const struct collection_shape *shape, enum part part, struct buffer *out,
	struct api_error *error);
/* Fills an empty buffer with the prefix of the keys to remove. */
bool api_operands_prefix(const struct api_request *request, const struct collection_shape *shape, struct buffer *out,
	struct api_error *error);
/* Appends `key` or `keys`, if there is one, as a sequence (collections/sequence.h). */
bool api_operands_keys(const struct api_request *request, const struct collection_shape *shape, struct buffer *out,
	struct api_error *error);
/* Appends the steps of a `txn`, for struct map_txn. */
bool api_operands_steps(const struct api_request *request, const struct collection_shape *shape, struct buffer *out,
	struct api_error *error);
/* Fills an empty buffer with the records of an `append` or `append.raw`, in the form of records/records.h. */
bool api_operands_records(const struct api_request *request, struct buffer *out, struct api_error *error);
/* Fills an empty buffer with the ids of those records, from the member `id` or `id_by`. */
bool api_operands_ids(const struct api_request *request, struct bytes records, struct buffer *out, struct api_error *error);
/* These two fill an empty buffer with the member `as` or `number_by`. The second also checks the numbers of the records. */
bool api_operands_publisher(const struct api_request *request, struct buffer *out, struct api_error *error);
bool api_operands_number_field(const struct api_request *request, struct bytes records, struct buffer *out,
	struct api_error *error);

#endif
