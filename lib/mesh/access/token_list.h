/*
 * token_list.h - the tokens that an HTTP server accepts, and what each allows.
 *
 *      line = TOKEN [PERMISSION | name=NAME | hmac=HEADER]... [# comment]
 *
 * A permission is one of permission.h, add:KIND/NAME, TOKEN_METRICS or TOKEN_STATUS. A sole token that is alone on its line
 * has `all`; any other needs a permission. A comment starts at a # that begins a line or follows white space.
 *
 * With hmac=, the token is the secret with which a webhook signs its bodies, and no bearer token.
 */
#ifndef ACCESS_TOKEN_LIST_H
#define ACCESS_TOKEN_LIST_H

#include "core/base/id.h"
#include "mesh/access/permission.h"

#define TOKEN_SIZE_MIN 32 /* characters */
#define TOKEN_SIZE_MAX 4096
#define TOKEN_DIFFERENT_MIN 8 /* characters; a ruler or a placeholder has fewer */
#define TOKEN_COUNT_MAX 1024
#define TOKEN_NAME_SIZE TOKEN_SIZE_MIN /* with its NUL. Names are logged, so no token may fit */
#define TOKEN_HEADER_SIZE 65
#define TOKEN_METRICS "metrics"
#define TOKEN_STATUS "status"

struct token_grant {
	struct id hash; /* of the token */
	size_t line; /* from 1 */
	char name[TOKEN_NAME_SIZE]; /* empty: none. Several tokens may share one */
	struct buffer permissions; /* each is followed by a space */
	struct buffer additions; /* the same for those with the verb `add`, which is spelled `write` here */
	char header[TOKEN_HEADER_SIZE]; /* that has the signature; empty: this is a bearer token */
	struct buffer secret; /* with `header`: the token. A bearer token is not kept */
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
/* The results are borrowed from the list. NULL: there is none. */
const struct token_grant *token_list_find(const struct token_list *list, struct bytes token); /* only a bearer token */
const struct token_grant *token_list_find_hash(const struct token_list *list, const struct id *hash); /* also a secret */

bool token_grants(const struct token_grant *grant, enum access_verb verb, const struct access_target *target);
bool token_grants_add(const struct token_grant *grant, const struct access_target *target); /* by the verb `add` */
bool token_grants_report(const struct token_grant *grant, const char *report); /* TOKEN_METRICS or TOKEN_STATUS */
/*
 * Returns whether `field` is the body's HMAC-SHA256 under grant.secret, in hexadecimal digits after an optional "sha256=".
 * It compares in constant time.
 */
bool token_has_signed(const struct token_grant *grant, struct bytes body, struct bytes field);

#endif
