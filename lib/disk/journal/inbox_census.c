/* inbox_census.c - see inbox_census.h. */
#include "disk/journal/inbox_census.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/file.h>
#include <unistd.h>

#include "client/publish/spool_losses.h"
#include "disk/journal/inbox_name.h"
#include "io/keys/key.h"
#include "io/os/copy_stamp.h"
#include "io/os/host.h"

#define ID_FILE "enqueued"
#define ORDERS_PER_MSEC 1000

enum { ID_RANDOM, ID_STAMP }; /* the stamp may be missing */

struct id inbox_census_id(const struct journal_label *label)
{
	uint64_t random = journal_label_read_counter(label, COUNTER_ENQUEUED).number[ID_RANDOM];
	uint8_t number[sizeof random];

	bytes_put_be64(number, random);
	return random != 0 ? id_derive(&label->stream, bytes_of(number, sizeof number)) : (struct id){{0}};
}

enum census_mode { CENSUS_OF_WRITER, CENSUS_OF_PRODUCER, CENSUS_READ_ONLY };

/* The counters belong to the producer, so none may run meanwhile. Returns 0 or errno. */
static int count_damaged_id(const struct journal_label *label, int inbox)
{
	int lock = openat(inbox, "../lock", O_RDONLY | O_CLOEXEC), error = 0;

	if (lock >= 0 && flock(lock, LOCK_SH | LOCK_NB) != 0)
		error = errno;
	struct spool_counter lost = journal_label_read_counter(label, COUNTER_LOST);

	if (error == 0 && spool_losses_add_stored_damage(&lost))
		error = journal_label_write_counter(label, COUNTER_LOST, lost);
	if (lock >= 0)
		close(lock);
	return error;
}

/* Returns 0 or errno. The lock keeps concurrent writers from choosing different ids. */
static int update_id(const struct journal_label *label, int inbox, enum census_mode mode, struct inbox_census *census)
{
	struct spool_counter stored = journal_label_read_counter(label, COUNTER_ENQUEUED);
	uint64_t stamp = copy_stamp_of(inbox), *number = stored.number;

	if (number[ID_STAMP] == stamp || (number[ID_STAMP] == 0 && census->records == 0))
		return 0;
	if (mode == CENSUS_READ_ONLY)
		return EAGAIN;
	if (flock(inbox, LOCK_EX) != 0)
		return errno;
	stored = journal_label_read_counter(label, COUNTER_ENQUEUED);
	if (number[ID_STAMP] == stamp)
		return 0;
	census->had_damaged_id = stored.state == COUNTER_DAMAGED;
	int error = census->had_damaged_id && mode == CENSUS_OF_WRITER ? count_damaged_id(label, inbox) : 0;

	if (error != 0)
		return error;
	if (number[ID_STAMP] != 0 || number[ID_RANDOM] == 0)
		key_entropy(&number[ID_RANDOM], sizeof number[ID_RANDOM]);
	number[ID_STAMP] = stamp;
	return journal_label_write_counter(label, COUNTER_ENQUEUED, stored);
}

/* A starting producer retries for a second, so this does not lock it out. */
static bool has_producer(int inbox)
{
	int lock = openat(inbox, "../lock", O_RDONLY | O_CLOEXEC);
	bool is_locked = lock >= 0 && flock(lock, LOCK_SH | LOCK_NB) != 0;

	if (lock >= 0)
		close(lock);
	return is_locked;
}

/* A file counts in full until all its records are in the journal. */
static struct inbox_census count(int inbox)
{
	struct inbox_census census = {.taken_at = host_wall() - 1};
	struct queue names = {0};
	struct inbox_name name;

	census.error = inbox_name_list(inbox, &names);
	while (census.error == 0 && queue_take(&names, &name, sizeof name)) {
		if (name.kind != INBOX_FILE_RECORDS && name.kind != INBOX_FILE_CLAIMED)
			continue;
		census.records += name.count;
		census.oldest_age = msec_max(census.oldest_age, census.taken_at - (msec)(name.order / ORDERS_PER_MSEC));
	}
	queue_fini(&names);
	return census;
}

static int open_inbox(const struct journal_label *label)
{
	char path[STORE_PATH_MAX];

	errno = inbox_name_directory(label->directory, &label->journal, path);
	return errno != 0 ? -1 : open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
}

int inbox_census_open_id(const struct journal_label *label)
{
	int inbox = open_inbox(label), fd = inbox >= 0 ? openat(inbox, "../" ID_FILE, O_RDWR | O_CLOEXEC | O_NOFOLLOW) : -1;

	if (inbox >= 0)
		close(inbox);
	return fd;
}

bool inbox_census_take(const struct journal_label *label, struct inbox_census *out)
{
	int inbox = open_inbox(label);

	*out = (struct inbox_census){.error = inbox < 0 ? errno : 0};
	if (inbox < 0)
		return false;
	bool is_unattended = !has_producer(inbox);

	if (is_unattended)
		*out = count(inbox);
	if (is_unattended && out->error == 0)
		out->error = update_id(label, inbox, CENSUS_OF_WRITER, out);
	close(inbox);
	return is_unattended && out->error == 0;
}

static struct inbox_census count_own(const struct journal_label *label, msec age_min, enum census_mode mode)
{
	int inbox = open_inbox(label);

	if (inbox < 0)
		return (struct inbox_census){.error = errno};
	struct inbox_census census = count(inbox);

	if (census.oldest_age < age_min)
		census = (struct inbox_census){.error = census.error};
	if (census.error == 0)
		census.error = update_id(label, inbox, mode, &census);
	census.stamp = copy_stamp_of(inbox);
	close(inbox);
	return census;
}

struct inbox_census inbox_census_take_own(const struct journal_label *label, msec age_min)
{
	return count_own(label, age_min, CENSUS_OF_PRODUCER);
}

struct inbox_census inbox_census_peek_own(const struct journal_label *label, msec age_min)
{
	return count_own(label, age_min, CENSUS_READ_ONLY);
}
