/*
 * rule_part.h - recognises a part of a --require-ticket rule that a space has separated from its rule. The rule would still be
 * valid, and would admit more peers than the user intended.
 */
#ifndef CMD_RULE_PART_H
#define CMD_RULE_PART_H

/* Returns whether the word starts like a part: aud=prod, ",iss=office". */
bool rule_part_is(const char *word);
_Noreturn void rule_part_refuse(const char *word); /* exits with status 64 */

#endif
