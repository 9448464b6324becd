/*
 * guardian_job.h - the message that starts a further command in an idle guardian (guardian.h).
 *
 * It is one packet on the socket for orders, with a header, the arguments and the caller's environment. It passes the command's
 * stdin and stdout, and with `output` the read end of that pipe.
 */
#ifndef CMD_GUARDIAN_JOB_H
#define CMD_GUARDIAN_JOB_H

#include "program/lease/guardian.h"

struct guardian_job { /* starts zeroed, and is never freed */
	char *text;
	char **strings; /* argv, NULL, the environment, NULL; they point into `text` */
	msec lease_until;
	bool may_spare;
	int output; /* the receiver closes it; -1: none */
};

/* Sends `argv`, `input`, `output`, `lease_until` and `may_spare`. false: the guardian is gone, or the message is too large. */
MUST_CHECK bool guardian_job_send(int socket, const struct guardian_options *options);
/*
 * Blocks until a job arrives, and discards the orders before it. Replaces stdin, stdout and the environment of this process.
 * false: the caller has closed the socket, or the job is incomplete.
 */
MUST_CHECK bool guardian_job_receive(int socket, struct guardian_job *job);

#endif
