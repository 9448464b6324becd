/*
 * worker_protocol.h - the requests and replies of a persistent command. Each is one line.
 *
 *                 WORKER_TEXT                         WORKER_JSON
 *      request    job TAB ID TAB AGAIN TAB DATA       {"id":"ID","again":false,MEMBERS}
 *      success    ok TAB ID [TAB TEXT]                {"id":"ID","ok":true[,"result":TEXT]}
 *      failure    err TAB ID [TAB TEXT]               {"id":"ID","ok":false[,"error":TEXT][,"reject":true][,"delay":SECONDS]}
 *
 * DATA is escaped as in host/coprocess.h. The JSON id is a string, because some libraries round numbers of 16 digits.
 */
#ifndef CMD_WORKER_PROTOCOL_H
#define CMD_WORKER_PROTOCOL_H

#include "core/work/retry_policy.h"
#include "core/base/blob.h"

#define WORKER_ID_SIZE (sizeof "18446744073709551615")
#define WORKER_EXAMPLE_SIZE (WORKER_ID_SIZE + 32)

/* The numbers are those of OPTION_VARIANT_1 and _2. WORKER_NONE: the command is not persistent; no function here accepts it. */
enum worker_protocol { WORKER_NONE, WORKER_TEXT = 1, WORKER_JSON = 2 };
enum worker_reply { WORKER_REPLY_OK, WORKER_REPLY_FAILED, WORKER_REPLY_WRONG };

struct worker_job {
	uint64_t id;
	bool again;
	struct bytes data; /* borrowed. WORKER_JSON: a compact object with the MEMBERS, at least one */
};

/* The optional parts of a reply that reports a failure. Zeroed, it has none. */
struct worker_failure {
	bool is_rejected;
	bool is_released; /* it is no failure, and the job returns after `delay` */
	bool has_delay;
	msec delay;
	size_t error_size;
	uint8_t error[WORK_ERROR_MAX];
};

struct work_failure worker_failure_of(const struct worker_failure *reply, int status); /* it borrows from `reply` */

/* Replaces the content of `out` with the request and its LF. */
void worker_protocol_request(enum worker_protocol protocol, const struct worker_job *job, struct buffer *out);
/*
 * line: without its LF; a final CR is ignored. In text, a space may replace each TAB. JSON may have a byte-order mark,
 * other members, and a number for the id. A member that is null counts as absent, and an error that is no string is kept as
 * JSON. *failure is zeroed unless the result is WORKER_REPLY_FAILED.
 */
enum worker_reply worker_protocol_parse(enum worker_protocol protocol, struct bytes line, uint64_t id,
	struct worker_failure *failure);
/* Appends the TEXT of a line that is WORKER_REPLY_OK. A result that is no string is kept as JSON. */
void worker_protocol_result(enum worker_protocol protocol, struct bytes line, struct buffer *out);
/* Writes the reply for a success, for use in messages. */
void worker_protocol_example(enum worker_protocol protocol, uint64_t id, char out[WORKER_EXAMPLE_SIZE]);

#endif
