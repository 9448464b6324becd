/*
 * store_survey.h - examines and removes the stores of a data directory without opening them for use.
 *
 * All functions block, for up to a second on each store that another process has locked.
 */
#ifndef STORE_STORE_SURVEY_H
#define STORE_STORE_SURVEY_H

#include "core/base/time.h"
#include "disk/raftlog/store.h"

/* Both ids are zero if the store does not exist or is new. */
struct store_summary {
	struct id peer;                  /* the node that owns the store */
	struct id lineage;               /* zero: the store has no history */
};

/* Returns false if the store exists but cannot be read: it is in use, damaged or of a newer format, for example. */
bool store_survey_summary(const char *directory, const struct id *group, struct store_summary *out);

/* Returns the wall time at which the log in this directory of a store was last written, or 0 if it has none. */
msec store_survey_written_at(const char *path);

/* Returns false only if the store is absent, or can be read and has no history. */
bool store_survey_may_have_history(const char *directory, const struct id *group);

/*
 * Returns whether `directory` may hold the store `group` under this label; always true if the label has no kind. Otherwise
 * *rival has the reason:
 * - STORE_OTHER_NAME: that store has a history under another name, which happens when two names share a key.
 * - STORE_OTHER_OPTIONS: that store has no history, and another one of the same kind and name may have one. A served
 *   store is no rival of a placed one.
 * If that other store differs only in the network, it returns true with STORE_OTHER_NETWORK: operators change the network
 * secret and keep the directory.
 */
bool store_survey_check(const char *directory, const struct id *group, const struct store_label *label,
	struct store_rival *rival);

/* Calls `each` for every store. The label is empty if the store has none. Returns 0 or errno. */
int store_survey_list(const char *directory, void (*each)(void *self, const struct id *group, const struct store_label *label),
	void *self);

/* Returns the number of stores without a label, and sets *example to the group of one of them. */
size_t store_survey_unlabelled(const char *directory, struct id *example);

/* Renames the store to "replaced-ID-N" in the same directory, and returns that path in `out`. Returns 0 or an errno value. */
int store_survey_quarantine(const char *directory, const struct id *group, char out[STORE_PATH_MAX]);

#define STORE_KEPT_PREFIX "kept-"

/* The same with the name "kept-ID-N", which has the whole id, and which no program deletes. */
int store_survey_keep_aside(const char *directory, const struct id *group, char out[STORE_PATH_MAX]);

/* Calls `each` for every store whose label has this kind and name. Returns 0 or errno. */
int store_survey_find(const char *directory, const struct store_label *name,
	void (*each)(void *self, const struct id *group, const struct store_label *label), void *self);

/*
 * Deletes the store. It is renamed first, so a crash never leaves half a store; the next call deletes what a crash left.
 * Returns 0 or errno. ENOENT: there is no such store. EBUSY: a process has it open.
 */
int store_survey_drop(const char *directory, const struct id *group);

#endif
