/*
 * ticket_wire.c - see ticket_wire.h.
 */
#include "consensus/service/ticket_wire.h"

#include "core/base/text.h"
#include "core/wire/cbor.h"

#include <string.h>

#define ARRAY_OF_TWO 0x82
#define UNPROTECTED "it is served without --require-ticket, and a client with rules uses only a protected store"

enum ticket_message ticket_wire_kind(struct bytes message)
{
	if (message.size < 2 || message.data[0] != ARRAY_OF_TWO)
		return TICKET_WIRE_OTHER;
	if (message.data[1] == TICKET_WIRE_TICKETS)
		return TICKET_WIRE_TICKETS;
	return message.data[1] == TICKET_WIRE_REFUSED ? TICKET_WIRE_REFUSED : TICKET_WIRE_OTHER;
}

static void put_head(struct buffer *out, enum ticket_message kind)
{
	cbor_put_array(out, 2);
	cbor_put_uint(out, kind);
}

static void get_head(struct cbor *in, struct bytes message, enum ticket_message kind)
{
	cbor_init_array(in, message, 2);
	if (cbor_uint(in) != kind)
		cbor_fail(in);
}

struct blob *ticket_wire_tickets(const struct ticket_set *set)
{
	struct buffer out = {0};

	put_head(&out, TICKET_WIRE_TICKETS);
	cbor_put_array(&out, set->count);
	for (size_t i = 0; i < set->count; i++) {
		cbor_put_array(&out, 2);
		cbor_put_id(&out, &set->ticket[i].id);
		cbor_put_bytes(&out, blob_bytes(set->ticket[i].data));
	}
	return blob_from_buffer(&out);
}

enum error ticket_wire_decode_tickets(struct bytes message, struct ticket_set *out)
{
	struct bytes data[CARD_TICKETS_MAX];
	struct ticket_set read = {0};
	struct cbor in;

	get_head(&in, message, TICKET_WIRE_TICKETS);
	read.count = cbor_array(&in, CARD_TICKETS_MAX);
	for (size_t i = 0; i < read.count; i++) {
		cbor_array_of(&in, 2);
		read.ticket[i].id = cbor_id(&in);
		data[i] = cbor_bytes(&in);
		if (data[i].size > ENTRY_TICKET_MAX)
			cbor_fail(&in);
	}
	if (cbor_end(&in) != OK)
		return ERROR_MALFORMED;
	for (size_t i = 0; i < read.count; i++)
		read.ticket[i].data = blob_copy(data[i]);
	ticket_set_fini(out);
	*out = read;
	return OK;
}

struct blob *ticket_wire_refused(const struct client_refusal *refusal)
{
	struct buffer out = {0};

	put_head(&out, TICKET_WIRE_REFUSED);
	cbor_put_array(&out, 2);
	cbor_put_bool(&out, refusal->is_of_client);
	cbor_put_text(&out, bytes_of_text(refusal->words));
	return blob_from_buffer(&out);
}

enum error ticket_wire_decode_refused(struct bytes message, struct client_refusal *out)
{
	struct bytes text;
	bool is_of_client;
	struct cbor in;

	get_head(&in, message, TICKET_WIRE_REFUSED);
	cbor_array_of(&in, 2);
	is_of_client = cbor_bool(&in);
	text = cbor_text(&in);
	if (cbor_end(&in) != OK || text.size == 0 || text.size >= POLICY_WORDS_SIZE)
		return ERROR_MALFORMED;
	text_escape_into(text, ESCAPE_MESSAGE, out->words, sizeof out->words);
	out->is_of_client = is_of_client;
	return OK;
}

struct client_refusal ticket_refusal_unprotected(void)
{
	return (struct client_refusal){.is_of_client = false, .words = UNPROTECTED};
}

bool ticket_refusal_is_unprotected(const struct client_refusal *refusal)
{
	return strcmp(refusal->words, UNPROTECTED) == 0;
}
