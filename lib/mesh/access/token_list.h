/*
 * token_list.h - the tokens that an HTTP server accepts, and what each allows.
 *
 *      line = TOKEN [PERMISSION...] [# comment]
 *
 * A permission is one of permission.h, TOKEN_METRICS or TOKEN_STATUS. Only a sole token may have none, and then has `all`.
 * A comment starts at a # that begins a line or follows white space.
 */
#ifndef ACCESS_TOKEN_LIST_H
#define ACCESS_TOKEN_LIST_H

#include "core/base/id.h"
#include "mesh/access/permission.h"

#define TOKEN_SIZE_MIN 32 /* characters */
#define TOKEN_SIZE_MAX 4096
#define TOKEN_DIFFERENT_MIN 8 /* characters; a ruler or a placeholder has fewer */
#define TOKEN_COUNT_MAX 1024
#define TOKEN_METRICS "metrics"
#define TOKEN_STATUS "status"

struct token_grant {
	struct id hash; /* of the token, which is not kept */
	struct buffer permissions; /* each is followed by a space */
};

struct token_list { /* zero-initialised is empty */
	struct token_grant *grant;
	size_t count, capacity;
};

/* It never contains text of the file, which may be a token. */
struct token_fault {
	size_t line, word; /* from 1; 0: the fault concerns the whole file */
	const char *text; /* static */
};

/* Returns false unless the text has at least one token and no fault. *out needs token_list_fini in either case. */
bool token_list_parse(struct bytes text, struct token_list *out, struct token_fault *fault);
void token_list_fini(struct token_list *list);
/* The result is borrowed from the list. NULL: the token is unknown. */
const struct token_grant *token_list_find(const struct token_list *list, struct bytes token);

bool token_grants(const struct token_grant *grant, enum access_verb verb, const struct access_target *target);
bool token_grants_report(const struct token_grant *grant, const char *report); /* TOKEN_METRICS or TOKEN_STATUS */

#endif
