/*
 * stats.c - see stats.h. A report is built first and written at once, so that the reports of two programs on one
 * terminal do not mix.
 */
#include "program/stdio/stats.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>

#include "core/base/check.h"
#include "program/formats/json_put.h"
#include "program/formats/jsontext.h"
#include "program/options/options.h"
#include "io/os/log_queue.h"

__attribute__((format(printf, 2, 3)))
static void add(struct stats *stats, const char *format, ...)
{
	char text[256];
	va_list arguments;
	int size;

	va_start(arguments, format);
	size = vsnprintf(text, sizeof text, format, arguments);
	va_end(arguments);
	ASSERT(size >= 0 && (size_t)size < sizeof text);
	buffer_append(&stats->text, bytes_of(text, (size_t)size));
}

struct stats stats_begin(const char *program, bool is_json)
{
	struct stats stats = {.program = program, .is_json = is_json};

	if (is_json) {
		json_put_open(&stats.text, NULL, '{');
		json_put_text(&stats.text, "program", program);
	} else {
		add(&stats, "%s: stats", program);
	}
	return stats;
}

/* Writes a field's name and what belongs around it, before the value. */
static void name_field(struct stats *stats, const char *name)
{
	if (stats->is_json)
		json_put_name(&stats->text, name);
	else
		add(stats, " %s=", name);
}

void stats_number(struct stats *stats, const char *name, uint64_t value)
{
	name_field(stats, name);
	add(stats, "%" PRIu64, value);
}

void stats_word(struct stats *stats, const char *name, const char *value)
{
	name_field(stats, name);
	if (stats->is_json)
		jsontext_quote(&stats->text, bytes_of_text(value));
	else
		buffer_append(&stats->text, bytes_of_text(value));
}

void stats_seconds(struct stats *stats, const char *name, msec span)
{
	name_field(stats, name);
	add(stats, "%.3f", (double)span / 1000);
}

void stats_channel(struct stats *stats, const struct id *peer)
{
	char text[ID_TEXT_SIZE];

	id_format(peer, text);
	if (stats->is_json && stats->in_channels)
		json_put_close(&stats->text, "}");
	else if (stats->is_json)
		json_put_open(&stats->text, "channels", '[');
	if (stats->is_json)
		json_put_open(&stats->text, NULL, '{');
	else
		add(stats, "\n%s: channel", stats->program);
	stats->in_channels = true;
	stats_word(stats, "peer", text);
}

void stats_print(struct stats *stats)
{
	if (stats->is_json && !stats->in_channels)
		json_put_open(&stats->text, "channels", '[');
	if (stats->is_json)
		json_put_close(&stats->text, stats->in_channels ? "}]}" : "]}");
	add(stats, "\n");
	options_tell_clear();
	log_queue_write(buffer_bytes(&stats->text), false);
	buffer_fini(&stats->text);
}
