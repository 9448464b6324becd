/*
 * stdio.c - see stdio.h.
 *
 * Both directions watch a descriptor with uv_poll only while somebody waits for it: polling a pipe that nobody wants
 * to read would wake the loop again and again. Descriptors that epoll refuses (regular files, /dev/null) are always
 * ready.
 */
#include "io/os/stdio.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/sockios.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/uio.h>
#include <unistd.h>

#include <uv.h>

#include "core/base/check.h"
#include "core/base/text.h"
#include "core/base/list.h"
#include "core/base/memory.h"
#include "core/base/minmax.h"
#include "io/os/file.h"
#include "io/os/thread_pool.h"

#define PIPE_SIZE_WANTED (1024 * 1024)   /* for fewer, larger reads and writes; silently refused above the system's limit */
#define COPY_SIZE (128 * 1024)           /* of one buffer for small pieces */
#define TERMINAL_WRITE_SIZE 4096
#define PIECES_AT_ONCE 64
#define TRICKLE 4096                     /* who writes less at a time has probably written no more yet */

/* A descriptor that can be watched. */
struct fd_watch {
	uv_poll_t *poll;          /* NULL: cannot be polled, always ready */
	int fd;
	bool reopened;            /* fd is ours, and we close it */
	bool unblocked;           /* we set O_NONBLOCK, and clear it at the end */
	bool active;
	bool told;                /* ready() was called, and nobody has waited since */
	stdio_ready *ready;
	void *self;
};

struct input {
	struct fd_watch watch;
	bool is_drained;          /* the last read took all that was there */
	bool has_seen_end;        /* see input_confirm_end */
};

/* Either a copy that can still grow, or a slice of a blob. */
struct piece {
	struct list place;
	struct blob *blob;
	size_t at;                /* first byte not written yet, as an index into blob->data */
	size_t end;
	bool grows;               /* the blob is ours alone: output_put may append to it */
};

/* A sync in the thread pool. It goes on by itself if the output is closed meanwhile. */
struct settling {
	struct thread_pool_task work;
	struct output *output;    /* NULL: closed */
	int fd;                   /* a duplicate; -1: done already */
	uint64_t written;         /* of the output, when the sync began */
	int error;
};

struct output {
	struct fd_watch watch;
	uv_loop_t *loop;
	struct list pieces;
	size_t pending;
	struct blob *spare;       /* one recycled copy buffer */
	bool is_pipe;
	enum { NO_SOCKET, SOCKET_OPEN, SOCKET_RESET } socket;   /* reset: its peer has discarded unread data */
	size_t unread_max;        /* bytes of ours that the peer of a socket may not have read */
	bool is_terminal;
	size_t shown;             /* bytes that a terminal has taken of the escaped form of the pending data */
	bool is_file;             /* what it takes has to be synced */
	bool needs_name;          /* see output_require_name */
	bool syncs_writes;        /* see output_sync_writes */
	uint64_t written, synced; /* bytes of a file */
	uint64_t awaited;         /* `written` at the first call of a pending output_settle; 0: none */
	int lost;                 /* errno of a sync that failed; 0: none */
	struct settling *settling;   /* NULL: none */
	int pipe_size;            /* bytes, before output_hold_reserve; 0: no reserve is held */
	off_t tail_end;           /* file offset after the last write that left something pending */
	size_t tail_size;         /* bytes before tail_end that such writes produced without a gap */
};

static void start_sync(struct output *output);

static void free_handle(uv_handle_t *handle)
{
	memory_free(handle);
}

/*
 * A reader usually takes everything and waits again. So its descriptor stays watched until it is reported ready a
 * second time although nobody has waited since the first; that saves three system calls per record. A writer rarely
 * waits, and its descriptor stays ready afterwards. So its watching ends at once.
 */
static void on_poll(uv_poll_t *poll, int status, int events)
{
	struct fd_watch *watch = poll->data;
	bool again = watch->told;

	/* The read or write that follows will show the error; libuv has already stopped watching. */
	if (status < 0 || events != UV_READABLE || again) {
		uv_poll_stop(poll);
		watch->active = false;
	}
	watch->told = true;
	if (!again)
		watch->ready(watch->self);
}

