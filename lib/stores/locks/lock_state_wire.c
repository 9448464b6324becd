/*
 * lock_state_wire.c - encodes and decodes the commands of lock_state.h.
 */
#include "stores/locks/lock_state.h"

#include "core/wire/cbor.h"

void lock_command_encode(const struct lock_command *command, struct buffer *out)
{
	cbor_put_array(out, 6 + (command->span > 0));
	cbor_put_uint(out, command->verb);
	cbor_put_bytes(out, command->name);
	cbor_put_id(out, &command->owner);
	cbor_put_uint(out, command->token_min);
	cbor_put_uint(out, command->grace);
	cbor_put_uint(out, command->renewals);
	if (command->span > 0)
		cbor_put_uint(out, command->span);
}

enum error lock_command_decode(struct bytes encoded, struct lock_command *out)
{
	struct lock_command read;
	struct cbor in;
	uint64_t verb;

	size_t count = cbor_init_list(&in, encoded, 7);

	verb = cbor_uint(&in);
	read.name = cbor_bytes(&in);
	read.owner = cbor_id(&in);
	read.token_min = cbor_uint(&in);
	read.grace = cbor_uint(&in);
	read.renewals = cbor_uint(&in);
	read.span = count == 7 ? (uint32_t)cbor_uint_up_to(&in, UINT32_MAX) : 0;
	if (count != 6 && (read.span == 0 || verb != LOCK_RENEW))
		cbor_fail(&in);
	/* Tokens are counted up from here, so there must be room above. Half of the range is more than any clock needs. */
	if (cbor_end(&in) != OK || verb > LOCK_REVOKE || read.name.size > LOCK_NAME_MAX || read.token_min > UINT64_MAX / 2)
		return ERROR_MALFORMED;
	read.verb = (enum lock_verb)verb;
	*out = read;
	return OK;
}

bool lock_command_is_of_server(struct bytes encoded)
{
	struct lock_command command;

	return lock_command_decode(encoded, &command) == OK && command.verb > LOCK_RELEASE && command.verb != LOCK_FREE;
}
