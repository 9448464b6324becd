/* spool.c - see spool.h. */
#include "cmd/mosaik-produce/spool.h"

#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "core/base/check.h"
#include "core/base/memory.h"
#include "io/os/directory.h"
#include "io/os/disk_wait.h"
#include "program/options/key_file.h"
#include "disk/journal/journal_rekey.h"
#include "io/keys/key.h"
#include "client/publish/forwarder.h"
#include "disk/raftlog/store_directory.h"

#define CACHE_BYTES (4u << 20)      /* bytes of records that stay in memory as a cache */
#define NEEDED_BYTES (32u << 20)    /* with --keep: bytes on disk that a slow consumer may lag before the input waits */
#define PUBLISHER_WAIT 60000 /* msec; twice as long as a publisher without input waits for its stream */
#define IN_USE "another process uses '%s' for this stream"

struct spool_wait spool_wait_new(const struct produce_settings *settings, msec now)
{
	const struct common *common = &settings->common;
	msec wait = msec_min(common->has_wait ? common->wait : PUBLISHER_WAIT,
		common->timeout > 0 ? common->timeout : MSEC_NEVER);

	return (struct spool_wait){settings, .until = settings->replicated ? msec_after(now, wait) : now};
}

bool spool_wait_continues(struct spool_wait *wait, msec now)
{
	if (now >= wait->until)
		return false;
	if (!wait->has_warned)
		warn(IN_USE "; waiting for it to exit", wait->settings->data);
	wait->has_warned = true;
	return true;
}

void spool_refuse_in_use(const struct produce_settings *settings)
{
	fail(EXIT_CONFIG, "in-use", NULL, IN_USE "%s", settings->data,
		settings->replicated ? ", so no input was read; --enqueue adds records meanwhile, and -w sets the wait" : "");
}

_Noreturn static void refuse(const struct produce_settings *settings, enum store_trouble trouble)
{
	const char *directory = settings->data;
	int reason = errno;

	switch (trouble) {
	case STORE_IN_USE:
		spool_refuse_in_use(settings);
	case STORE_NEWER:
		fail(EXIT_CONFIG, "newer", NULL, "the data in '%s' was written by a newer version; upgrade this program",
			directory);
	case STORE_NO_LOCKS:
		fail(EXIT_IO, "storage", NULL,
			"the file system of '%s' has no locks, which --data needs to prevent concurrent writes", directory);
	case STORE_NO_TROUBLE:
	case STORE_FOREIGN:
	case STORE_KILLED:
	case STORE_NO_MAPS:
	case STORE_WRONG_LMDB:
	case STORE_FAILED:
		break;
	}
	if (reason == EINVAL)
		fail(EXIT_DATA, "damaged", NULL, "a file in '%s' is damaged, or does not belong there", directory);
	fail(EXIT_IO, "storage", NULL, "cannot open '%s': %s", directory, strerror(reason));
}

struct journal_label spool_label(const struct produce_settings *settings, const char *stream)
{
	struct id id;
	enum error error = id_from_text(stream, &id);

	ASSERT(error == OK);
	return (struct journal_label){settings->data, journal_rekey_id(&settings->common.network, &id), id};
}

static void key_path(const struct produce_settings *settings, const struct id *stream, char path[STORE_PATH_MAX])
{
	char id[ID_TEXT_SIZE];

	id_format(stream, id);
	if (snprintf(path, STORE_PATH_MAX, "%s/%s.key", settings->data, id) >= STORE_PATH_MAX)
		fail(EXIT_CONFIG, "storage", NULL, "the path '%s' is too long", settings->data);
}

void spool_create_identity(const struct produce_settings *settings, const struct id *stream)
{
	char path[STORE_PATH_MAX];
	struct keypair pair;
	enum error error;

	key_path(settings, stream, path);
	/* A key is private to one user, and the producer may run as root or as the owner. */
	if (settings->common.identity_path || settings->data_owner != 0 || access(path, F_OK) == 0)
		return;
	key_random(&pair);
	error = key_save(path, &pair);
	(void)error; /* the producer tries again, and reports the cause */
	memory_wipe(&pair, sizeof pair);
}

/* Leaves the cause of a failure in errno. */
static enum store_trouble lock_identity(const char *directory, const char *path, struct keypair *own, int *lock)
{
	disk_wait_begin(directory, warn);
	int error = directory_make(directory);

	if (error == 0 && !key_file_keep(path, own, lock))
		error = errno == EWOULDBLOCK ? EBUSY : errno;
	disk_wait_end();
	return error == 0 ? STORE_NO_TROUBLE : store_trouble_of(error);
}

