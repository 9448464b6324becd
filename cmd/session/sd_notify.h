/*
 * sd_notify.h - tells the service manager that started us, as systemd(1), how we are: see sd_notify(3).
 */
#ifndef CMD_MANAGER_H
#define CMD_MANAGER_H

/* state: "READY=1", ... Does nothing if NOTIFY_SOCKET names no socket; if nobody listens there, nothing is lost. */
void manager_tell(const char *state);

#endif
