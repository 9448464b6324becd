/*
 * fault.c - see fault.h.
 */
#include "client/survey/fault.h"

struct fault fault_read(const struct report_item *item)
{
	bool is_known = item->fault_code != FAULT_UNCODED && item->fault_code <= FAULT_DISK_FULL;

	return (struct fault){is_known ? (enum fault_code)item->fault_code : FAULT_OTHER, item->fault_kind, item->fault_name,
		item->trouble};
}

bool fault_is_about(const struct fault *fault, struct bytes kind, struct bytes name)
{
	return bytes_equal(fault->kind, kind) && bytes_equal(fault->name, name);
}

bool fault_is_unserved(const struct fault *fault)
{
	return fault->code == FAULT_NOT_SERVED || fault->code == FAULT_NO_TICKET;
}
