/*
 * fuzz_token_list.c - the token file of the gateway. Each token of a valid file has at least one permission,
 * and none of those ends in a comma.
 */
#include "core/base/check.h"
#include "core/base/text.h"
#include "mesh/access/token_list.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct token_fault fault;
	struct token_list list;
	bool is_valid = token_list_parse(bytes_of(data, size), &list, &fault);

	ASSERT(is_valid ? list.count > 0 : fault.text != NULL);
	for (size_t i = 0; is_valid && i < list.count; i++) {
		ASSERT(list.grant[i].permissions.size > 0);
		for (struct bytes rest = buffer_bytes(&list.grant[i].permissions); rest.size > 0;)
			ASSERT(!text_ends_with(text_take(&rest, " "), ","));
		(void)token_grants(&list.grant[i], ACCESS_READ, &(struct access_target){"stream", "orders"});
		(void)token_grants_report(&list.grant[i], TOKEN_METRICS);
	}
	ASSERT(!token_list_find(&list, bytes_of_text("")));
	ASSERT(!token_list_find(&list, bytes_of_text("--------------------------------")));
	token_list_fini(&list);
	return 0;
}
