/* inbox_report.h - posts the figures of an inbox to a daemon while no producer does, so that `status` lists its records. */
#ifndef PRODUCE_INBOX_REPORT_H
#define PRODUCE_INBOX_REPORT_H

#include "cmd/mosaik-produce/settings.h"

/* Blocks for at most 300 msec and `limit` msec. If no daemon has answered by then, it warns, and a detached process retries. */
void inbox_report(const struct produce_settings *settings, const char *stream, msec limit);

#endif
