/*
 * rsa.c - see rsa.h.
 */
#include "core/base/rsa.h"

#include <nettle/bignum.h>
#include <nettle/dsa.h>
#include <nettle/rsa.h>
#include <string.h>

/* Returns the size of the number without leading zeros, or 0 if it is even, is 1 or does not fit. */
static size_t put_odd(uint8_t *out, size_t size, struct bytes number)
{
	while (number.size > 0 && number.data[0] == 0)
		number = bytes_of(number.data + 1, number.size - 1);
	if (number.size == 0 || number.size > size || number.data[number.size - 1] % 2 == 0 ||
		(number.size == 1 && number.data[0] == 1))
		return 0;
	memset(out, 0, size - number.size);
	memcpy(out + size - number.size, number.data, number.size);
	return number.size;
}

bool rsa_key_init(struct rsa_key *key, struct bytes modulus, struct bytes exponent)
{
	size_t size = put_odd(key->modulus, sizeof key->modulus, modulus);

	return size >= RSA_SIZE_MIN && size % RSA_SIZE_STEP == 0 && put_odd(key->exponent, sizeof key->exponent, exponent) > 0;
}

bool rsa_key_verify(const struct rsa_key *key, struct bytes message, struct bytes signature)
{
	struct rsa_public_key imported;
	struct dsa_signature holder; /* provides a big number without a direct dependency on GMP */
	struct sha256_ctx hash;
	bool is_valid;

	rsa_public_key_init(&imported);
	nettle_mpz_set_str_256_u(imported.n, sizeof key->modulus, key->modulus);
	nettle_mpz_set_str_256_u(imported.e, sizeof key->exponent, key->exponent);
	dsa_signature_init(&holder);
	nettle_mpz_set_str_256_u(holder.s, signature.size, signature.data);
	sha256_init(&hash);
	sha256_update(&hash, message.size, message.data);
	is_valid = rsa_public_key_prepare(&imported) && signature.size == imported.size &&
		rsa_sha256_verify(&imported, &hash, holder.s);
	dsa_signature_clear(&holder);
	rsa_public_key_clear(&imported);
	return is_valid;
}
