/*
 * farewell.h - the last figures of a spool that no server has received (node/holders.h). They wait in the directory of the
 * same-host rendezvous for the next server that restarts. After a failure here, the spool is reported as vanished.
 */
#ifndef RUNTIME_FAREWELL_H
#define RUNTIME_FAREWELL_H

struct runtime;

void farewell_write(struct runtime *runtime);
void farewell_collect(struct runtime *runtime); /* removes the files that it has read */

#endif
