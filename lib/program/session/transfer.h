/*
 * transfer.h - a pipe with no set-up: one producer and one consumer in a network of their own.
 *
 * The side with --share creates the secret, and prints it with its addresses as a code (mesh/access/code.h). The other dials.
 * Both have new keys, and each pins the key of its first peer. So the code works once, and a lost connection can be resumed.
 */
#ifndef CMD_TRANSFER_H
#define CMD_TRANSFER_H

#include "io/runtime/runtime.h"
#include "mesh/access/code.h"
#include "program/options/options.h"

/* A part of the settings of mosaik-produce and mosaik-consume. */
struct transfer {
	bool shares; /* --share */
	const char *advertise; /* --advertise; NULL: not given */

	/* Private. */
	struct code code; /* without its secret, which is in struct common */
	char *peer; /* the addresses of the code, as a list of one peer */
	msec answer_by; /* MSEC_NEVER: no limit, or the peer has connected */
	msec absent_since; /* MSEC_NEVER: there is a connection, or the peer has never connected */
	bool has_exited; /* the peer is known to have exited */
};

/* For the hook `read_operands` of a command. */
struct transfer_line {
	const struct command *command;
	enum code_use use; /* of the codes that this program takes */
	int argc;
	char **argv;
	int first; /* the first operand */
};

/*
 * Returns the index of the first operand. With --share, a code or "-", it sets common->transfer, the network and the framing,
 * and replaces the operands by the name of a stream. The code is overwritten in argv. Exits after a mistake.
 */
int transfer_read_operands(struct transfer *transfer, struct common *common, const struct transfer_line *line);

/* ---- for the session ---- */

void transfer_configure(struct transfer *transfer, struct runtime_options *options); /* exits if --advertise is invalid */
void transfer_start(const struct common *common, struct runtime *runtime); /* with --share, prints the code */
/* These two print an error and exit when the transfer can no longer succeed. */
void transfer_on_fact(const struct common *common, struct runtime *runtime, const struct node_fact *fact);
void transfer_turn(struct transfer *transfer, msec now, struct runtime *runtime);
msec transfer_deadline(const struct transfer *transfer);

#endif
