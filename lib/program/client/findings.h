/*
 * findings.h - the problems and notes of an overview as JSON.
 */
#ifndef CMD_FINDINGS_H
#define CMD_FINDINGS_H

#include "client/survey/overview.h"

/* Appends the members "problems" and "notes" to an open object (json_put.h). The overview must have been judged. */
void findings_put_json(const struct overview *overview, struct buffer *out);

#endif
