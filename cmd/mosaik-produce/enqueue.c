/* enqueue.c - see enqueue.h. */
#include "cmd/mosaik-produce/enqueue.h"

#include <errno.h>
#include <limits.h>
#include <poll.h>
#include <signal.h>
#include <string.h>
#include <sys/signalfd.h>
#include <unistd.h>

#include "cmd/mosaik-produce/inbox_report.h"
#include "cmd/mosaik-produce/spool.h"
#include "cmd/mosaik-produce/too_long.h"
#include "program/lease/guardian.h"
#include "program/options/exit.h"
#include "io/os/host.h"
#include "io/runtime/runtime.h"
#include "disk/journal/inbox.h"

#define NOTHING "nothing was enqueued"

/* The functions below return 0 to continue, or an exit status after they printed the reason. */
struct enqueue {
	const struct produce_settings *settings;
	struct record_reader *reader;
	struct inbox_writer *writer;
	const char *message;   /* the rest of -m */
	msec deadline;
	int signals;           /* a signalfd */
	int died_of;
	uint64_t long_warned;
	bool has_read, has_ended;
};

/* The signals stay blocked until the exit, so that none can arrive between the commit and status 0. */
static int watch_signals(void)
{
	static const int stops[] = {SIGINT, SIGTERM, SIGHUP};
	sigset_t set;

	signal(SIGPIPE, SIG_IGN);
	signal(SIGUSR1, SIG_IGN);
	sigemptyset(&set);
	for (size_t i = 0; i < sizeof stops / sizeof stops[0]; i++) {
		struct sigaction action;

		if (sigaction(stops[i], NULL, &action) == 0 && action.sa_handler != SIG_IGN)
			sigaddset(&set, stops[i]);
	}
	sigprocmask(SIG_BLOCK, &set, NULL);
	return signalfd(-1, &set, SFD_CLOEXEC | SFD_NONBLOCK);
}

/* Checks for a signal and the deadline. With `wants_input`, it first waits until stdin is readable. */
static int wait_for(struct enqueue *enqueue, bool wants_input)
{
	struct pollfd watched[] = {{.fd = enqueue->signals, .events = POLLIN}, {.fd = STDIN_FILENO, .events = POLLIN}};
	struct signalfd_siginfo caught;

	do {
		msec left = msec_min(msec_max(0, enqueue->deadline - guardian_clock()), INT_MAX);

		(void)poll(watched, 2, wants_input ? (int)left : 0);
		if (read(enqueue->signals, &caught, sizeof caught) == (ssize_t)sizeof caught) {
			enqueue->died_of = (int)caught.ssi_signo;
			report("stopped", NULL, "stopped by signal %d; " NOTHING, enqueue->died_of);
			return 128 + enqueue->died_of;
		}
		if (guardian_clock() > enqueue->deadline) {
			report("deadline", NULL, "the timeout (-W) expired; " NOTHING);
			return EXIT_DEADLINE;
		}
	} while (wants_input && watched[1].revents == 0);
	return 0;
}

static int check_storage(const struct enqueue *enqueue, int error)
{
	if (error == 0)
		return 0;
	report("storage", NULL, "cannot write to '%s': %s; " NOTHING, enqueue->settings->data, spool_inbox_reason(error));
	return EXIT_IO;
}

static int fill(struct enqueue *enqueue)
{
	int status = wait_for(enqueue, !enqueue->message);
	size_t room;
	uint8_t *space;
	ssize_t size;

	if (status != 0)
		return status;
	space = record_reader_space(enqueue->reader, &room);
	if (enqueue->message) {
		size = (ssize_t)strnlen(enqueue->message, room);
		memcpy(space, enqueue->message, (size_t)size);
		enqueue->message += size;
	} else {
		size = read(STDIN_FILENO, space, room);
	}
	if (size < 0 && errno != EAGAIN && errno != EINTR) {
		report("stdin", NULL, "cannot read stdin: %s; " NOTHING, strerror(errno));
		return EXIT_IO;
	}
	if (size > 0 && !enqueue->has_read)
		settings_check_input(enqueue->settings, bytes_of(space, (size_t)size));
	enqueue->has_read |= size > 0;
	if (size > 0)
		record_reader_filled(enqueue->reader, (size_t)size);
	enqueue->has_ended = size == 0;
	if (enqueue->has_ended)
		record_reader_end(enqueue->reader);
	return 0;
}

