/* pool_reports.c - see pool_reports.h. */
#include "stores/pool/pool_reports.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "core/base/memory.h"
#include "core/base/minmax.h"
#include "core/base/text.h"

#define MIB_SHIFT 20
#define WORD_SIZE sizeof " l0123456789abcdef,17592186044415,17592186044415"
#define PAGES_MAX 256 /* holds the longest words for a full card */
#define CHANGE_MIN (UINT64_C(2) << MIB_SHIFT) /* bytes */
#define CHANGE_SHARE 16

void pool_reports_fini(struct pool_reports *reports)
{
	number_table_free_all(&reports->stores);
	*reports = (struct pool_reports){0};
}

void pool_reports_put(struct pool_reports *reports, uint64_t generation, struct pool_report report)
{
	memory_free(number_table_remove(&reports->stores, generation));
	if (report.role != ROLE_IS_UNREPORTED)
		number_table_put(&reports->stores, generation, memory_copy(&report, sizeof report));
}

struct pool_report pool_reports_get(const struct pool_reports *reports, uint64_t generation)
{
	const struct pool_report *report = reports ? number_table_get(&reports->stores, generation) : NULL;

	return report ? *report : (struct pool_report){0};
}

/* ---- notes ---- */

struct id pool_reports_note_id(const struct id *peer, size_t page)
{
	char subject[sizeof "pool reports 18446744073709551615"];

	snprintf(subject, sizeof subject, "pool reports %zu", page);
	return pool_note_id(peer, subject);
}

/* The word begins with a space. at: 0 for the room, and n for the n-th store. */
static void format_word(const struct pool_reports *reports, size_t at, char out[WORD_SIZE])
{
	const struct pool_report *report = at > 0 ? reports->stores.slot[at - 1].value : NULL;
	const struct pool_size size = report ? report->size : reports->room;
	int length = report ? snprintf(out, WORD_SIZE, " %c%016" PRIx64, report->role == ROLE_LEADS ? 'l' : 'f',
				      reports->stores.slot[at - 1].key)
			    : snprintf(out, WORD_SIZE, " r");

	if ((size.disk | size.memory) >> MIB_SHIFT != 0)
		snprintf(out + length, WORD_SIZE - (size_t)length, ",%" PRIu64 ",%" PRIu64, size.disk >> MIB_SHIFT,
			size.memory >> MIB_SHIFT);
}

bool pool_reports_format(const struct pool_reports *reports, size_t *at, char out[POOL_NOTE_SIZE])
{
	char word[WORD_SIZE];
	size_t length = 0;

	for (; *at <= reports->stores.count; ++*at) {
		format_word(reports, *at, word);
		const char *text = length == 0 ? word + 1 : word;

		if (length + strlen(text) >= POOL_NOTE_SIZE)
			break;
		memcpy(out + length, text, strlen(text) + 1);
		length += strlen(text);
	}
	return length > 0;
}

static uint64_t take_bytes(struct bytes *word)
{
	uint64_t mebibytes = 0;

	(void)text_number(text_take(word, ","), UINT64_MAX >> MIB_SHIFT, &mebibytes);
	return mebibytes << MIB_SHIFT;
}

static void parse_word(struct bytes word, struct pool_reports *reports)
{
	struct bytes head = text_take(&word, ",");
	struct pool_report report = {0};
	uint8_t generation[sizeof(uint64_t)];

	report.size.disk = take_bytes(&word);
	report.size.memory = take_bytes(&word);
	if (text_is(head, "r"))
		reports->room = report.size;
	else if (text_skip(&head, "l"))
		report.role = ROLE_LEADS;
	else if (text_skip(&head, "f"))
		report.role = ROLE_CANNOT_SERVE;
	if (report.role != ROLE_IS_UNREPORTED && head.size == 2 * sizeof generation && bytes_get_hex(head, generation))
		pool_reports_put(reports, bytes_get_be64(generation), report);
}

void pool_reports_parse(struct bytes text, struct pool_reports *reports)
{
	while (text.size > 0)
		parse_word(text_take(&text, " "), reports);
}

bool pool_reports_read(const struct card *card, struct pool_reports *reports)
{
	size_t page = 0;

	for (; page < PAGES_MAX; page++) {
		const struct id id = pool_reports_note_id(&card->peer, page);
		const char *text = card_name(card, &id);

		if (!text)
			break;
		pool_reports_parse(bytes_of_text(text), reports);
	}
	return page > 0;
}

/* ---- sizes ---- */

bool pool_size_fits(struct pool_size size, struct pool_size room)
{
	return size.disk <= room.disk && size.memory <= room.memory;
}

static uint64_t sum_of(uint64_t a, uint64_t b)
{
	return a + u64_min(b, UINT64_MAX - a);
}

struct pool_size pool_size_sum(struct pool_size a, struct pool_size b)
{
	return (struct pool_size){sum_of(a.disk, b.disk), sum_of(a.memory, b.memory)};
}

static uint64_t to_report(uint64_t reported, uint64_t actual)
{
	uint64_t change = u64_max(reported, actual) - u64_min(reported, actual);

	return change > u64_max(reported / CHANGE_SHARE, CHANGE_MIN) ? actual : reported;
}

struct pool_size pool_size_to_report(struct pool_size reported, struct pool_size actual)
{
	return (struct pool_size){to_report(reported.disk, actual.disk), to_report(reported.memory, actual.memory)};
}
