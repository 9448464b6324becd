/* absence_text.h - the error for a store that no node serves, according to the registry. For the programs and the gateway. */
#ifndef CMD_ABSENCE_TEXT_H
#define CMD_ABSENCE_TEXT_H

#include "stores/pool/pool_lookup.h"

#define ABSENCE_TEXT_SIZE 1024

/* request: of pool_lookup_by_name. record: only read for a placed store. Returns `out`. */
const char *absence_text(const struct pool_request *request, enum pool_existence existence, const struct pool_record *record,
	char out[ABSENCE_TEXT_SIZE]);

#endif
