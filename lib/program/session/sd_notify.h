/*
 * sd_notify.h - reports readiness and status to the service manager, such as systemd(1). See sd_notify(3).
 */
#ifndef CMD_SD_NOTIFY_H
#define CMD_SD_NOTIFY_H

/* state: "READY=1", ... Does nothing if NOTIFY_SOCKET is unset or invalid. Errors are ignored. */
void sd_notify_send(const char *state);

#endif
