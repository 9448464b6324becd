/* notices.h - the texts for the notices of client/consume/consume_driver.h. */
#ifndef CONSUME_NOTICES_H
#define CONSUME_NOTICES_H

#include "cmd/mosaik-consume/program.h"

void notices_print(struct consume_program *program, const struct consume_notice *notice);
int notices_diagnose(struct consume_program *program, const struct consume_source *source); /* see consume_driver.diagnose */

#endif
