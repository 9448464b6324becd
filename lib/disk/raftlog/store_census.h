/*
 * store_census.h - a snapshot of a data directory's listing, so that opening N stores does not search the directory N times.
 */
#ifndef STORE_STORE_CENSUS_H
#define STORE_STORE_CENSUS_H

#include "disk/raftlog/store.h"

struct store_census;

/* Blocks while it reads all labels. A missing directory counts as empty. */
struct store_census *store_census_new(const char *directory);
void store_census_free(struct store_census *census); /* accepts NULL */
/* Returns whether a process has a census of the directory. It may then be about to open any store there. */
bool store_census_is_in_use(const char *directory);

/*
 * Returns whether the directory had no label that conflicts with this one, and no archive or quarantined copy of this store.
 * Returns false if `census` is NULL, or if the directory could not be read.
 */
bool store_census_is_clear(const struct store_census *census, const struct id *group, const struct store_label *label);

#endif
