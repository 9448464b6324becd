/*
 * fault.h - the code and the subject of a node's fault.
 */
#ifndef CLIENT_FAULT_H
#define CLIENT_FAULT_H

#include "node/report_wire.h"

struct fault { /* borrowed from the item */
	enum fault_code code; /* never FAULT_UNCODED */
	struct bytes kind, name; /* of the store that it concerns; empty: none, or not known */
	struct bytes text;
};

struct fault fault_read(const struct report_item *item); /* a REPORT_TROUBLE */
bool fault_is_about(const struct fault *fault, struct bytes kind, struct bytes name);
bool fault_is_unserved(const struct fault *fault); /* the node is configured to serve that store, and does not */

#endif
