/*
 * serve_lines.h - lines of stdin that `serve STORE -` reads as verbs; the member itself carries them out.
 *
 *      stdin -> line -> under way: [put][put][put] -> answers -> stdout, in the order of the lines
 *                             then: [get][get]
 *
 * Lines that write are carried out together, and so are lines that read; each kind waits until the other is finished.
 * So the output is the same as if one line were carried out after the other, but without a round trip for each.
 */
#ifndef CMD_SERVE_LINES_H
#define CMD_SERVE_LINES_H

#include "cmd/mosaik-collections/collection_client.h"

struct serve_lines;
struct runtime;

/* ticket: the lines use tickets above this one. woken: stdout takes more again, and a turn is due. */
struct serve_lines_options {
	const struct collection_invocation *invocation;
	struct collection_shape shape;
	struct runtime *runtime;
	uint64_t ticket;
};
struct serve_lines *serve_lines_open(const struct serve_lines_options *options);
/* Returns EXIT_DATA if a line has failed, and otherwise EXIT_YES. NULL is fine. */
int serve_lines_close(struct serve_lines *lines);

/* Starts as many lines as may be under way. Returns EXIT_YES, or the status with which the program must end. */
int serve_lines_begin(struct serve_lines *lines, struct group *group, msec now);
/* To be called with every GROUP_RESULT or GROUP_ANSWER, whether it is for a line or not. */
void serve_lines_answer(struct serve_lines *lines, struct group *group, msec now, const struct group_fact *fact);
/* Writes the answers that are ready. Returns EXIT_YES, EXIT_IO, or 128 + SIGPIPE. */
int serve_lines_flush(struct serve_lines *lines);

#endif
