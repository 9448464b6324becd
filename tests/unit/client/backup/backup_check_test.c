/* backup_check_test.c - the check in windows finds what a whole collection would refuse. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "client/backup/backup_check.h"
#include "core/wire/cbor.h"

#define ENTRIES (BACKUP_CHECK_WINDOW + 8)

enum flaw { NO_FLAW, REPEATED_ENTRY, REPEATED_TTL, DESCENDING_TTL, TTL_WITHOUT_ENTRY };

static void put_key(struct buffer *item, uint32_t number)
{
	uint8_t key[4];

	bytes_put_be32(key, number);
	cbor_put_bytes(item, bytes_of(key, sizeof key));
}

static void put_entry(struct buffer *content, enum collection_kind kind, uint32_t key)
{
	struct buffer item = {0};

	cbor_put_array(&item, kind == COLLECTION_PQUEUE ? 3 : 2);
	if (kind == COLLECTION_PQUEUE)
		put_key(&item, UINT32_MAX - key);
	put_key(&item, key);
	cbor_put_bytes(&item, bytes_of_text("value"));
	cbor_put_buffer(content, &item);
}

/* key 0: the age, which follows the last TTL. */
static void put_ttl(struct buffer *content, uint32_t key)
{
	struct buffer item = {0};

	cbor_put_array(&item, 3);
	cbor_put_null(&item);
	if (key > 0)
		put_key(&item, key);
	else
		cbor_put_null(&item);
	cbor_put_bytes(&item, bytes_of("\0\0\0\0\0\0\1\0", 8));
	cbor_put_buffer(content, &item);
}

/* The keys are even, and each has a TTL. The flaw is at the item with the number `at`. */
static bool is_accepted(enum collection_kind kind, enum flaw flaw, uint32_t at)
{
	static const uint32_t below[] = {[REPEATED_TTL] = 2, [DESCENDING_TTL] = 4, [TTL_WITHOUT_ENTRY] = 1};
	struct buffer content = {0};

	for (uint32_t i = 1; i <= ENTRIES; i++)
		put_entry(&content, kind, 2 * (i - (flaw == REPEATED_ENTRY && i == at)));
	for (uint32_t i = 1; i <= ENTRIES; i++)
		if (flaw != REPEATED_ENTRY)
			put_ttl(&content, 2 * i - (i == at ? below[flaw] : 0));
	if (flaw != REPEATED_ENTRY)
		put_ttl(&content, 0);
	bool is_valid = backup_check_collection(
		&(struct backup_store){.shape.kind = kind, .entries = ENTRIES, .content = buffer_bytes(&content)});

	buffer_fini(&content);
	return is_valid;
}

static void valid_content_is_accepted(void **unused)
{
	(void)unused;
	assert_true(is_accepted(COLLECTION_MAP, NO_FLAW, 0));
	assert_true(is_accepted(COLLECTION_PQUEUE, NO_FLAW, 0));
	assert_true(is_accepted(COLLECTION_MAP, REPEATED_ENTRY, 0));
	assert_true(backup_check_collection(&(struct backup_store){.shape.kind = COLLECTION_MAP}));
}

static void a_flaw_is_found_at_the_border_of_a_window(void **unused)
{
	(void)unused;
	for (uint32_t at = BACKUP_CHECK_WINDOW - 1; at <= BACKUP_CHECK_WINDOW + 2; at++)
		assert_false(is_accepted(COLLECTION_MAP, REPEATED_ENTRY, at));
	/* Nine entries remain for the second window, and each TTL takes two items. */
	for (uint32_t at = BACKUP_CHECK_WINDOW / 2 - 5; at <= BACKUP_CHECK_WINDOW / 2 - 2; at++)
		for (enum flaw flaw = REPEATED_TTL; flaw <= TTL_WITHOUT_ENTRY; flaw++)
			assert_false(is_accepted(COLLECTION_MAP, flaw, at));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(valid_content_is_accepted),
		cmocka_unit_test(a_flaw_is_found_at_the_border_of_a_window),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