/* Gets us our own file description where the kernel allows it, so that O_NONBLOCK affects nobody else. */
static void watch_unblock(struct fd_watch *watch, int fd, int access)
{
	int flags = fcntl(fd, F_GETFL);
	char path[32];
	struct stat about;
	int own = -1;

	watch->fd = fd;
	if (fstat(fd, &about) != 0 || S_ISREG(about.st_mode) || S_ISDIR(about.st_mode))
		return;
	/*
	 * libuv sets O_NONBLOCK on what it polls. We clear it only if it was not set before: stdin and stdout may be
	 * the same socket.
	 */
	watch->unblocked = flags >= 0 && !(flags & O_NONBLOCK);
	/* If the descriptor is open for the other direction only, reopening it would grant what the parent did not. */
	if (flags < 0 || ((flags & O_ACCMODE) != access && (flags & O_ACCMODE) != O_RDWR))
		return;
	if (S_ISFIFO(about.st_mode) || S_ISCHR(about.st_mode)) {
		snprintf(path, sizeof path, "/proc/self/fd/%d", fd);
		own = open(path, access | O_NONBLOCK | O_CLOEXEC | O_NOCTTY);
	}
	if (own >= 0) {
		watch->fd = own;
		watch->reopened = true;
	} else {
		(void)fcntl(fd, F_SETFL, flags | O_NONBLOCK);
	}
	if (S_ISFIFO(about.st_mode))
		(void)fcntl(watch->fd, F_SETPIPE_SZ, PIPE_SIZE_WANTED);
}

static void watch_open(struct fd_watch *watch, uv_loop_t *loop, int fd, int access)
{
	watch_unblock(watch, fd, access);
	watch->poll = memory_new(sizeof *watch->poll);
	if (uv_poll_init(loop, watch->poll, watch->fd) != 0) {
		memory_free(watch->poll);
		watch->poll = NULL;
		return;
	}
	watch->poll->data = watch;
}

static void watch_close(struct fd_watch *watch)
{
	if (watch->poll)
		uv_close((uv_handle_t *)watch->poll, free_handle);
	if (watch->reopened)
		close(watch->fd);
	else if (watch->unblocked)
		(void)fcntl(watch->fd, F_SETFL, fcntl(watch->fd, F_GETFL) & ~O_NONBLOCK);
}

static void watch_wait(struct fd_watch *watch, int events)
{
	ASSERT(watch->poll);
	watch->told = false;
	if (!watch->active && uv_poll_start(watch->poll, events, on_poll) == 0)
		watch->active = true;
}

struct input *input_open(uv_loop_t *loop, int fd, stdio_ready *ready, void *self)
{
	struct input *input = memory_new(sizeof *input);

	input->watch.ready = ready;
	input->watch.self = self;
	watch_open(&input->watch, loop, fd, O_RDONLY);
	return input;
}

void input_close(struct input *input)
{
	if (!input)
		return;
	watch_close(&input->watch);
	memory_free(input);
}

enum stdio_status input_read(struct input *input, uint8_t *at, size_t room, size_t *size)
{
	ssize_t got;

	ASSERT(room > 0);
	if (input->is_drained) {
		input->is_drained = false;
		watch_wait(&input->watch, UV_READABLE);
		return STDIO_AGAIN;
	}
	do {
		got = read(input->watch.fd, at, room);
	} while (got < 0 && errno == EINTR);
	if (got > 0) {
		*size = (size_t)got;
		input->is_drained = input->watch.poll && *size < room && *size < TRICKLE;
		return STDIO_OK;
	}
	if (got == 0)
		return STDIO_END;
	if (errno != EAGAIN || !input->watch.poll)
		return STDIO_FAILED;
	watch_wait(&input->watch, UV_READABLE);
	return STDIO_AGAIN;
}

