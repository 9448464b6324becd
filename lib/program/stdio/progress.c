/*
 * progress.c - see progress.h.
 */
#include "program/stdio/progress.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "core/base/minmax.h"
#include "program/options/options.h"
#include "program/stdio/foreground.h"

#define PROGRESS_EVERY 500 /* msec */
#define MIB_SIZE (1024.0 * 1024.0)
#define LINE_SIZE 192
#define SECONDS_LEFT_MAX (1000.0 * 3600)

[[gnu::format(printf, 2, 3)]] static void append(char line[LINE_SIZE], const char *format, ...)
{
	size_t size = strlen(line);
	va_list arguments;

	va_start(arguments, format);
	vsnprintf(line + size, LINE_SIZE - size, format, arguments);
	va_end(arguments);
}

static double per_second(uint64_t amount, msec span)
{
	return span > 0 ? (double)amount * 1000 / (double)span : 0;
}

static void append_bytes(char line[LINE_SIZE], const struct progress *progress, msec now, uint64_t bytes)
{
	append(line, "%.1f MiB, %.1f MiB/s", (double)bytes / MIB_SIZE,
		per_second(u64_less(bytes, progress->last_amount), now - progress->last) / MIB_SIZE);
}

/* The estimate uses the mean rate, because the present one jumps. */
static void append_remainder(char line[LINE_SIZE], const struct progress *progress, msec now, uint64_t done)
{
	double rate = per_second(done, now - progress->began), left = (double)u64_less(progress->total, done);

	append(line, ", %u%%", (unsigned)(100 - 100 * left / (double)progress->total));
	if (left >= rate * SECONDS_LEFT_MAX)
		return;
	unsigned seconds = (unsigned)(left / rate + 0.5);
	if (seconds >= 3600)
		append(line, ", %u:%02u:%02u left", seconds / 3600, seconds / 60 % 60, seconds % 60);
	else
		append(line, ", %u:%02u left", seconds / 60, seconds % 60);
}

static void draw(struct progress *progress, msec now, uint64_t amount, char line[LINE_SIZE])
{
	uint64_t done = progress->input_start < 0
		? amount
		: u64_less((uint64_t)lseek(STDIN_FILENO, 0, SEEK_CUR), (uint64_t)progress->input_start);
	struct winsize window = {};

	if (progress->total > 0)
		append_remainder(line, progress, now, done);
	/* A line that wraps cannot be erased. */
	if (ioctl(STDERR_FILENO, TIOCGWINSZ, &window) == 0 && window.ws_col > 0 && window.ws_col <= LINE_SIZE)
		line[window.ws_col - 1] = '\0';
	options_tell_clear();
	if (foreground_is_ours()) {
		fputs(line, stderr);
		options_tell_over(true);
	}
	if (progress->input_start >= 0 && done == 0) /* a producer still waits for its consumer */
		progress->began = now;
	progress->last = now;
	progress->last_amount = amount;
	progress->due = now + PROGRESS_EVERY;
}

msec progress_clock(void)
{
	struct timespec now;

	clock_gettime(CLOCK_MONOTONIC, &now);
	return (msec)now.tv_sec * 1000 + now.tv_nsec / 1000000;
}

struct progress progress_begin(const struct common *common, int data_fd, msec now)
{
	if (options_log_level(common) != LOG_WARN || common->stats != MSEC_NEVER || !isatty(STDERR_FILENO) || isatty(data_fd))
		return progress_none();
	return (struct progress){.due = now + PROGRESS_EVERY, .began = now, .last = now, .input_start = -1};
}

struct progress progress_begin_input(const struct common *common, msec now)
{
	struct progress progress = progress_begin(common, STDIN_FILENO, now);
	struct stat about;

	if (progress.due == MSEC_NEVER || fstat(STDIN_FILENO, &about) != 0 || !S_ISREG(about.st_mode))
		return progress;
	progress.input_start = lseek(STDIN_FILENO, 0, SEEK_CUR);
	progress.total = u64_less((uint64_t)about.st_size, (uint64_t)progress.input_start);
	return progress;
}

struct progress progress_none(void)
{
	return (struct progress){.due = MSEC_NEVER};
}

void progress_show(struct progress *progress, msec now, const struct progress_now *is)
{
	if (now < progress->due)
		return;
	char line[LINE_SIZE] = "";

	append(line, "%" PRIu64 " records, ", is->records);
	append_bytes(line, progress, now, progress->earlier + is->bytes);
	if (is->peers_are)
		append(line, ", %zu %s", is->peers, is->peers_are);
	draw(progress, now, progress->earlier + is->bytes, line);
}

void progress_show_bytes(struct progress *progress, msec now, uint64_t bytes)
{
	if (now < progress->due)
		return;
	char line[LINE_SIZE] = "";

	append_bytes(line, progress, now, progress->earlier + bytes);
	draw(progress, now, progress->earlier + bytes, line);
}

void progress_show_count(struct progress *progress, msec now, uint64_t count, const char *unit)
{
	if (now < progress->due)
		return;
	char line[LINE_SIZE] = "";

	count += progress->earlier;
	append(line, "%" PRIu64 " %s, %.1f/min", count, unit, 60 * per_second(count, now - progress->began));
	draw(progress, now, count, line);
}

void progress_end(struct progress *progress)
{
	progress->due = MSEC_NEVER;
	options_tell_clear();
}