const struct keypair *spool_identity(const struct produce_settings *settings, const char *stream, struct keypair *own,
	int *lock)
{
	struct id id = spool_label(settings, stream).journal;
	char path[STORE_PATH_MAX];
	struct spool_wait wait = spool_wait_new(settings, 0);
	enum store_trouble trouble;

	*lock = -1;
	if (!settings->data || settings->common.identity_path)
		return NULL;
	key_path(settings, &id, path);
	for (msec waited = 0; (trouble = lock_identity(settings->data, path, own, lock)) == STORE_IN_USE &&
		spool_wait_continues(&wait, waited);
		waited += SPOOL_RETRY_AFTER)
		(void)poll(NULL, 0, SPOOL_RETRY_AFTER);
	if (trouble != STORE_NO_TROUBLE)
		refuse(settings, trouble);
	return own;
}

/* Without --keep, unfinished records stay for as long as the disk has room. */
static uint64_t needed_max(const struct produce_settings *settings)
{
	if (settings->keep == 0)
		return UINT64_MAX;
	return settings->keep > NEEDED_BYTES ? settings->keep : NEEDED_BYTES;
}

/* Neither kind of spool can interpret the other's record of what was delivered. */
static void check_kind(const struct produce_settings *settings, const struct id *stream)
{
	struct forwarder_state state;
	struct buffer offsets = {0};

	if (journal_peek_offsets(settings->data, stream, &offsets) == 0 && offsets.size > 0 &&
		forwarder_state_decode(buffer_bytes(&offsets), &state) != settings->replicated && !settings->resend &&
		!forwarder_can_adopt(buffer_bytes(&offsets)))
		fail(EXIT_CONFIG, "in-use", NULL, "'%s' has the data of this stream from a producer %s", settings->data,
			settings->replicated ? "without --replicated; --resend moves all its records to the stream"
					     : "with --replicated; add that option");
	buffer_fini(&offsets);
}

void spool_adopt_destination(struct produce_settings *settings, const struct id *stream)
{
	struct forwarder_state state;
	struct buffer offsets = {0};

	if (journal_peek_offsets(settings->data, stream, &offsets) == 0 &&
		forwarder_state_decode(buffer_bytes(&offsets), &state)) {
		settings->replicated = true;
		if (settings->max_record > STREAM_RECORD_MAX)
			settings->max_record = STREAM_RECORD_MAX;
	}
	buffer_fini(&offsets);
}

static void report_other_secret(struct runtime *runtime, const struct journal_label *label, const char *stream,
	enum network_match match)
{
	char path[STORE_PATH_MAX], fault[ENTRY_NAME_MAX];
	bool is_left = journal_rekey_find_other(label, path);

	if (is_left || match == NETWORK_DOUBTFUL || match == NETWORK_MISMATCHES)
		warn("'%s' has stream '%s' for another network, and those records are not served; check the network secret, "
		     "or move them with 'mosaik node rekey'",
			is_left ? path : label->directory, stream);
	snprintf(fault, sizeof fault,
		"stream '%.100s' has a spool of another network secret: restore that secret, or run 'mosaik node rekey'",
		stream);
	if (is_left)
		node_set_trouble(runtime_node(runtime), fault, fault);
}

void spool_warn_of_counter(const struct journal_label *label, enum counter_file file)
{
	char id[ID_TEXT_SIZE];

	id_format(&label->journal, id);
	warn("'%s/%s/%s' is empty, damaged or unreadable, and is replaced; check the disk and 'mosaik status'",
		label->directory, id, spool_counter_name(file));
}

bool spool_try_journal(const struct produce_settings *settings, struct runtime *runtime, const char *stream,
	struct journal_spool *files, struct journal_found *out)
{
	disk_wait_begin(settings->data, warn);
	struct journal_options options = {.directory = settings->data,
		.stream = spool_label(settings, stream).journal,
		.loop = runtime_loop(runtime),
		.replaces_retention = settings->keep_text != NULL,
		.retention = {settings->keep, settings->keep_for},
		.needed_max = needed_max(settings)};
	struct journal_label label = spool_label(settings, stream);
	enum network_match match = network_match_of(journal_label_find_uses(&label));
	struct journal_found found;
	struct journal *journal;
	struct forwarder_state state;

