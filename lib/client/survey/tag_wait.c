/*
 * tag_wait.c - see tag_wait.h.
 */
#include "client/survey/tag_wait.h"

bool tag_wait_is_present(struct tag_wait count)
{
	return count.bare > 0 ? count.bare >= count.wanted : count.whole > 0;
}

bool tag_wait_is_absent(struct tag_wait count)
{
	return count.bare < count.wanted && count.whole == 0;
}
