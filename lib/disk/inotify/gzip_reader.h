/*
 * gzip_reader.h - reads the content of a gzip file at any offset, in bounded memory.
 *
 * It is fast for a follower, which moves forward, looks back a little, and rereads the start. Any other read unpacks from
 * the nearest access point, as in zlib's example zran. The content of a damaged file is the whole lines before the damage.
 * Functions return 0 or errno; EILSEQ: the file has changed. `fd` is borrowed.
 */
#ifndef WATCH_GZIP_READER_H
#define WATCH_GZIP_READER_H

#include <stdatomic.h>

#include "core/base/bytes.h"

struct gzip_reader;

/* Unpacks the whole file to verify, measure and index it. ECANCELED: another thread has set *is_cancelled. */
int gzip_reader_open(int fd, const atomic_bool *is_cancelled, struct gzip_reader **out);
void gzip_reader_free(struct gzip_reader *reader);
uint64_t gzip_reader_size(const struct gzip_reader *reader); /* bytes of content */
bool gzip_reader_is_damaged(const struct gzip_reader *reader); /* or incomplete */
/* Replaces the content of *out. It has fewer than `size` bytes only at the end. */
int gzip_reader_read(struct gzip_reader *reader, int fd, uint64_t offset, size_t size, struct buffer *out);

#endif