bool input_confirm_end(struct input *input)
{
	if (!input->has_seen_end && input->watch.poll && !isatty(input->watch.fd)) {
		input->has_seen_end = true;
		watch_wait(&input->watch, UV_READABLE);
	}
	return !input->has_seen_end || input->watch.told;
}

bool input_is_at_end(const struct input *input)
{
	struct pollfd state = {.fd = input->watch.fd, .events = POLLIN};
	struct stat about;
	uint8_t next;

	if (fstat(state.fd, &about) != 0)
		return false;
	if (S_ISREG(about.st_mode))
		return lseek(state.fd, 0, SEEK_CUR) >= about.st_size;
	if (S_ISSOCK(about.st_mode))
		return recv(state.fd, &next, 1, MSG_PEEK | MSG_DONTWAIT) == 0;
	return poll(&state, 1, 0) == 1 && (state.revents & (POLLIN | POLLHUP)) == POLLHUP;
}

struct output *output_open(uv_loop_t *loop, int fd, stdio_ready *ready, void *self)
{
	struct output *output = memory_new(sizeof *output);
	struct stat about;

	output->watch.ready = ready;
	output->watch.self = self;
	list_init(&output->pieces);
	watch_open(&output->watch, loop, fd, O_WRONLY);
	output->loop = loop;
	if (fstat(fd, &about) == 0) {
		output->is_file = S_ISREG(about.st_mode) || S_ISBLK(about.st_mode);
		output->is_pipe = S_ISFIFO(about.st_mode);
		output->socket = S_ISSOCK(about.st_mode) ? SOCKET_OPEN : NO_SOCKET;
		output->is_terminal = S_ISCHR(about.st_mode) && isatty(fd);
	}
	return output;
}

static bool is_deleted(const struct output *output)
{
	struct file_inode inode;

	return file_inode_at(output->watch.fd, "", &inode) == 0 && inode.links == 0;
}

void output_require_name(struct output *output)
{
	bool is_log = (fcntl(output->watch.fd, F_GETFL) & (O_ACCMODE | O_APPEND)) == (O_WRONLY | O_APPEND);

	output->needs_name = output->is_file && (is_log || !is_deleted(output));
}

static void piece_free(struct output *output, struct piece *piece)
{
	list_remove(&piece->place);
	if (piece->grows && !output->spare) {
		output->spare = piece->blob;
		output->spare->end = 0;
	} else {
		blob_drop(piece->blob);
	}
	memory_free(piece);
}

void output_close(struct output *output)
{
	if (!output)
		return;
	LIST_EACH_SAFE(place, after, &output->pieces)
		piece_free(output, LIST_OF(place, struct piece, place));
	blob_drop(output->spare);
	if (output->settling)
		output->settling->output = NULL;
	watch_close(&output->watch);
	memory_free(output);
}

static struct piece *piece_append(struct output *output, struct blob *blob, size_t at, size_t end)
{
	struct piece *piece = memory_new(sizeof *piece);

	piece->blob = blob;
	piece->at = at;
	piece->end = end;
	list_append(&output->pieces, &piece->place);
	return piece;
}

static struct piece *piece_last(struct output *output)
{
	return list_is_empty(&output->pieces) ? NULL : LIST_OF(output->pieces.prev, struct piece, place);
}

uint8_t *output_room(struct output *output, size_t size)
{
	struct piece *last = piece_last(output);

	if (!last || !last->grows || last->blob->capacity - last->end < size) {
		struct blob *blob = output->spare;

		output->spare = NULL;
		if (!blob || blob->capacity < size) {
			blob_drop(blob);
			blob = blob_new(0, size > COPY_SIZE ? size : COPY_SIZE);
		}
		last = piece_append(output, blob, 0, 0);
		last->grows = true;
	}
	return last->blob->data + last->end;
}

void output_wrote(struct output *output, size_t size)
{
	struct piece *last = piece_last(output);

	ASSERT(last && last->grows && size <= last->blob->capacity - last->end);
	last->end += size;
	output->pending += size;
}

void output_put(struct output *output, struct bytes data)
{
	if (data.size == 0)
		return;
	memcpy(output_room(output, data.size), data.data, data.size);
	output_wrote(output, data.size);
}

