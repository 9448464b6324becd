/*
 * fuzz_jwks.c - a JSON Web Key Set.
 */
#include "core/base/check.h"
#include "io/keys/jwks.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct key_list list = {.count = 0};
	size_t line;
	enum error error = jwks_parse(bytes_of(data, size), &list, &line);

	ASSERT((error != OK || list.count > 0) && list.count <= KEY_LIST_MAX && line <= size);
	for (size_t i = 0; error == OK && i < list.count; i++) {
		const struct public_key *key = &list.key[i];

		ASSERT(key->kind != PUBLIC_KEY_P256 || p256_is_point(&key->p256));
		ASSERT(key->kind != PUBLIC_KEY_RSA ||
			!rsa_key_verify(&key->rsa, bytes_of(data, size), bytes_of(data, RSA_SIZE_MIN)));
	}
	return 0;
}
