/* numbered.h - the options and messages of a named publisher (--as and --number-by). */
#ifndef PRODUCE_NUMBERED_H
#define PRODUCE_NUMBERED_H

#include "client/publish/forwarder.h"
#include "cmd/mosaik-produce/settings.h"

void numbered_check_options(const struct produce_settings *settings); /* exits with status 64 if they do not fit */
/* Prints the faults of the input and the mark, the number of skipped records, and the progress of an unfinished run. */
void numbered_report(const struct forwarder *forwarder, const struct produce_settings *settings, const char *stream,
	bool is_finished);

#endif