	check_kind(settings, &options.stream);
	options.replaces_retention |= settings->resend; /* a journal that has lost its offsets retains everything */
	enum store_trouble trouble = journal_open(&options, &journal, &found);
	if (trouble == STORE_IN_USE) {
		disk_wait_end();
		return false;
	}
	if (trouble != STORE_NO_TROUBLE)
		refuse(settings, trouble);
	if (!persisted_offsets_are_valid(found.offsets) && !forwarder_state_decode(found.offsets, &state))
		fail(EXIT_DATA, "damaged", NULL,
			"the stored offsets in '%s' are malformed; remove its file 'places' to start without them",
			settings->data);
	report_other_secret(runtime, &label, stream, match);
	journal_label_write(&label);
	*files = (struct journal_spool){.directory = settings->data,
		.journal = journal,
		.inbox = inbox_open(settings->data, &options.stream, journal),
		.label = label,
		.losses = {.ops = &journal_label_counter_ops, .files = &files->label},
		.input.form = settings->form,
		.has_lost_offsets = found.has_lost_offsets,
		.on_notice = messages_on_journal};
	unsigned damaged = spool_losses_open(&files->losses, runtime_wall(runtime));

	for (enum counter_file file = 0; file < COUNTER_FILES; file++)
		if (damaged & 1u << file)
			spool_warn_of_counter(&label, file);
	files->forms = journal_forms_open(journal, label, &found);
	disk_wait_end();
	*out = found;
	return true;
}

struct spool spool_open(struct runtime *runtime, const char *stream, struct producer_options options, struct messages *messages,
	struct journal_spool *files)
{
	const struct produce_settings *settings = messages->settings;
	struct spool spool = {.node = runtime_node(runtime),
		.ops = &journal_spool_ops,
		.notify = messages_on_spool,
		.listener = messages,
		.rule = DELETE_FINISHED};
	struct stream_run run[STREAM_RUNS_MAX];
	struct past past = {.run = run};

	/* A run without --keep deletes only finished records, even if the journal has a stored retention. */
	if (settings->keep > 0)
		spool.rule = settings->keep_for != MSEC_NEVER ? DELETE_BY_AGE : DELETE_BY_SIZE;
	options.keep = settings->keep > SIZE_MAX ? SIZE_MAX : (size_t)settings->keep;
	options.forms = (struct form_span){settings->form, .end = UINT64_MAX};
	if (settings->data) {
		struct journal_found found;

		if (!spool_try_journal(settings, runtime, stream, files, &found))
			spool_refuse_in_use(settings);
		for (; past.runs < found.runs; past.runs++)
			run[past.runs] = (struct stream_run){found.run[past.runs].number, found.run[past.runs].first};
		past.first = found.first;
		past.next = found.next;
		past.offsets = found.offsets;
		files->filters = journal_filters_open(files->journal);
		past.filters = buffer_bytes(&files->filters.content);
		past.was_clean = found.was_clean;
		messages->has_retention = found.retention.bytes > 0;
		past.is_spool = settings->keep == 0 && found.retention.bytes == 0;
		options.keep = CACHE_BYTES;
		options.forms = files->forms.span;
		options.past = &past;
		options.stores_groups = true;
		spool.journal = files;
	}
	spool.producer = node_produce(spool.node, runtime_now(runtime), stream, &options);
	return spool;
}

const char *spool_inbox_reason(int error)
{
	return error == EACCES ? "Permission denied (run this command as the user who owns the directory)" : strerror(error);
}

void spool_become_owner(struct produce_settings *settings, const struct id *stream)
{
	char path[STORE_PATH_MAX], id[ID_TEXT_SIZE];
	struct stat about;

	id_format(stream, id);
	if (geteuid() != 0 || snprintf(path, sizeof path, "%s/%s", settings->data, id) >= STORE_PATH_MAX)
		return;
	if ((stat(path, &about) != 0 && stat(settings->data, &about) != 0) || about.st_uid == 0)
		return;
	int directory = open(settings->data, O_PATH | O_DIRECTORY | O_CLOEXEC);
	if (setgroups(0, NULL) != 0 || setgid(about.st_gid) != 0 || setuid(about.st_uid) != 0)
		fail(EXIT_IO, "storage", NULL, "cannot write as user %u, who owns '%s': %s; run this command as that user",
			about.st_uid, settings->data, strerror(errno));
	settings->data_owner = about.st_uid;
	if (directory < 0)
		return;
	/* The owner may reach the directory only by another path, as in a container. */
	if (access(settings->data, X_OK) != 0 && fchdir(directory) == 0)
		settings->data = ".";
	close(directory);
}