void output_put_blob(struct output *output, struct blob *blob, struct bytes data)
{
	if (data.size == 0)
		return;
	ASSERT(data.data >= blob->data && data.data + data.size <= blob->data + blob->capacity);
	piece_append(output, blob_keep(blob), (size_t)(data.data - blob->data), (size_t)(data.data - blob->data) + data.size);
	output->pending += data.size;
}

size_t output_pending(const struct output *output)
{
	return output->pending;
}

/* Drops `size` bytes from the front, and every piece that is then empty. */
static void output_written(struct output *output, size_t size)
{
	output->pending -= size;
	while (!list_is_empty(&output->pieces)) {
		struct piece *piece = LIST_OF(output->pieces.next, struct piece, place);
		size_t left = piece->end - piece->at;
		size_t part = left < size ? left : size;

		piece->at += part;
		size -= part;
		if (piece->at < piece->end)
			break;
		piece_free(output, piece);
	}
	ASSERT(size == 0);
}

static bool has_event(const struct output *output, short events)
{
	struct pollfd state = {.fd = output->watch.fd};

	return poll(&state, 1, 0) == 1 && (state.revents & events) != 0;
}

/*
 * For a Unix socket, SIOCOUTQ counts the memory of the writes that are not completely read, which is an upper bound. A peer
 * that closes with unread data first sets an error and then frees that memory, so the count is valid if no error follows it.
 */
static size_t socket_unread(struct output *output)
{
	int queued = 0;

	if (output->socket == SOCKET_RESET || output->unread_max == 0)
		return output->unread_max;
	(void)ioctl(output->watch.fd, SIOCOUTQ, &queued);
	if (has_event(output, POLLERR))
		output->socket = SOCKET_RESET;
	else
		output->unread_max = u64_min(output->unread_max, (uint64_t)queued);
	return output->unread_max;
}

size_t output_unread(struct output *output)
{
	int size = 0;

	if (output->socket != NO_SOCKET)
		return socket_unread(output);
	return output->is_pipe && ioctl(output->watch.fd, FIONREAD, &size) == 0 && size > 0 ? (size_t)size : 0;
}

/* Another process may append to the file between two of our writes. */
static void note_tail(struct output *output, size_t size)
{
	off_t end = lseek(output->watch.fd, 0, SEEK_CUR);

	output->tail_size = end - (off_t)size == output->tail_end ? output->tail_size + size : size;
	output->tail_end = end;
}

/* As writev(2), but with control characters escaped. The result counts bytes of `vector`, as the owner of the output does. */
static ssize_t write_to_terminal(struct output *output, const struct iovec *vector, int count)
{
	/* The escaped form is the smaller array, so it never reaches a character that the end of `data` splits. */
	char data[TERMINAL_WRITE_SIZE + 4], escaped[TERMINAL_WRITE_SIZE];
	size_t size = 0;

	for (int i = 0; i < count && size < sizeof data; i++) {
		size_t part = u64_min(vector[i].iov_len, sizeof data - size);

		memcpy(data + size, vector[i].iov_base, part);
		size += part;
	}
	size_t taken = text_escape_into(bytes_of(data, size), ESCAPE_LINES, escaped, sizeof escaped);

	for (size = strlen(escaped); output->shown < size;) {
		ssize_t put = write(output->watch.fd, escaped + output->shown, size - output->shown);

		if (put < 0)
			return put;
		output->shown += (size_t)put;
	}
	output->shown = 0;
	return (ssize_t)taken;
}

