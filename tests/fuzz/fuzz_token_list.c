/*
 * fuzz_token_list.c - the token file of the gateway. Each token of a valid file has at least one permission,
 * and none of those ends in a comma. A secret only adds to one store, and no name can be a token.
 */
#include "core/base/check.h"
#include "core/base/text.h"
#include "mesh/access/token_list.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void check_secret(const struct token_list *list, const struct token_grant *grant, struct bytes input)
{
	ASSERT(grant->permissions.size == 0 && !text_has(buffer_bytes(&grant->additions), '*'));
	ASSERT(grant->secret.size >= TOKEN_SIZE_MIN && !token_list_find(list, buffer_bytes(&grant->secret)));
	ASSERT(!token_has_signed(grant, input, buffer_bytes(&grant->secret)));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct token_fault fault;
	struct token_list list;
	bool is_valid = token_list_parse(bytes_of(data, size), &list, &fault);

	ASSERT(is_valid ? list.count > 0 : fault.text != NULL);
	for (size_t i = 0; is_valid && i < list.count; i++) {
		ASSERT(list.grant[i].permissions.size + list.grant[i].additions.size > 0);
		ASSERT(strlen(list.grant[i].name) < TOKEN_SIZE_MIN && text_is_printable(bytes_of_text(list.grant[i].name)));
		if (list.grant[i].header[0] != '\0')
			check_secret(&list, &list.grant[i], bytes_of(data, size));
		(void)token_grants_add(&list.grant[i], &(struct access_target){"pqueue", "jobs"});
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
