/*
 * farewell.h - the last figures of a spool that no server has received (node/holders.h). They wait in the directory of the
 * same-host rendezvous for the next server that restarts. After a failure here, the spool is reported as vanished.
 */
#ifndef CMD_FAREWELL_H
#define CMD_FAREWELL_H

struct session;

void farewell_write(const struct session *session);
void farewell_collect(const struct session *session); /* removes the files that it has read */

#endif
