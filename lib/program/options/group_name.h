/*
 * group_name.h - group names as users type them. discovery/group_name.h has the listed form.
 */
#ifndef CMD_GROUP_NAME_H
#define CMD_GROUP_NAME_H

#include "mesh/discovery/group_name.h"
#include "node/node.h"

/*
 * Returns whether a user who says `text` can mean the group that is listed so: by the whole listed name, by kind and
 * name, or by the name alone.
 */
bool group_name_says(const char *listed, const char *text);
/*
 * Returns the listed name of the group in the card that a user means by `text`: its id, or as above. "": the group
 * has no listed name.
 */
const char *group_name_in(const struct card *card, const char *text);   /* NULL: the peer is in no such group */

/* Ends the process unless the name is valid: not empty, no control characters, at most 128 bytes. */
void group_name_check(const char *kind, const char *name);

#endif
