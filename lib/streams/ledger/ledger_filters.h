/*
 * ledger_filters.h - stores the filters that version 0.6 cannot decode apart from the ledger, which has their placeholders.
 *
 * The stored form is a CBOR sequence of byte strings, each an encoded filter. A placeholder whose filter is lost never selects
 * records: those are filtered only for a connected reader, which brings the filter.
 */
#ifndef LEDGER_LEDGER_FILTERS_H
#define LEDGER_LEDGER_FILTERS_H

#include "streams/ledger/ledger.h"

/* Appends the filters for which ledger_encode writes placeholders. */
void ledger_filters_encode(const struct ledger *ledger, struct buffer *out);
/* Calls ledger_filters_restore for each stored filter. Damaged ones have no placeholder, so they have no effect. */
void ledger_filters_decode(struct ledger *ledger, struct bytes stored);
/* Replaces the placeholders of this filter by copies of it. criteria: may be NULL. */
void ledger_filters_restore(struct ledger *ledger, const struct criteria *criteria);

#endif
