/*
 * lock_list.c - see lock_list.h.
 */
#include "stores/locks/lock_list.h"

#include <string.h>

static const uint8_t marker[] = {0xd7, 0x48};

/* Cuts at the start of a UTF-8 character. */
static struct bytes start_of(const char *text, size_t size_max)
{
	size_t size = strnlen(text, size_max);

	while (size > 0 && (text[size] & 0xc0) == 0x80)
		size--;
	return bytes_of(text, size);
}

void lock_list_mark_owner(struct id *owner, const char *host)
{
	struct bytes start = start_of(host, LOCK_HOST_SIZE);

	memcpy(owner->byte, marker, sizeof marker);
	memset(owner->byte + sizeof marker, 0, LOCK_HOST_SIZE);
	memcpy(owner->byte + sizeof marker, start.data, start.size);
}

struct bytes lock_list_host(const struct id *owner)
{
	const char *host = (const char *)owner->byte + sizeof marker;

	return bytes_of(host, memcmp(owner->byte, marker, sizeof marker) == 0 ? strnlen(host, LOCK_HOST_SIZE) : 0);
}

void lock_list_encode_label(const struct id *lock, const struct id *owner, const char *text, struct buffer *out)
{
	struct buffer name = {0};

	buffer_append(&name, bytes_of(lock->byte, ID_SIZE));
	buffer_append(&name, start_of(*text != '\0' ? text : "-", LOCK_NAME_MAX - ID_SIZE));
	lock_command_encode(&(struct lock_command){.verb = LOCK_RELEASE, .name = buffer_bytes(&name), .owner = *owner}, out);
	buffer_fini(&name);
}

void lock_list_encode_note(const struct state *state, struct bytes command, const char *name, struct buffer *out)
{
	struct lock_command read;
	struct buffer joined = {0};

	if (lock_command_decode(command, &read) != OK || read.verb > LOCK_RENEW || read.name.size != ID_SIZE ||
		!lock_state_needs_note(state, &read, name))
		return;
	buffer_append(&joined, read.name);
	buffer_append(&joined, bytes_of_text(name));
	lock_command_encode(&(struct lock_command){.verb = LOCK_EXPIRE, .name = buffer_bytes(&joined), .owner = read.owner},
		out);
	buffer_fini(&joined);
}

void lock_list_encode_query(bool has_notes, struct buffer *out)
{
	cbor_put_array(out, 2);
	cbor_put_bool(out, has_notes);
	cbor_put_bool(out, true);
}

void lock_list_put(const struct lock_listed *lock, struct buffer *out)
{
	cbor_put_array(out, lock->age > 0 ? 7 : lock->certified.size > 0 ? 6 : 5);
	cbor_put_bytes(out, lock->name);
	cbor_put_bytes(out, lock->label);
	cbor_put_id(out, &lock->holder);
	cbor_put_uint(out, lock->token);
	cbor_put_uint(out, lock->waiters);
	if (lock->certified.size > 0 || lock->age > 0)
		cbor_put_bytes(out, lock->certified);
	if (lock->age > 0)
		cbor_put_uint(out, lock->age);
}

static enum error walk(struct bytes answer, void (*each)(void *self, const struct lock_listed *lock), void *self)
{
	struct lock_listed lock;
	struct cbor in;

	cbor_init(&in, answer);
	for (size_t left = cbor_array(&in, LOCK_QUEUE_MAX); left > 0; left--) {
		size_t count = cbor_array(&in, 7);

		if (count < 5)
			cbor_fail(&in);
		lock.name = cbor_bytes(&in);
		lock.label = cbor_bytes(&in);
		lock.holder = cbor_id(&in);
		lock.token = cbor_uint(&in);
		lock.waiters = cbor_uint(&in);
		lock.certified = count >= 6 ? cbor_bytes(&in) : bytes_of(NULL, 0);
		lock.age = count == 7 ? cbor_uint(&in) : 0;
		if (each)
			each(self, &lock);
	}
	return cbor_end(&in) == OK ? OK : ERROR_MALFORMED;
}

enum error lock_list_decode(struct bytes answer, void (*each)(void *self, const struct lock_listed *lock), void *self)
{
	return walk(answer, NULL, NULL) == OK ? walk(answer, each, self) : ERROR_MALFORMED;
}
