/* inbox_reporter.c - see inbox_reporter.h. */
#include "disk/journal/inbox_reporter.h"

#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

enum locked_byte { BYTE_REPORTER, BYTE_LATE, BYTE_SECOND };

static bool lock_byte(int fd, enum locked_byte byte)
{
	return fcntl(fd, F_OFD_SETLK, &(struct flock){.l_type = F_WRLCK, .l_start = byte, .l_len = 1}) == 0;
}

static bool is_locked(int fd, enum locked_byte byte)
{
	struct flock lock = {.l_type = F_WRLCK, .l_start = byte, .l_len = 1};

	return fcntl(fd, F_OFD_GETLK, &lock) == 0 && lock.l_type != F_UNLCK;
}

enum inbox_duty inbox_reporter_elect(struct inbox_reporter *reporter)
{
	enum inbox_duty duty = INBOX_DUTY_IMPOSSIBLE;

	if (!inbox_census_take(&reporter->label, &reporter->census) || reporter->census.records == 0)
		return reporter->census.error != 0 ? INBOX_DUTY_IMPOSSIBLE : INBOX_DUTY_NONE;
	reporter->lock = inbox_census_open_id(&reporter->label);
	if (reporter->lock >= 0 && lock_byte(reporter->lock, BYTE_REPORTER))
		return INBOX_DUTY_OURS;
	if (errno == EAGAIN)
		duty = is_locked(reporter->lock, BYTE_LATE) ? INBOX_DUTY_LATE : INBOX_DUTY_TAKEN;
	else
		reporter->census.error = errno;
	/* The late reporter may have wrong options, so one more process at a time tries its own. */
	if (duty == INBOX_DUTY_LATE && lock_byte(reporter->lock, BYTE_SECOND)) {
		reporter->attempts = 1;
		return INBOX_DUTY_OURS;
	}
	if (reporter->lock >= 0)
		close(reporter->lock);
	return duty;
}

void inbox_reporter_mark_late(const struct inbox_reporter *reporter)
{
	(void)lock_byte(reporter->lock, BYTE_LATE);
}

void inbox_reporter_run(struct inbox_reporter *reporter)
{
	for (unsigned failures = 0; failures < reporter->attempts;) {
		uint64_t posted = reporter->census.records;
		bool is_confirmed = reporter->post(reporter->self, &reporter->census);

		if (is_confirmed)
			(void)fcntl(reporter->lock, F_OFD_SETLK, &(struct flock){.l_type = F_UNLCK});
		else
			inbox_reporter_mark_late(reporter);
		if (!inbox_census_take(&reporter->label, &reporter->census))
			return;
		bool has_changed = reporter->census.records != posted;

		if (is_confirmed && (!has_changed || !lock_byte(reporter->lock, BYTE_REPORTER)))
			return;
		failures = has_changed ? 0 : failures + 1;
	}
}
