/*
 * advertise.h - --advertise NAME:PORT: looks the host up, and puts its addresses first into the node's entry.
 */
#ifndef BOOTSTRAP_ADVERTISE_H
#define BOOTSTRAP_ADVERTISE_H

#include "io/runtime/runtime.h"

struct advertise;

/* Is this a host's name rather than an address? */
bool advertise_is_name(const char *text);
/* Begins to look it up, again and again until that works. text is borrowed. Ends the process if it is not NAME:PORT. */
struct advertise *advertise_start(struct runtime *runtime, const char *text);
void advertise_stop(struct advertise *advertise);   /* while the runtime is still there; NULL is fine */

#endif
