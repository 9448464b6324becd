/*
 * fuzz_code.c - the text of a code. The input also serves as the addresses of a new code, which gets past the checksum.
 */
#include "core/base/check.h"
#include "mesh/access/code.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void check_round_trip(const struct code *code)
{
	struct buffer text = {0};
	struct code again;

	code_format(code, &text);
	ASSERT(code_parse(buffer_bytes(&text), code->use, &again) == NULL);
	ASSERT(id_equal(&again.secret, &code->secret) && strcmp(again.addresses, code->addresses) == 0);
	buffer_fini(&text);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct bytes input = bytes_of(data, size);
	struct code code;

	for (enum code_use use = CODE_JOIN; use <= CODE_PRODUCE; use++) {
		if (code_parse(input, use, &code) == NULL) {
			ASSERT(code_has_mark(input));
			check_round_trip(&code);
		}
	}
	if (code_accepts_addresses(input)) {
		code = (struct code){.use = CODE_JOIN, .secret = id_hash(input)};
		memcpy(code.addresses, data, size);
		check_round_trip(&code);
	}
	return 0;
}