enum stdio_status output_flush(struct output *output)
{
	if (output->lost != 0) {
		errno = output->lost;
		return STDIO_FAILED;
	}
	while (output->pending > 0) {
		struct iovec vector[PIECES_AT_ONCE];
		int count = 0;
		ssize_t put;

		LIST_EACH_OF(struct piece, piece, place, &output->pieces) {
			if (count == PIECES_AT_ONCE)
				break;
			vector[count++] = (struct iovec){piece->blob->data + piece->at, piece->end - piece->at};
		}
		put = output->is_terminal ? write_to_terminal(output, vector, count) : writev(output->watch.fd, vector, count);
		if (put >= 0 && output->needs_name && is_deleted(output)) {
			errno = ENOENT;
			return STDIO_FAILED;
		}
		if (put >= 0) {
			output->written += output->is_file ? (uint64_t)put : 0;
			output->unread_max += output->socket != NO_SOCKET ? (size_t)put : 0;
			if (output->syncs_writes)
				start_sync(output);
			output_written(output, (size_t)put);
			if (output->is_file && output->pending > 0)
				note_tail(output, (size_t)put);
			continue;
		}
		if (errno == EINTR)
			continue;
		if (errno == ECONNRESET && output->socket != NO_SOCKET)
			output->socket = SOCKET_RESET; /* the write has cleared the error */
		if (errno == EPIPE || errno == ECONNRESET)
			return STDIO_END;
		if (errno != EAGAIN || !output->watch.poll)
			return STDIO_FAILED;
		watch_wait(&output->watch, UV_WRITABLE);
		return STDIO_AGAIN;
	}
	return STDIO_OK;
}

bool output_is_file(const struct output *output)
{
	return output->is_file;
}

void output_take(struct output *output, struct buffer *out)
{
	LIST_EACH_OF(struct piece, piece, place, &output->pieces)
		buffer_append(out, bytes_of(piece->blob->data + piece->at, piece->end - piece->at));
	output_written(output, output->pending);
}

void output_keep_pending(struct output *output, size_t size)
{
	while (output->pending > size) {
		struct piece *last = piece_last(output);
		size_t excess = output->pending - size, part;

		ASSERT(last);
		part = last->end - last->at < excess ? last->end - last->at : excess;
		last->end -= part;
		output->pending -= part;
		if (last->end == last->at)
			piece_free(output, last);
	}
}

void output_hold_reserve(struct output *output)
{
	int size = output->is_pipe ? fcntl(output->watch.fd, F_GETPIPE_SZ) : 0;

	if (size >= PIPE_SIZE_WANTED && fcntl(output->watch.fd, F_SETPIPE_SZ, size / 2) >= 0)
		output->pipe_size = size;
}

void output_release_reserve(struct output *output)
{
	if (output->pipe_size > 0)
		(void)fcntl(output->watch.fd, F_SETPIPE_SZ, output->pipe_size);
	output->pipe_size = 0;
}

void output_retract(struct output *output, size_t size)
{
	struct stat about;

	if (size == 0 || size > output->tail_size || fstat(output->watch.fd, &about) != 0)
		return;
	if (S_ISREG(about.st_mode) && about.st_size == output->tail_end && ftruncate(output->watch.fd, about.st_size - (off_t)size) == 0)
		(void)lseek(output->watch.fd, 0, SEEK_END);
	output->tail_size = 0;
}

bool output_has_lost_reader(const struct output *output)
{
	return (output->is_pipe || output->socket != NO_SOCKET) && has_event(output, POLLERR | POLLHUP);
}

bool stdio_has_lost_reader(void)
{
	struct pollfd output[] = {{.fd = STDOUT_FILENO}, {.fd = STDERR_FILENO}};

	return poll(output, 2, 0) > 0 && ((output[0].revents | output[1].revents) & (POLLERR | POLLHUP)) != 0;
}

/* ---- whether a file has it ---- */

/* Closing any descriptor of a file tells what a server did with what it was sent, as closing the last one does. */
int stdio_sync(int fd)
{
	int again = fcntl(fd, F_DUPFD_CLOEXEC, 0);
	int error = fsync(fd) == 0 || errno == EINVAL ? 0 : errno;   /* EINVAL: it has nothing to sync */

	if (again >= 0 && close(again) != 0 && error == 0 && errno != EINTR)
		error = errno;
	return error;
}

static void sync_in_thread(void *self)
{
	struct settling *settling = self;

	if (settling->fd < 0)
		return;
	settling->error = stdio_sync(settling->fd);
	close(settling->fd);
}

