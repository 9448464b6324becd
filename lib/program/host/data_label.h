/*
 * data_label.h - the label of a participant's store (raftlog/store_label.h), and messages about a mismatched data directory.
 */
#ifndef CMD_MEMBER_DATA_LABEL_H
#define CMD_MEMBER_DATA_LABEL_H

#include "program/host/participant.h"
#include "disk/raftlog/store.h"

/* The label of the lock group is empty: its options never change, and one directory may hold it for several networks. */
void data_label_of(const struct participant_options *options, struct store_label *out);

/* Prints the error for a refused label, and returns the exit status. */
int data_label_report(const struct participant_options *options, const struct store_rival *rival);

/* Exits with that error if the data directory holds the store under other options or another name. */
void data_label_check(const struct participant_options *options, const struct id *group);

/*
 * Prints that error if the options have ticket rules, but the directory holds the store without them. This also covers a store
 * that has no label yet. Returns the exit status.
 */
int data_label_check_rules(const struct participant_options *options, const struct common *common);

/* Warns about stores that have no label. Call it after all stores of the process have been opened. data may be NULL. */
void data_label_warn_missing(const char *data);

#endif
