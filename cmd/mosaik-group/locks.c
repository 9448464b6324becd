/*
 * locks.c - locks: lists the locks that the lock servers have granted.
 */
#include <errno.h>
#include <string.h>

#include "program/stdio/listing.h"
#include "program/locks/lock_service.h"
#include "cmd/mosaik-group/subcommands.h"
#include "program/options/printed.h"
#include "stores/locks/lock_list.h"

enum { LOCKS_NAME, LOCKS_HOST, LOCKS_TOKEN, LOCKS_WAITERS, LOCKS_CERTIFIED, LOCKS_HELD };

static const struct column columns[] = {
	{"name", COLUMN_NAME},
	{"host", COLUMN_TEXT},
	{"token", COLUMN_NUMBER},
	{"waiters", COLUMN_NUMBER},
	{"certified_host", COLUMN_DETAIL_TEXT},
	{"held_s", COLUMN_EXTRA_NUMBER},
	{.name = NULL},
};

enum { EXPIRED_WAITERS = LOCKS_HOST + 1, EXPIRED_GRACE };

static const struct column expired_columns[] = {
	{"name", COLUMN_NAME},
	{"host", COLUMN_TEXT},
	{"waiters", COLUMN_NUMBER},
	{"grace_s", COLUMN_NUMBER},
	{.name = NULL},
};

/* Returns false for the servers' own lock, which has no row. */
static bool begin_row(struct listing *listing, const struct lock_listed *lock)
{
	struct bytes host = lock_list_host(&lock->holder);
	struct id id;

	if (lock->name.size != ID_SIZE)
		return false;
	memcpy(id.byte, lock->name.data, ID_SIZE);
	listing_name(listing, LOCKS_NAME, &id, lock->label);
	if (host.size > 0)
		listing_text(listing, LOCKS_HOST, host);
	return true;
}

static void print_expired(void *self, const struct lock_listed *lock)
{
	struct listing *listing = self;

	if (!begin_row(listing, lock))
		return;
	listing_number(listing, EXPIRED_WAITERS, lock->waiters);
	if (lock->age < LOCK_ENDLESS)
		listing_number(listing, EXPIRED_GRACE, (lock->age + 999) / 1000);
	listing_end_row(listing);
}

static void print_lock(void *self, const struct lock_listed *lock)
{
	struct listing *listing = self;

	if (!begin_row(listing, lock))
		return;
	listing_number(listing, LOCKS_TOKEN, lock->token);
	listing_number(listing, LOCKS_WAITERS, lock->waiters);
	if (lock->certified.size > 0)
		listing_text(listing, LOCKS_CERTIFIED, lock->certified);
	if (lock->age > 0)
		listing_number(listing, LOCKS_HELD, lock->age / 1000);
	listing_end_row(listing);
}

static int print_locks(const struct group_settings *settings, struct bytes answer)
{
	const struct common *common = &settings->common;
	struct column shown[sizeof columns / sizeof *columns];
	size_t rows;
	int status = EXIT_YES;

	memcpy(shown, columns, sizeof shown);
	if (host_access_peek(common))
		shown[LOCKS_CERTIFIED].kind = COLUMN_EXTRA_TEXT;
	struct listing *listing = listing_open(common, settings->expired ? expired_columns : shown);
	if (lock_list_decode(answer, settings->expired ? print_expired : print_lock, listing) != OK)
		status = remote_malformed();
	else if (listing_finish(listing, &rows) != OK)
		status = printed_not(errno);
	listing_free(listing);
	return status;
}

static int list(const struct group_settings *settings, struct remote *remote)
{
	const struct common *common = &settings->common;
	struct buffer query = {0};
	struct client_fact answer;
	enum error error;

	if (settings->expired)
		buffer_append(&query, LOCK_LIST_GRACE_QUERY);
	else
		lock_list_encode_query(host_access_peek(common) != NULL, &query);
	error = remote_ask(remote,
		&(struct client_request){.kind = REQUEST_QUERY, .level = QUERY_STRONG, .bytes = buffer_bytes(&query)}, &answer);
	buffer_fini(&query);
	return error == OK ? print_locks(settings, answer.bytes) : remote_outcome(remote, error);
}

int locks_run(const struct invocation *invocation)
{
	const struct group_settings *settings = invocation->settings;
	struct remote *remote;

	if (invocation->group)
		usage_error("locks takes no operand");
	listing_check(&settings->common, settings->expired ? expired_columns : columns);
	remote = remote_find(&(struct remote_wanted){.common = &settings->common,
		.kind = LOCK_GROUP_KIND,
		.name = LOCK_GROUP_NAME,
		.missing = "no lock server can be reached",
		.is_brief = true});
	return remote_free(remote, list(settings, remote));
}
