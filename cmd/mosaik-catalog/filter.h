/*
 * filter.h - the nodes that -t, --stream and --group select for `peers` and `watch`.
 */
#ifndef CATALOG_FILTER_H
#define CATALOG_FILTER_H

#include "cmd/mosaik-catalog/settings.h"
#include "mesh/discovery/card.h"

/* Returns whether the node meets all the options that were given. */
bool filter_matches(const struct catalog_settings *settings, const struct card *card);

#endif
