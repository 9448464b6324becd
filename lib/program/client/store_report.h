/* store_report.h - the columns of `info` that show the settings of a store (store_settings.h). It does no I/O. */
#ifndef CMD_STORE_REPORT_H
#define CMD_STORE_REPORT_H

#include "program/stdio/listing.h"
#include "consensus/state/settings_wire.h"

#define STORE_REPORT_OWN_MAX 12

struct store_report {
	struct column column[STORE_REPORT_OWN_MAX + SETTINGS + 1]; /* for listing_open */
	size_t place[SETTINGS]; /* in `column`; SIZE_MAX: the kind lacks the setting */
};

/*
 * Starts with the caller's columns, which keep their indices. A setting uses the one of its name, or a new one.
 * A new column of a stream is extra (listing.h), because scripts of 0.7 read that line by position.
 */
void store_report_init(struct store_report *report, const char *kind, const struct column *own);
/* Sets the cells of the named settings. A number is in bytes or entries, and "none" is an absent cell. */
void store_report_fill(const struct store_report *report, const struct store_settings *settings, struct listing *listing);

/* The same two for a collection, with its own columns. */
void store_report_init_collection(struct store_report *report, const char *kind);
void store_report_fill_collection(const struct store_report *report, const struct store_info *info, struct listing *listing);
/* Whether the log of a placed store has no number of replicas, so that `info` shows that of its voters. */
bool store_report_needs_voters(const struct store_info *info);

#endif
