/* ledger_filters.c - see ledger_filters.h. */
#include "streams/ledger/ledger_filters.h"

#include "core/wire/cbor.h"

static void put_if_new(struct buffer *out, const struct criteria *criteria)
{
	if (criteria_needs(criteria_bytes(criteria)) != 0)
		cbor_put_bytes(out, criteria_bytes(criteria));
}

void ledger_filters_encode(const struct ledger *ledger, struct buffer *out)
{
	LIST_EACH (node, &ledger->accounts)
		put_if_new(out, account_of(node)->criteria);
	for (size_t i = 0; i < ledger->absent.count; i++)
		put_if_new(out, ledger->absent.reader[i].criteria);
	put_if_new(out, ledger->succession.criteria);
}

void ledger_filters_decode(struct ledger *ledger, struct bytes stored)
{
	struct bytes encoded;

	while (cbor_bytes_next(&stored, &encoded)) {
		struct criteria *criteria = NULL;

		if (criteria_new(encoded, &criteria) == OK)
			ledger_filters_restore(ledger, criteria);
		criteria_free(criteria);
	}
}

static void replace(struct criteria **held, const struct criteria *placeholder, const struct criteria *criteria)
{
	if (!criteria_equal(*held, placeholder))
		return;
	criteria_free(*held);
	*held = criteria_copy(criteria);
}

void ledger_filters_restore(struct ledger *ledger, const struct criteria *criteria)
{
	if (criteria_needs(criteria_bytes(criteria)) == 0)
		return;
	struct criteria *placeholder = criteria_placeholder(criteria);

	LIST_EACH (node, &ledger->accounts)
		replace(&account_of(node)->criteria, placeholder, criteria);
	for (size_t i = 0; i < ledger->absent.count; i++)
		replace(&ledger->absent.reader[i].criteria, placeholder, criteria);
	replace(&ledger->succession.criteria, placeholder, criteria);
	criteria_free(placeholder);
}
