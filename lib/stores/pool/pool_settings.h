/*
 * pool_settings.h - converts between the settings of a store (store_settings.h) and its spec (pool_record.h).
 *
 * The spec has the layout that 0.7 sends and stores. Its capacity is the one with which the store was founded.
 */
#ifndef POOL_POOL_SETTINGS_H
#define POOL_POOL_SETTINGS_H

#include "consensus/state/store_settings.h"
#include "stores/pool/pool_record.h"

/* A setting that is not named gets its default. A name that does not fit is cut. */
struct pool_spec pool_settings_to_spec(const char *kind, const char *name, const struct store_settings *settings);
/* Names every setting of the kind, except `replicas` if the spec leaves that to the pool. */
struct store_settings pool_settings_from_spec(const struct pool_spec *spec);
/* The same for the copy in a record, which has the capacity in force. */
struct store_settings pool_settings_from_record(const struct pool_record *record);
/* Names the types; the default ones if `types` is NULL. Returns false if the kind has none, or they are invalid for it. */
bool pool_settings_set_types(struct store_settings *settings, const char *kind, const char *types);

#endif