static int store_batches(struct enqueue *enqueue)
{
	int status = 0;

	while (status == 0) {
		struct blob *batch = NULL;
		uint64_t count = 0;

		if (!too_long_next_batch(enqueue->reader, &enqueue->long_warned, enqueue->settings, &batch, &count))
			return EXIT_DATA;
		if (!batch)
			break;
		status = check_storage(enqueue,
			inbox_writer_add(enqueue->writer, batch, count, host_wall(), enqueue->settings->form));
		blob_drop(batch);
	}
	return status;
}

static int check_network(const struct journal_label *label, const char *stream)
{
	static const char *const hints[] = {"give the network secret of the producer",
		"to use the directory for both networks, first run a producer on this one", NULL};

	switch (network_match_of(journal_label_find_uses(label))) {
	case NETWORK_MISMATCHES:
		report("other-network", hints, "the producer of stream '%s' in '%s' uses another network; " NOTHING, stream,
			label->directory);
		return EXIT_CONFIG;
	case NETWORK_DOUBTFUL:
		warn("'%s' also has stream '%s' for another network; these records wait for a producer on this one",
			label->directory, stream);
		break;
	case NETWORK_UNVERIFIED:
		warn("stream '%s' is new in '%s' for this network; if it should exist, check the network secret", stream,
			label->directory);
		break;
	case NETWORK_MATCHES:
		break;
	}
	return 0;
}

static int store_all(struct enqueue *enqueue, const char *stream)
{
	struct journal_label label = spool_label(enqueue->settings, stream);
	int status = check_network(&label, stream);

	if (status == 0)
		status = check_storage(enqueue, inbox_writer_open(label.directory, &label.journal, &enqueue->writer));
	if (status == 0) {
		spool_create_identity(enqueue->settings, &label.journal);
		journal_label_write(&label);
	}
	while (status == 0 && !enqueue->has_ended) {
		status = fill(enqueue);
		if (status == 0)
			status = store_batches(enqueue);
	}
	if (status == 0)
		status = check_storage(enqueue, inbox_writer_sync(enqueue->writer));
	/* Ctrl-C also ends the program that feeds the pipe, so the input may have ended early. */
	if (status == 0)
		status = wait_for(enqueue, false);
	return status != 0 ? status : check_storage(enqueue, inbox_writer_commit(enqueue->writer));
}

int enqueue_run(const struct produce_settings *settings, const char *stream)
{
	struct enqueue enqueue = {.settings = settings, .message = settings->message, .signals = watch_signals()};
	msec timeout = settings->common.timeout;
	int status;

	if (enqueue.signals < 0)
		fail(EXIT_SYSTEM, "system", NULL, "cannot watch for signals: %s; " NOTHING, strerror(errno));
	enqueue.deadline = timeout > MSEC_NEVER / 2 ? MSEC_NEVER : guardian_clock() + timeout;
	enqueue.reader = record_reader_new(settings->message ? FRAMING_WHOLE : settings->common.framing, settings->max_record);
	record_reader_on_long(enqueue.reader, settings->on_long);
	status = store_all(&enqueue, stream);
	if (status == 0)
		too_long_print_total(record_reader_long(enqueue.reader));
	inbox_writer_close(enqueue.writer);
	record_reader_free(enqueue.reader);
	close(enqueue.signals);
	if (status == 0)
		inbox_report(settings, stream, enqueue.deadline - guardian_clock());
	if (enqueue.died_of != 0)
		runtime_die_of(enqueue.died_of);
	return status;
}
