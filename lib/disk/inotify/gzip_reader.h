/*
 * gzip_reader.h - reads the content of a gzip file at any offset, in bounded memory.
 *
 * It is fast for a follower, which moves forward, looks back a little, and rereads the start. Any other read unpacks the
 * file from its start. Functions return 0 or errno; EILSEQ: the file is damaged or incomplete. `fd` is borrowed.
 */
#ifndef WATCH_GZIP_READER_H
#define WATCH_GZIP_READER_H

#include "core/base/bytes.h"

struct gzip_reader;

int gzip_reader_open(int fd, struct gzip_reader **out); /* unpacks the whole file once, to verify and measure it */
void gzip_reader_free(struct gzip_reader *reader);
uint64_t gzip_reader_size(const struct gzip_reader *reader); /* bytes of content */
/* Replaces the content of *out. It has fewer than `size` bytes only at the end. */
int gzip_reader_read(struct gzip_reader *reader, int fd, uint64_t offset, size_t size, struct buffer *out);

#endif
