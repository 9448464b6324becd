/*
 * log_base.h - what the commands of a log came to up to a position, as told by the machine that carries them out. It
 * takes the place of those commands.
 *
 * A base comes through the log itself, in parts. So every replica has the same bytes at the same place, even if its own
 * machine would have written them differently. The parts of one base follow each other; a first part begins another base.
 */
#ifndef GROUPS_LOG_BASE_H
#define GROUPS_LOG_BASE_H

#include "core/base/blob.h"
#include "core/base/error.h"
#include "core/base/id.h"

#define LOG_PART_MAX (512u << 10)
#define LOG_PARTS_MAX 128
#define LOG_BASE_MAX ((size_t)LOG_PART_MAX * LOG_PARTS_MAX)   /* 64 MiB */

struct log_part {
	uint64_t position;               /* the base covers the commands up to here */
	uint64_t term;                   /* of the leader that proposed it: tells two bases of the same position apart */
	uint32_t number;                 /* from 0 */
	uint32_t count;                  /* the number of parts */
	struct bytes bytes;
};

void log_part_encode(const struct log_part *part, struct buffer *out);
/* ERROR_MALFORMED: not a part, or one that breaks the limits. */
MUST_CHECK enum error log_part_decode(struct bytes item, struct log_part *out);
/* How many parts a content of `size` bytes has, at most LOG_BASE_MAX. */
uint32_t log_part_count(size_t size);

/* A content on its way into the log. Each part is a blob of its own, so the content is never in memory twice. */
struct log_parts {
	size_t size, filled;             /* bytes */
	struct blob *part[LOG_PARTS_MAX];
};

struct log_parts *log_parts_new(size_t size);            /* at most LOG_BASE_MAX */
void log_parts_free(struct log_parts *parts);            /* accepts NULL */
void log_parts_append(struct log_parts *parts, struct bytes bytes);   /* copies them; at most `size` in all */
struct bytes log_parts_at(const struct log_parts *parts, uint32_t number);   /* borrowed until it is released */
void log_parts_release(struct log_parts *parts, uint32_t number);

/* A base that is whole, or still arriving. */
struct log_base {
	uint64_t position;               /* 0: none */
	uint64_t term;
	uint32_t count;                  /* of parts when it is whole */
	uint32_t have;
	struct base_part **part;         /* [have]; not blobs, because they count as state */
	size_t capacity;
	size_t size;                     /* bytes */
};

void log_base_fini(struct log_base *base);
void log_base_copy(const struct log_base *from, struct log_base *out);   /* shares the parts */
/* Adds the next part. false: it is not the next one, and nothing was changed. A first part replaces what was there. */
bool log_base_add(struct log_base *base, const struct log_part *part);
void log_base_forget(struct log_base *base, uint64_t count);   /* releases the first parts, which must not be read again */
bool log_base_is_whole(const struct log_base *base);
size_t log_base_size(const struct log_base *base);
/* The part of that number, borrowed; number < have. */
struct log_part log_base_part(const struct log_base *base, uint32_t number);
void log_base_hash(const struct log_base *base, struct hash *hash);

#endif
