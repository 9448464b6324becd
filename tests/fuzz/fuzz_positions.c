/* fuzz_positions.c - the input as a journal's file `positions`, as the changes inside it, and as the name of a rotated file. */
#include "client/logfiles/follower.h"
#include "client/logfiles/rotated_name.h"
#include "disk/journal/journal_positions.h"

#define NAME_SIZE 256

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void restore(struct bytes changes)
{
	follower_free(follower_new(&(struct follower_options){.patterns = 0}, changes));
}

static void check_name(const char *name)
{
	char *origin;

	for (size_t n = 0; (origin = rotated_name_origin(name, n)); n++) {
		ASSERT(strlen(origin) < strlen(name) && !rotated_name_derives(origin, name));
		ASSERT((rotated_name_compare(name, origin) < 0) == (rotated_name_compare(origin, name) > 0));
		(void)rotated_name_derives(name, origin);
		memory_free(origin);
	}
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct positions_found found;
	char name[NAME_SIZE] = "";

	if (journal_positions_decode(bytes_of(data, size), (struct positions_limit){.next = UINT32_MAX}, &found) == 0) {
		ASSERT(found.first + found.changes.size <= found.end && found.end + found.unreadable <= size);
		restore(buffer_bytes(&found.changes));
	}
	buffer_fini(&found.changes);
	restore(bytes_of(data, size));
	if (size > 0 && size < sizeof name)
		check_name(memcpy(name, data, size));
	return 0;
}
