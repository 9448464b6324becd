/* printer.h - stdout, for client/consume/consume_driver.h. */
#ifndef CONSUME_PRINTER_H
#define CONSUME_PRINTER_H

#include "cmd/mosaik-consume/program.h"

extern const struct consume_output_ops printer_ops; /* of a struct consume_program */

void printer_open(struct consume_program *program);
void printer_close(struct consume_program *program);
/* A crash can leave half a record or NUL bytes at the end of a file. This keeps the redelivered record apart from them. */
void printer_end_torn_record(struct consume_program *program);
enum consume_io printer_follow_rotation(struct consume_program *program); /* see named_file_follow */

#endif
