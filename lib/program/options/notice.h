/*
 * notice.h - the log of a daemon. options_tell.c implements it together with warn and report.
 */
#ifndef CMD_NOTICE_H
#define CMD_NOTICE_H

/* From now on, a stalled reader of stderr does not block this process; see os/log_queue.h. */
void notice_never_block(void);
/* Makes this process log notices, unless -q was given. Call it before any group is opened. */
void notice_enable(void);
bool notice_is_enabled(void);
/* From now on, notices and warnings start with the UTC time, unless stderr is journald, which adds its own. */
void notice_add_times(void);
/* Logs a normal event as one line on stderr, if notices are enabled. */
__attribute__((format(printf, 1, 2))) void notice(const char *format, ...);

#endif
