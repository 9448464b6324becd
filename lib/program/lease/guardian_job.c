/* guardian_job.c - see guardian_job.h. */
#include "program/lease/guardian_job.h"

#include <errno.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "core/base/memory.h"

static constexpr size_t TEXT_MAX = (size_t)128 << 10; /* bytes */

enum { JOB_STDIN, JOB_STDOUT, JOB_OUTPUT, JOB_FDS_MAX };

struct job_header {
	msec lease_until;
	uint64_t may_spare, arguments, variables;
};

static_assert(sizeof(struct job_header) > sizeof(struct guardian_order), "the size distinguishes a job from an order");

struct job_control {
	alignas(struct cmsghdr) char room[CMSG_SPACE(JOB_FDS_MAX * sizeof(int))];
};

/* Returns their number. */
static uint64_t put_strings(struct buffer *text, char *const *strings)
{
	uint64_t count = 0;

	for (; strings != NULL && strings[count] != NULL; count++)
		buffer_append(text, bytes_of(strings[count], strlen(strings[count]) + 1));
	return count;
}

static bool send_packet(int socket, struct iovec parts[2], const int *fds, size_t count)
{
	struct job_control control = {};
	const struct msghdr message = {.msg_iov = parts,
		.msg_iovlen = 2,
		.msg_control = control.room,
		.msg_controllen = CMSG_SPACE(count * sizeof *fds)};
	struct cmsghdr *rights = CMSG_FIRSTHDR(&message);

	rights->cmsg_len = CMSG_LEN(count * sizeof *fds);
	rights->cmsg_level = SOL_SOCKET;
	rights->cmsg_type = SCM_RIGHTS;
	memcpy(CMSG_DATA(rights), fds, count * sizeof *fds);
	return sendmsg(socket, &message, MSG_NOSIGNAL | MSG_DONTWAIT) >= 0;
}

bool guardian_job_send(int socket, const struct guardian_options *options)
{
	struct job_header header = {.lease_until = options->lease_until, .may_spare = options->may_spare};
	const int *output = options->output;
	struct buffer text = {};

	header.arguments = put_strings(&text, options->argv);
	header.variables = put_strings(&text, environ);
	const int fds[] = {text.size <= TEXT_MAX ? child_input_open(options->input) : -1, output ? output[1] : STDOUT_FILENO,
		output ? output[0] : -1};
	struct iovec parts[] = {{&header, sizeof header}, {text.data, text.size}};
	bool is_sent = fds[JOB_STDIN] >= 0 && send_packet(socket, parts, fds, output ? JOB_FDS_MAX : JOB_OUTPUT);

	if (fds[JOB_STDIN] >= 0)
		close(fds[JOB_STDIN]);
	buffer_fini(&text);
	return is_sent;
}

/* Returns the text after them. */
static char *list_strings(char *text, uint64_t count, char **out)
{
	for (uint64_t i = 0; i < count; i++, text += strlen(text) + 1)
		out[i] = text;
	out[count] = NULL;
	return text;
}

/* An idle guardian has no stdout, so the first descriptor that it receives has that number. */
static bool move_fd(int fd, int to)
{
	return fd != to && dup2(fd, to) >= 0 && close(fd) == 0;
}

bool guardian_job_receive(int socket, struct guardian_job *job)
{
	int fds[] = {-1, -1, -1};
	struct job_control control;
	struct job_header header;
	struct msghdr message;
	ssize_t size;

	if (job->text == NULL)
		job->text = memory_resize(NULL, TEXT_MAX);
	struct iovec parts[] = {{&header, sizeof header}, {job->text, TEXT_MAX}};

	do {
		message = (struct msghdr){.msg_iov = parts,
			.msg_iovlen = 2,
			.msg_control = control.room,
			.msg_controllen = sizeof control};
		size = recvmsg(socket, &message, MSG_CMSG_CLOEXEC);
	} while (size == (ssize_t)sizeof(struct guardian_order) || (size < 0 && errno == EINTR));
	const struct cmsghdr *rights = size > (ssize_t)sizeof header ? CMSG_FIRSTHDR(&message) : NULL;

	if (rights == NULL || (message.msg_flags & (MSG_TRUNC | MSG_CTRUNC)) || rights->cmsg_len > CMSG_LEN(sizeof fds))
		return false;
	memcpy(fds, CMSG_DATA(rights), rights->cmsg_len - CMSG_LEN(0));
	job->strings = memory_resize(job->strings, (header.arguments + header.variables + 2) * sizeof *job->strings);
	environ = job->strings + header.arguments + 1;
	(void)list_strings(list_strings(job->text, header.arguments, job->strings), header.variables, environ);
	job->lease_until = header.lease_until;
	job->may_spare = header.may_spare;
	job->output = fds[JOB_OUTPUT];
	return move_fd(fds[JOB_STDIN], STDIN_FILENO) && move_fd(fds[JOB_STDOUT], STDOUT_FILENO);
}
