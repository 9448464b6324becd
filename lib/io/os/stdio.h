/*
 * stdio.h - stdin and stdout that never block the loop: pipes, terminals, sockets, regular files.
 *
 * Other processes share the file description of a pipe or terminal, so setting O_NONBLOCK on it would affect them.
 * Instead it is reopened through /proc/self/fd. Only where that fails is the flag set, and it is cleared again at the
 * end. Regular files cannot be polled; they are always ready.
 */
#ifndef RUNTIME_STDIO_H
#define RUNTIME_STDIO_H

#include "core/base/blob.h"

#include "core/base/error.h"

struct uv_loop_s;   /* libuv; from runtime_loop */

/* Called from the loop when reading or writing can go on. The owner then calls input_read or output_flush. */
typedef void stdio_ready(void *self);

struct input;

struct input *input_open(struct uv_loop_s *loop, int fd, stdio_ready *ready, void *self);
void input_close(struct input *input);   /* the loop must run once more; NULL is fine */

enum stdio_status {
	STDIO_OK,       /* input: *size bytes were read; output: everything was written */
	STDIO_AGAIN,    /* not now: ready() will be called */
	STDIO_END,      /* input: end of file; output: the reader is gone (EPIPE) */
	STDIO_FAILED    /* errno says why */
};

/* One read(2) of at most `room` bytes into `at`. After STDIO_AGAIN the descriptor is watched until ready() is called. */
enum stdio_status input_read(struct input *input, uint8_t *at, size_t room, size_t *size);
/*
 * True if nothing is left to read and nobody can write any more; reads nothing. The end of a terminal or device is
 * not noticed.
 */
bool input_is_at_end(const struct input *input);
/* Call it at the end. For a pipe it is false until ready() follows, by when a signal that has ended the writer is handled. */
bool input_confirm_end(struct input *input);

struct output;

/* On a terminal, control characters are written as escapes (ESCAPE_LINES). All sizes below are those before that. */
struct output *output_open(struct uv_loop_s *loop, int fd, stdio_ready *ready, void *self);
/* From now on, a flush fails with ENOENT if the file was deleted. A file that has no name now counts as a temporary one
 * and is exempt, unless it is open only for appending. Call it once. */
void output_require_name(struct output *output);
void output_close(struct output *output);   /* drops what is pending; NULL is fine */

/* Queue bytes, in order. output_put copies them. output_put_blob keeps the blob that holds them, which suits large pieces. */
void output_put(struct output *output, struct bytes data);
void output_put_blob(struct output *output, struct blob *blob, struct bytes data);
/* For encoders: returns room for `size` bytes at the end of the copied data. output_wrote then says how many were used. */
uint8_t *output_room(struct output *output, size_t size);
void output_wrote(struct output *output, size_t size);
size_t output_pending(const struct output *output);   /* bytes */
/* Bytes in a pipe that its reader has not read; for a Unix socket an upper bound, for TCP the unacknowledged ones, else 0. */
size_t output_unread(struct output *output);
enum stdio_status output_flush(struct output *output);   /* writes as much as possible without blocking, in large writes */

/* A write to a file blocks while its disk hangs. A writer that cannot wait takes the pending bytes, and writes them in a thread. */
bool output_is_file(const struct output *output);
void output_take(struct output *output, struct buffer *out);   /* appends to `out` */

/* For a writer that must not leave a record incomplete: */
void output_keep_pending(struct output *output, size_t size);   /* drops the pending bytes after the first `size` */
/* Halves the capacity of a pipe. Releasing the other half lets a write finish although the reader is stalled. */
void output_hold_reserve(struct output *output);
void output_release_reserve(struct output *output);
/* After STDIO_FAILED: truncates a regular file by the last `size` bytes written, if they are still at its end. */
void output_retract(struct output *output, size_t size);
bool output_has_lost_reader(const struct output *output);   /* it is a pipe or socket that no process reads any more */
/* Whether the reader of stdout or stderr has exited. Commands inherit both, so one that fails then may not be at fault. */
bool stdio_has_lost_reader(void);

/*
 * What write(2) took may still be lost: a disk or a server that has no room says so when the file is synced or closed. To be
 * called when nothing is pending, before anybody is told that the output has everything. STDIO_OK: it has what was written
 * before the first of these calls; a pipe, socket or terminal always has. STDIO_AGAIN: the thread pool is at it, and ready()
 * will be called. STDIO_FAILED: errno says why, and will again.
 */
enum stdio_status output_settle(struct output *output);
bool output_is_settled(const struct output *output);     /* output_settle would have nothing to do */
int stdio_sync(int fd);                                  /* the same for any descriptor: blocks, and returns 0 or errno */

/*
 * From now on, the thread pool syncs whatever is written, and ready() follows each sync. Writing continues meanwhile, and the
 * next sync covers all of it. A failure is returned by output_flush. Returns false, without an effect, unless this is a file.
 */
bool output_sync_writes(struct output *output);
uint64_t output_unsynced(const struct output *output);   /* bytes that those syncs have yet to cover; 0 without them */
enum output_sync { OUTPUT_SYNC_OFF, OUTPUT_SYNC_RUNNING, OUTPUT_SYNC_IDLE };
enum output_sync output_sync_state(const struct output *output);

struct reader_watch;

/*
 * Calls gone() once, as soon as nobody reads the pipe or socket `fd` any more; a program that has nothing to write
 * would not notice otherwise. Returns NULL for a file or terminal, which has no reader that could leave. The
 * descriptor itself is not changed and may belong to an output at the same time.
 */
struct reader_watch *reader_watch_open(struct uv_loop_s *loop, int fd, stdio_ready *gone, void *self);
void reader_watch_close(struct reader_watch *watch);     /* the loop must run once more; NULL is fine */

#endif
