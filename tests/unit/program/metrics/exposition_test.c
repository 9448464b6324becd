/* exposition_test.c - the metrics of a node with the largest number of stores. */
#include "program/metrics/exposition.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#define NAMES (ENTRY_SET_MAX - 2)

static void add_store(struct exposition *exposition, struct card *card, const char *listed, uint64_t term)
{
	const struct report_item item = {REPORT_GROUP, .group = {id_hash(bytes_of_text(listed)), .status.term = term}};

	card_set_name(card, &item.group.id, listed);
	exposition_add(exposition, &card->peer, &item);
}

static void each_kind_and_name_has_one_series(void **state)
{
	struct exposition exposition = {.count = 0};
	struct card card = {0};
	char *text = NULL, listed[32];
	size_t size = 0, series = 0;
	FILE *file = open_memstream(&text, &size);

	(void)state;
	for (unsigned i = 0; i < NAMES; i++) {
		snprintf(listed, sizeof listed, "map m%u str:str", i);
		add_store(&exposition, &card, listed, 1);
	}
	add_store(&exposition, &card, "map m7 u64:str", 2);
	add_store(&exposition, &card, "set m7 str", 3);
	exposition_print(&exposition, NULL, &card, file);
	fclose(file);
	assert_non_null(strstr(text, "\nmosaik_store_term{kind=\"map\",store=\"m7\"} 1\n"));
	assert_non_null(strstr(text, "\nmosaik_store_term{kind=\"set\",store=\"m7\"} 3\n"));
	for (size_t at = 0; at + 20 < size; at++)
		series += text[at] == '\n' && memcmp(text + at + 1, "mosaik_store_term{", 18) == 0;
	assert_int_equal(series, NAMES + 1);
	free(text);
	card_fini(&card);
	exposition_fini(&exposition);
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(each_kind_and_name_has_one_series)};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
