/*
 * command_style.h - the options that choose how a worker's command gets its records, and what its exit status means.
 */
#ifndef CMD_COMMAND_STYLE_H
#define CMD_COMMAND_STYLE_H

#include "program/formats/framing.h"
#include "program/lease/worker_protocol.h"
#include "core/work/batch_rule.h"

struct command_style { /* starts zeroed */
	enum worker_protocol protocol; /* --persistent or --persistent-json */
	bool argument; /* --arg */
	bool keeps_stderr; /* the end of the command's stderr is the error of a failure */
	bool has_result; /* see command_slot_result */
	const char *reject_on; /* exit statuses, separated by commas; NULL: none */
	struct batch_options batch;
};

/* Sets batch.delimiter. Exits with status 64 if --reject-on or a batch option is invalid. parallel: the value of -P. */
void command_style_settle(struct command_style *style, enum framing framing, uint64_t parallel);
bool command_style_rejects(const struct command_style *style, int status);
uint64_t command_style_records(const struct command_style *style); /* the most that one run gets */

/*
 * Returns the framing of a record that a command gets alone. A record may be a file, so `lines` adds no line feed to one
 * that ends in a line feed or has a NUL. --arg and --persistent delimit the record by themselves.
 */
enum framing command_style_framing(const struct command_style *style, enum framing framing, struct bytes record);
/* Appends a record to the input of a batch. Returns NULL, or static text with the reason why the framing cannot hold it. */
const char *command_style_frame_batched(const struct command_style *style, enum framing framing, struct bytes record,
	const struct record_origin *origin, struct buffer *out);

#endif
