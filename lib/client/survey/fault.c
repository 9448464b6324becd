/*
 * fault.c - see fault.h.
 */
#include "client/survey/fault.h"

#include <string.h>

/* Parts of the texts of version 0.4 and earlier. The first match counts. */
static const struct {
	const char *part;
	enum fault_code code;
} phrases[] = {
	{"' is not served: this node's ticket", FAULT_NO_TICKET},
	{"' is not served: ", FAULT_NOT_SERVED},
	{"so the previous ticket stays in force", FAULT_TICKET_FILE},
	{"' cannot write: ", FAULT_DISK},
};

static const uint8_t *find(struct bytes text, const char *part)
{
	return text.size > 0 ? memmem(text.data, text.size, part, strlen(part)) : NULL;
}

/* The fault of a store starts with KIND 'NAME'. */
static struct fault read_text(struct bytes text)
{
	struct fault fault = {FAULT_OTHER, .text = text};
	const uint8_t *quote = find(text, " '");

	for (size_t i = 0; i < sizeof phrases / sizeof phrases[0] && fault.code == FAULT_OTHER; i++)
		if (find(text, phrases[i].part))
			fault.code = phrases[i].code;
	if (!quote)
		return fault;
	struct bytes rest = bytes_of(quote + 2, text.size - (size_t)(quote + 2 - text.data));
	const uint8_t *end = find(rest, "' ");

	if (end) {
		fault.kind = bytes_of(text.data, (size_t)(quote - text.data));
		fault.name = bytes_of(rest.data, (size_t)(end - rest.data));
	}
	return fault;
}

struct fault fault_read(const struct report_item *item)
{
	if (item->fault_code == FAULT_UNCODED)
		return read_text(item->trouble);
	return (struct fault){item->fault_code <= FAULT_NO_EXPECT ? (enum fault_code)item->fault_code : FAULT_OTHER,
		item->fault_kind, item->fault_name, item->trouble};
}

bool fault_is_about(const struct fault *fault, struct bytes kind, struct bytes name)
{
	return bytes_equal(fault->kind, kind) && bytes_equal(fault->name, name);
}

bool fault_is_unserved(const struct fault *fault)
{
	return fault->code == FAULT_NOT_SERVED || fault->code == FAULT_NO_TICKET;
}
