/* journal_filters.c - see journal_filters.h. */
#include "disk/journal/journal_filters.h"

#include <fcntl.h>
#include <unistd.h>

#include "disk/journal/journal_aux.h"
#include "disk/journal/journal_internal.h"
#include "io/os/file.h"

#define NAME "filters"
#define SIZE_LIMIT (64u << 20) /* bytes; several times the largest filters of all groups and readers */

static void copy_content(void *self)
{
	struct journal_filters *filters = self;

	buffer_clear(&filters->storing);
	buffer_append(&filters->storing, buffer_bytes(&filters->content));
}

static void store(void *self)
{
	struct journal_filters *filters = self;
	const struct file_replacement file = {NAME, NAME ".new", 0600, true, .content = buffer_bytes(&filters->storing)};

	filters->result = file.content.size > 0 ? file_replace_at(filters->journal->directory, &file) : 0;
	if (file.content.size == 0)
		(void)unlinkat(filters->journal->directory, NAME, 0);
}

static void take_result(void *self)
{
	struct journal_filters *filters = self;

	filters->error = filters->result;
}

static void request(struct journal_filters *filters)
{
	static const struct journal_aux_ops ops = {AUX_BEFORE_LATER_WRITES, copy_content, store, take_result};

	filters->error = 0;
	journal_aux_request(filters->journal, &ops, filters);
}

struct journal_filters journal_filters_open(struct journal *journal)
{
	struct journal_filters filters = {.journal = journal};
	int fd = openat(journal->directory, NAME, O_RDONLY | O_CLOEXEC);

	if (fd >= 0) {
		(void)file_read(fd, SIZE_LIMIT, &filters.content);
		close(fd);
	}
	return filters;
}

void journal_filters_put(struct journal_filters *filters, struct bytes content)
{
	if (filters->error == 0 && bytes_equal(content, buffer_bytes(&filters->content)))
		return;
	buffer_clear(&filters->content);
	buffer_append(&filters->content, content);
	request(filters);
}

void journal_filters_retry(struct journal_filters *filters)
{
	if (filters->error != 0)
		request(filters);
}

void journal_filters_fini(struct journal_filters *filters)
{
	buffer_fini(&filters->content);
	buffer_fini(&filters->storing);
}
