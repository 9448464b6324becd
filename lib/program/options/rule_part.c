/*
 * rule_part.c - see rule_part.h.
 */
#include "program/options/rule_part.h"

#include <string.h>
#include <strings.h>

#include "program/options/options.h"

bool rule_part_is(const char *word)
{
	static const char *const starts[] = {"iss=", "iss:", "issuer=", "aud=", "aud:", "audience=", "leeway=", "id="};

	word += strspn(word, ",;");
	for (size_t i = 0; i < sizeof starts / sizeof *starts; i++)
		if (strncasecmp(word, starts[i], strlen(starts[i])) == 0)
			return true;
	return false;
}

void rule_part_refuse(const char *word)
{
	usage_error("--require-ticket: '%s' is separated from the rule; join the parts with commas and no spaces. "
		    "If it is a name or a value, put it after --",
		word);
}
