/*
 * sim_crypto.c - signatures for simulated nodes: a keyed hash under the public key. Ed25519 would take most of the time
 * of a world of thousands; what the protocols need of it is that a changed byte or a wrong key is noticed.
 */
#include "tests/sim/sim.h"

#include <string.h>

#define SIGN_COST 80      /* usec, with Nettle on a 2 GHz Xeon */
#define VERIFY_COST 183

static uint64_t cost;

uint64_t sim_crypto_cost(void)
{
	return cost;
}

static void derive(struct keypair *pair)
{
	pair->public_key = id_hash(bytes_of(pair->seed, SEED_SIZE));
}

static struct id tag_of(const struct id *public_key, struct bytes message)
{
	return id_keyed(public_key, message);
}

static void sign(const struct keypair *pair, struct bytes message, struct signature *out)
{
	struct id tag = tag_of(&pair->public_key, message);

	cost += SIGN_COST;
	memset(out->byte, 0, sizeof(out->byte));
	memcpy(out->byte, tag.byte, ID_SIZE);
}

static bool verify(const struct id *public_key, struct bytes message, const struct signature *signature)
{
	static const uint8_t zero[sizeof(signature->byte) - ID_SIZE];
	struct id tag = tag_of(public_key, message);

	cost += VERIFY_COST;
	return memcmp(signature->byte, tag.byte, ID_SIZE) == 0 &&
		memcmp(signature->byte + ID_SIZE, zero, sizeof(zero)) == 0;
}

const struct crypto sim_crypto = {.derive = derive, .sign = sign, .verify = verify};
