/* inbox_census.c - see inbox_census.h. */
#include "disk/journal/inbox_census.h"

#include <fcntl.h>
#include <sys/file.h>
#include <unistd.h>

#include "disk/journal/inbox_name.h"
#include "io/keys/key.h"
#include "io/os/host.h"

#define ID_FILE "enqueued"
#define PAUSE_FILE "enqueued-pause"
#define ORDERS_PER_MSEC 1000

struct id inbox_census_id(const struct journal_label *label)
{
	uint64_t random = journal_label_read_number(label, ID_FILE);
	uint8_t number[sizeof random];

	bytes_put_be64(number, random);
	return random != 0 ? id_derive(&label->stream, bytes_of(number, sizeof number)) : (struct id){{0}};
}

/* The lock keeps concurrent writers from choosing different ids. */
static bool create_id(const struct journal_label *label, int inbox)
{
	uint64_t random;

	if (journal_label_read_number(label, ID_FILE) != 0)
		return true;
	key_entropy(&random, sizeof random);
	return flock(inbox, LOCK_EX) == 0 &&
		(journal_label_read_number(label, ID_FILE) != 0 || journal_label_write_number(label, ID_FILE, random | 1) == 0);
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

static bool is_paused(const struct journal_label *label)
{
	uint64_t period[2], wall = (uint64_t)host_wall();

	journal_label_read_numbers(label, PAUSE_FILE, period, 2);
	return wall >= period[0] && wall < period[1];
}

void inbox_census_pause(const struct journal_label *label, msec duration)
{
	const uint64_t wall = (uint64_t)host_wall(), period[2] = {wall, wall + (uint64_t)duration};

	(void)journal_label_write_numbers(label, PAUSE_FILE, period, 2);
}

/* A file counts in full until all its records are in the journal. */
static struct inbox_census count(int inbox)
{
	struct inbox_census census = {.taken_at = host_wall() - 1};
	struct queue names = {0};
	struct inbox_name name;
	int error = inbox_name_list(inbox, &names);

	while (error == 0 && queue_take(&names, &name, sizeof name)) {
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

	if (inbox_name_directory(label->directory, &label->journal, path) != 0)
		return -1;
	return open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
}

bool inbox_census_take(const struct journal_label *label, struct inbox_census *out)
{
	int inbox = is_paused(label) ? -1 : open_inbox(label);

	if (inbox < 0)
		return false;
	*out = has_producer(inbox) ? (struct inbox_census){0} : count(inbox);
	bool is_taken = out->records > 0 && create_id(label, inbox);

	close(inbox);
	return is_taken;
}

struct inbox_census inbox_census_take_own(const struct journal_label *label, msec age_min)
{
	int inbox = open_inbox(label);

	if (inbox < 0)
		return (struct inbox_census){0};
	struct inbox_census census = count(inbox);

	if (census.oldest_age < age_min)
		census = (struct inbox_census){0};
	if (census.records > 0)
		(void)create_id(label, inbox);
	close(inbox);
	return census;
}
