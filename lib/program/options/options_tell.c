/*
 * options_tell.c - what a program says on stderr besides its log.
 *
 * An error says what happened, where the program looked, and what to type next. The first line is for machines and
 * people. The hints after it are for people only (on a terminal, or with -v), so that log files do not fill with
 * advice.
 */
#include "program/options/options_internal.h"

#include <ctype.h>
#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "program/options/exit.h"
#include "program/options/notice.h"
#include "core/base/text.h"
#include "io/os/log_queue.h"
#include "mesh/access/code.h"

#define HINTS_MAX 4
#define LINE_SIZE 4096
#define STAMP_SIZE 32
#define VISIBLE_SIZE (LINE_SIZE * ESCAPE_GROWTH)

/* A process is one program with one stderr, so here a global variable describes reality. */
static struct {
	const char *name;
	const char *verb;      /* NULL: none is known */
	const char *place;     /* in a configuration file; NULL: none */
	int usage_status;      /* while there is a place */
	bool quiet;
	bool verbose;
	bool has_notices;
	bool is_timed;         /* notices and warnings start with the time */
	bool is_over;          /* an unfinished line of progress is on the terminal */
} speaker;

static const char *speaker_name(void)
{
	return speaker.name ? speaker.name : program_invocation_short_name;
}

void options_tell_as(const char *name, bool quiet, bool verbose)
{
	speaker.name = name;
	speaker.quiet = quiet;
	speaker.verbose = verbose;
}

void options_tell_verb(const char *verb)
{
	speaker.verb = verb;
}

void options_tell_place(const char *place, int status)
{
	speaker.place = place;
	speaker.usage_status = status;
}

bool options_tell_has_place(void)
{
	return speaker.place != NULL;
}

void options_tell_over(bool is_open)
{
	speaker.is_over = is_open;
}

void options_tell_clear(void)
{
	if (speaker.is_over && tcgetpgrp(STDERR_FILENO) == getpgrp())   /* in the background, the line is a shell's by now */
		fputs("\r\033[K", stderr);
	speaker.is_over = false;
}

static void write_time(char out[STAMP_SIZE])
{
	time_t now = time(NULL);
	struct tm utc;

	if (!speaker.is_timed || !gmtime_r(&now, &utc) || strftime(out, STAMP_SIZE, "%Y-%m-%dT%H:%M:%SZ ", &utc) == 0)
		out[0] = '\0';
}

static bool is_code_character(char c)
{
	return isalnum((unsigned char)c) || c == '-' || c == '_';
}

/* Replaces the text from `start` to `end` with an ellipsis, if that fits. Returns what follows it. */
static char *elide(char *start, char *end)
{
	return end - start < 3 ? end : memmove(mempcpy(start, "...", 3), end, strlen(end) + 1);
}

/* A message may quote an argument, and a code, or one end of it, may have been pasted in the place of any. */
static void hide_codes(char *line)
{
	for (char *at = line; (at = strstr(at, CODE_PREFIX)) != NULL;) {
		char *end = at += strlen(CODE_PREFIX);

		while (is_code_character(*end))
			end++;
		at = elide(at, end);
	}
	for (char *at = line; (at = strstr(at, CODE_SUFFIX)) != NULL;) {
		char *start = at;

		while (start > line && is_code_character(start[-1]))
			start--;
		at = elide(start, at) + strlen(CODE_SUFFIX);
	}
}

__attribute__((format(printf, 2, 3)))
static void put_line(bool is_error, const char *format, ...)
{
	char line[VISIBLE_SIZE + LINE_SIZE];
	va_list arguments;

	va_start(arguments, format);
	vsnprintf(line, sizeof line, format, arguments);
	va_end(arguments);
	hide_codes(line);
	log_queue_write(bytes_of_text(line), is_error);
}

/* Prints a line with one write, because other programs may use the same stderr. */
__attribute__((format(printf, 2, 0)))
static void say(const char *kind, const char *format, va_list arguments)
{
	char text[LINE_SIZE], visible[VISIBLE_SIZE], stamp[STAMP_SIZE] = "";
	size_t size = speaker.place ? (size_t)snprintf(text, sizeof text, "%.*s: ", LINE_SIZE / 2, speaker.place) : 0;
	bool is_error = strncmp(kind, "error", strlen("error")) == 0;

	vsnprintf(text + size, sizeof text - size, format, arguments);
	/* Scripts match errors from the start of the line. */
	if (!is_error)
		write_time(stamp);
	text_escape_into(bytes_of_text(text), ESCAPE_MESSAGE, visible, sizeof visible);
	put_line(is_error, "%s%s: %s: %s\n", stamp, speaker_name(), kind, visible);
}

