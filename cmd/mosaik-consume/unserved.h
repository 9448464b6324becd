/*
 * unserved.h - prints the error that explains why no producer served this consumer within the wait (-w).
 */
#ifndef CONSUME_UNSERVED_H
#define CONSUME_UNSERVED_H

#include "program/options/options.h"
#include "program/options/rules.h"

struct unserved {
	const struct common *common;
	const struct catalog *catalog;
	msec now;
	const struct rule *rule;     /* requirements for producers */
	const char *stream;          /* name of the first stream */
	size_t streams;              /* number of streams */
	size_t listed;               /* their producers that meet the requirements */
	bool not_allowed;            /* a producer refused this consumer */
};

void unserved_report(const struct unserved *unserved);
/* For --to: this producer is in the catalog, but was not read. */
void unserved_report_unread(const char *stream, const struct id *peer);

#endif
