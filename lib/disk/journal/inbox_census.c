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

/* A claimed file is left out, because the journal may have its records. */
static bool count(int inbox, struct inbox_census *out)
{
	struct queue names = {0};
	struct inbox_name name;

	*out = (struct inbox_census){.taken_at = host_wall() - 1};
	if (!has_producer(inbox) && inbox_name_list(inbox, &names) == 0) {
		while (queue_take(&names, &name, sizeof name)) {
			if (name.kind != INBOX_FILE_RECORDS)
				continue;
			out->records += name.count;
			out->oldest_age = msec_max(out->oldest_age, out->taken_at - (msec)(name.order / ORDERS_PER_MSEC));
		}
	}
	queue_fini(&names);
	return out->records > 0;
}

bool inbox_census_take(const struct journal_label *label, struct inbox_census *out)
{
	char path[STORE_PATH_MAX];

	if (is_paused(label) || inbox_name_directory(label->directory, &label->journal, path) != 0)
		return false;
	int inbox = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);

	if (inbox < 0)
		return false;
	/* The count checks for a producer again, because one that has started meanwhile does not know the id. */
	bool is_taken = !has_producer(inbox) && create_id(label, inbox) && count(inbox, out);

	close(inbox);
	return is_taken;
}