__attribute__((format(printf, 3, 0)))
static void tell(const char *slug, const char *const *hints, const char *format, va_list arguments)
{
	char kind[64], hint[LINE_SIZE];

	options_tell_clear();
	snprintf(kind, sizeof kind, "error[%s]", slug);
	say(kind, format, arguments);
	if (hints && (speaker.verbose || isatty(STDERR_FILENO)))
		for (size_t i = 0; i < HINTS_MAX && hints[i]; i++) {
			text_escape_into(bytes_of_text(hints[i]), ESCAPE_MESSAGE, hint, sizeof hint);
			put_line(true, "  %s\n", hint);
		}
}

/*
 * fail and usage_error exit without returning to the callers that own memory. Whether LeakSanitizer still finds a pointer to
 * that memory depends on the compiler, so its check is skipped for these exits.
 */
static bool is_exiting_early;

int __lsan_is_turned_off(void);
int __lsan_is_turned_off(void)
{
	return is_exiting_early;
}

static _Noreturn void exit_early(int status)
{
	is_exiting_early = true;
	exit(status);
}

void fail(int status, const char *slug, const char *const *hints, const char *format, ...)
{
	va_list arguments;

	va_start(arguments, format);
	tell(slug, hints, format, arguments);
	va_end(arguments);
	exit_early(status);
}

void report(const char *slug, const char *const *hints, const char *format, ...)
{
	va_list arguments;

	va_start(arguments, format);
	tell(slug, hints, format, arguments);
	va_end(arguments);
}

void warn(const char *format, ...)
{
	va_list arguments;

	if (speaker.quiet)
		return;
	options_tell_clear();
	va_start(arguments, format);
	say("warning", format, arguments);
	va_end(arguments);
}

void inform(const char *format, ...)
{
	va_list arguments;

	if (speaker.quiet)
		return;
	options_tell_clear();
	va_start(arguments, format);
	say("note", format, arguments);
	va_end(arguments);
}

/* Child processes inherit the variable, so it counts only if it names our stderr; see systemd.exec(5). */
static bool is_journal(void)
{
	const char *stream = getenv("JOURNAL_STREAM");
	struct stat status;
	char own[48];

	if (!stream || fstat(STDERR_FILENO, &status) != 0)
		return false;
	snprintf(own, sizeof own, "%llu:%llu", (unsigned long long)status.st_dev, (unsigned long long)status.st_ino);
	return strcmp(stream, own) == 0;
}

static void describe_drops(uint64_t dropped, char *out, size_t size)
{
	char stamp[STAMP_SIZE];

	write_time(stamp);
	snprintf(out, size, "%s%s: warning: %llu log lines were dropped, because stderr was blocked or full\n", stamp, speaker_name(),
		(unsigned long long)dropped);
}

void notice_never_block(void)
{
	log_queue_start(describe_drops);
}

void notice_enable(void)
{
	speaker.has_notices = true;
}

bool notice_is_enabled(void)
{
	return speaker.has_notices && !speaker.quiet;
}

void notice_add_times(void)
{
	speaker.is_timed = !is_journal();
}

void notice(const char *format, ...)
{
	va_list arguments;

	if (!notice_is_enabled())
		return;
	options_tell_clear();
	va_start(arguments, format);
	say("notice", format, arguments);
	va_end(arguments);
}

void usage_error(const char *format, ...)
{
	va_list arguments;

	va_start(arguments, format);
	say(speaker.place && speaker.usage_status == EXIT_CONFIG ? "error[config]" : "error[usage]", format, arguments);
	va_end(arguments);
	if (speaker.place) {
		put_line(true, "try: man mosaik.conf\n");
		exit_early(speaker.usage_status);
	}
	put_line(true, "try: %s%s%s -h\n", speaker_name(), speaker.verb ? " " : "", speaker.verb ? speaker.verb : "");
	exit_early(EXIT_USAGE);
}
