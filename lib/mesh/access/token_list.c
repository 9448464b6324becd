/*
 * token_list.c - see token_list.h.
 */
#include "mesh/access/token_list.h"

#include "core/base/memory.h"
#include "core/base/text.h"

#define SPACES " \t"
#define BEARER_CHARACTERS "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-._~+/"

/* Returns an empty word at the end of the line, or at a comment. */
static struct bytes take_word(struct bytes *line)
{
	text_span(line, SPACES);
	return text_starts_with(*line, "#") ? bytes_of(NULL, 0) : text_take(line, SPACES);
}

static const char *problem_of_permission(struct bytes word)
{
	return text_is(word, TOKEN_METRICS) || text_is(word, TOKEN_STATUS) ? NULL : permission_problem(word);
}

static size_t count_different(struct bytes text)
{
	bool is_seen[UINT8_MAX + 1] = {};
	size_t count = 0;

	for (size_t i = 0; i < text.size; i++) {
		count += !is_seen[text.data[i]];
		is_seen[text.data[i]] = true;
	}
	return count;
}

/* The b64token of RFC 6750, section 2.1. It excludes templates, URLs and permissions that lack the space before them. */
static bool is_bearer_token(struct bytes token)
{
	text_span(&token, BEARER_CHARACTERS);
	text_span(&token, "=");
	return token.size == 0;
}

static const char *problem_of_token(const struct token_list *list, struct bytes token)
{
	/* A long permission on a line of its own would be a guessable token that allows everything. */
	if (!problem_of_permission(token))
		return "a permission must follow its token, on the same line";
	if (token.size < TOKEN_SIZE_MIN || token.size > TOKEN_SIZE_MAX)
		return "a token has 32 to 4096 characters, such as the output of 'openssl rand -hex 32'";
	if (count_different(token) < TOKEN_DIFFERENT_MIN)
		return "a token has at least 8 different characters; start a comment with #";
	if (!is_bearer_token(token))
		return "a token has only letters, digits and -._~+/, and = at its end; write no quote or NAME=, and no comma "
		       "or colon before a permission";
	if (token_list_find(list, token))
		return "an earlier line has the same token";
	return list->count == TOKEN_COUNT_MAX ? "a file has at most 1024 tokens" : NULL;
}

static bool add_line(struct token_list *list, struct bytes line, struct token_fault *fault)
{
	struct bytes word = take_word(&line);

	if (word.size == 0)
		return true;
	fault->word = 1;
	fault->text = problem_of_token(list, word);
	if (fault->text)
		return false;
	list->grant = memory_grow(list->grant, &list->capacity, list->count + 1, sizeof *list->grant);
	struct token_grant *grant = &list->grant[list->count++];

	*grant = (struct token_grant){.hash = id_hash(word)};
	for (word = take_word(&line); word.size > 0; word = take_word(&line)) {
		fault->word++;
		/* A line that was appended to a file without a final line feed would give its `all` to the previous token. */
		fault->text = text_is(word, "all") && fault->word > 2
			? "'all' cannot follow a permission; is a line feed missing?"
			: problem_of_permission(word);
		if (fault->text)
			return false;
		buffer_append(&grant->permissions, word);
		buffer_append(&grant->permissions, bytes_of_text(" "));
	}
	return true;
}

/* A line ends with LF, CR LF or CR. */
static struct bytes take_line(struct bytes *text)
{
	struct bytes before = *text, line = text_take(text, "\r\n");

	if (line.size < before.size && before.data[line.size] == '\r')
		text_skip(text, "\n");
	return line;
}

bool token_list_parse(struct bytes text, struct token_list *out, struct token_fault *fault)
{
	size_t bare_line = 0; /* the first whose token has no permission */

	*out = (struct token_list){.count = 0};
	for (fault->line = 1; text.size > 0; fault->line++) {
		if (!add_line(out, take_line(&text), fault))
			return false;
		if (bare_line == 0 && out->count > 0 && out->grant[out->count - 1].permissions.size == 0)
			bare_line = fault->line;
	}
	/* Among other tokens, a heading or a line whose permissions are commented out would allow everything. */
	if (bare_line > 0 && out->count > 1) {
		*fault = (struct token_fault){bare_line, 2,
			"each of several tokens needs a permission; 'all' allows everything"};
		return false;
	}
	if (bare_line > 0)
		buffer_append(&out->grant[0].permissions, bytes_of_text("all "));
	*fault = (struct token_fault){.text = "it has no token; a line that starts with # is a comment"};
	return out->count > 0;
}

void token_list_fini(struct token_list *list)
{
	for (size_t i = 0; i < list->count; i++)
		buffer_fini(&list->grant[i].permissions);
	memory_free(list->grant);
	*list = (struct token_list){.count = 0};
}

const struct token_grant *token_list_find(const struct token_list *list, struct bytes token)
{
	const struct id hash = id_hash(token);

	for (size_t i = 0; i < list->count; i++)
		if (id_equal_secret(&hash, &list->grant[i].hash))
			return &list->grant[i];
	return NULL;
}

bool token_grants(const struct token_grant *grant, enum access_verb verb, const struct access_target *target)
{
	for (struct bytes rest = buffer_bytes(&grant->permissions); rest.size > 0;)
		if (permission_grants(text_take(&rest, " "), verb, target))
			return true;
	return false;
}

bool token_grants_report(const struct token_grant *grant, const char *report)
{
	for (struct bytes rest = buffer_bytes(&grant->permissions); rest.size > 0;) {
		struct bytes word = text_take(&rest, " ");

		if (text_is(word, "all") || text_is(word, report))
			return true;
	}
	return false;
}