static void on_synced(void *self)
{
	struct settling *settling = self;
	struct output *output = settling->output;

	if (output) {
		output->settling = NULL;
		output->lost = settling->error;
		if (output->lost == 0)
			output->synced = settling->written;
		if (output->syncs_writes)
			start_sync(output);
	}
	memory_free(settling);
	if (output)
		output->watch.ready(output->watch.self);
}

/* A sync after a failed one can succeed although the data is lost, so none is started. */
static void start_sync(struct output *output)
{
	struct settling *settling;

	if (output->settling || output->lost != 0 || output->synced == output->written)
		return;
	settling = memory_new(sizeof *settling);
	*settling = (struct settling){.output = output, .fd = fcntl(output->watch.fd, F_DUPFD_CLOEXEC, 0), .written = output->written};
	if (settling->fd < 0)
		settling->error = stdio_sync(output->watch.fd);   /* no descriptor is free, and the thread may outlive ours */
	output->settling = settling;
	thread_pool_submit(output->loop, &settling->work, sync_in_thread, on_synced, settling);
}

bool output_is_settled(const struct output *output)
{
	return output->synced == output->written;
}

enum stdio_status output_settle(struct output *output)
{
	ASSERT(output->pending == 0 || output->awaited > 0);
	if (output->lost != 0) {
		errno = output->lost;
		return STDIO_FAILED;
	}
	if (output->awaited == 0)
		output->awaited = output->written;
	if (output->synced < output->awaited) {
		start_sync(output);
		return STDIO_AGAIN;
	}
	output->awaited = 0;
	return STDIO_OK;
}

bool output_sync_writes(struct output *output)
{
	output->syncs_writes = output->is_file;
	return output->syncs_writes;
}

uint64_t output_unsynced(const struct output *output)
{
	return output->syncs_writes ? output->written - output->synced : 0;
}

enum output_sync output_sync_state(const struct output *output)
{
	return !output->syncs_writes ? OUTPUT_SYNC_OFF : output->settling ? OUTPUT_SYNC_RUNNING : OUTPUT_SYNC_IDLE;
}

/* ---- whether anybody reads ---- */

/*
 * A separate epoll watches the descriptor for no events, and so reports only errors and hang-ups. libuv watches that
 * epoll and sets O_NONBLOCK on it, not on a description that others share.
 */
struct reader_watch {
	uv_poll_t *poll;
	int epoll;
	stdio_ready *gone;
	void *self;
};

static void on_gone(uv_poll_t *poll, int status, int events)
{
	struct reader_watch *watch = poll->data;

	(void)status;
	(void)events;
	uv_poll_stop(poll);
	watch->gone(watch->self);
}

static bool has_reader_end(int fd)
{
	struct stat about;

	return fstat(fd, &about) == 0 && (S_ISFIFO(about.st_mode) || S_ISSOCK(about.st_mode));
}

struct reader_watch *reader_watch_open(uv_loop_t *loop, int fd, stdio_ready *gone, void *self)
{
	struct reader_watch *watch;
	int epoll = has_reader_end(fd) ? epoll_create1(EPOLL_CLOEXEC) : -1;

	if (epoll < 0)
		return NULL;
	watch = memory_new(sizeof *watch);
	*watch = (struct reader_watch){.poll = memory_new(sizeof *watch->poll), .epoll = epoll, .gone = gone, .self = self};
	if (epoll_ctl(epoll, EPOLL_CTL_ADD, fd, &(struct epoll_event){.events = 0}) != 0 || uv_poll_init(loop, watch->poll, epoll) != 0) {
		close(epoll);
		memory_free(watch->poll);
		memory_free(watch);
		return NULL;
	}
	watch->poll->data = watch;
	(void)uv_poll_start(watch->poll, UV_READABLE, on_gone);
	return watch;
}

void reader_watch_close(struct reader_watch *watch)
{
	if (!watch)
		return;
	uv_close((uv_handle_t *)watch->poll, free_handle);
	close(watch->epoll);
	memory_free(watch);
}
