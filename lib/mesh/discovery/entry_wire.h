/*
 * entry_wire.h - the encoding of entries and goodbyes (entry.h has the format). Signatures are carried, not verified.
 */
#ifndef DISCOVERY_ENTRY_WIRE_H
#define DISCOVERY_ENTRY_WIRE_H

#include "mesh/discovery/entry.h"

/* [kind, body, signature] taken apart; body is borrowed. */
struct entry_wire {
	bool is_goodbye;
	struct bytes body;
	struct signature signature;
};

MUST_CHECK enum error entry_wire_open(struct bytes signed_bytes, struct entry_wire *out);
struct blob *entry_wire_close(const struct entry_wire *wire);
/* Returns a copy of a valid entry with another `update` and signature. Keys of newer versions are preserved. */
struct blob *entry_wire_renew(struct bytes signed_bytes, uint64_t update, const struct signature *signature);

/* Appends what is signed: "mosaik card" || kind byte || body. */
void entry_wire_message(const struct entry_wire *wire, struct buffer *out);

void entry_wire_put_body(const struct card *card, bool is_goodbye, struct buffer *out);
/* *out is an empty card; the caller releases it with card_fini, whatever this returns. */
MUST_CHECK enum error entry_wire_get_body(const struct entry_wire *wire, struct card *out);
MUST_CHECK enum error entry_wire_get_head(const struct entry_wire *wire, struct entry_label *out);

#endif
