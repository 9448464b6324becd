/*
 * token_list.c - see token_list.h.
 */
#include "mesh/access/token_list.h"

#include "core/base/crypto.h"
#include "core/base/memory.h"
#include "core/base/text.h"

#define SPACES " \t"
#define ALPHANUMERIC "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789"
#define BEARER_MARKS "-._~+/"
#define ADD_PREFIX "add:"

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

/* target: KIND/NAME. Appends it with the verb `write`, so that permission.h can check and match it. */
static const char *read_addition(struct bytes target, struct buffer *out)
{
	const size_t start = out->size;

	buffer_append(out, bytes_of_text("write:"));
	buffer_append(out, target);
	const char *problem = permission_problem(bytes_of(out->data + start, out->size - start));
	const struct bytes kind = text_take(&target, "/");

	buffer_append(out, bytes_of_text(" "));
	if (problem || text_is(kind, "stream") || text_is(kind, "pqueue") || text_is(kind, "vec") || text_is(kind, "set") ||
		text_is(kind, "*"))
		return problem;
	return "add applies only to the kinds stream, pqueue, vec and set";
}

/* Returns false unless the value has only these characters, at least one, and fits. */
static bool copy_value(struct bytes value, const char *characters, char *out, size_t size)
{
	struct bytes rest = value;

	text_span(&rest, characters);
	if (rest.size > 0 || value.size == 0 || value.size >= size)
		return false;
	memcpy(out, value.data, value.size);
	return true;
}

static bool has_permission(const struct token_grant *grant)
{
	return grant->permissions.size + grant->additions.size > 0;
}

/* Adds a word after the token to its grant. Returns its problem, or NULL. */
static const char *read_word(struct bytes word, struct token_grant *grant)
{
	if (text_skip(&word, "name="))
		return grant->name[0] == '\0' && copy_value(word, ALPHANUMERIC "-._", grant->name, sizeof grant->name)
			? NULL
			: "a token has one name, of 1 to 31 letters, digits and -._";
	if (text_skip(&word, "hmac="))
		return grant->header[0] == '\0' && copy_value(word, ALPHANUMERIC "-_", grant->header, sizeof grant->header)
			? NULL
			: "hmac= takes the name of one header, such as hmac=X-Hub-Signature-256";
	if (text_skip(&word, ADD_PREFIX))
		return read_addition(word, &grant->additions);
	/* A line that was appended to a file without a final line feed would give its `all` to the previous token. */
	if (text_is(word, "all") && has_permission(grant))
		return "'all' cannot follow a permission; is a line feed missing?";
	buffer_append(&grant->permissions, word);
	buffer_append(&grant->permissions, bytes_of_text(" "));
	return problem_of_permission(word);
}

/* A signature does not cover the path, so with a second store anyone could repeat a body there. */
static bool adds_to_one_store(const struct token_grant *grant)
{
	struct bytes rest = buffer_bytes(&grant->additions), first = text_take(&rest, " ");

	return grant->permissions.size == 0 && rest.size == 0 && !text_has(first, '*') &&
		(text_starts_with(first, "write:stream/") || text_starts_with(first, "write:pqueue/"));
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
	text_span(&token, ALPHANUMERIC BEARER_MARKS);
	text_span(&token, "=");
	return token.size == 0;
}

static const char *problem_of_token(const struct token_list *list, struct bytes token)
{
	const struct id hash = id_hash(token);
	struct bytes rest = token;

	/* A long permission on a line of its own would be a guessable token that allows everything. */
	if (!problem_of_permission(token) || text_starts_with(token, ADD_PREFIX))
		return "a permission must follow its token, on the same line";
	if (token.size < TOKEN_SIZE_MIN || token.size > TOKEN_SIZE_MAX)
		return "a token has 32 to 4096 characters, such as the output of 'openssl rand -hex 32'";
	if (count_different(token) < TOKEN_DIFFERENT_MIN)
		return "a token has at least 8 different characters; start a comment with #";
	if (!is_bearer_token(token))
		return "a token has only letters, digits and -._~+/, and = at its end; write no quote or NAME=, and no comma "
		       "or colon before a permission";
	/* In other languages, // and -- start a comment. */
	if (text_span(&rest, BEARER_MARKS).size > 1)
		return "a token has a letter or digit among its first two characters; start a comment with #";
	if (token_list_find_hash(list, &hash))
		return "an earlier line has the same token";
	return list->count == TOKEN_COUNT_MAX ? "a file has at most 1024 tokens" : NULL;
}

static bool add_line(struct token_list *list, struct bytes line, struct token_fault *fault)
{
	const struct bytes token = take_word(&line);

	if (token.size == 0)
		return true;
	fault->word = 1;
	fault->text = problem_of_token(list, token);
	if (fault->text)
		return false;
	list->grant = memory_grow(list->grant, &list->capacity, list->count + 1, sizeof *list->grant);
	struct token_grant *grant = &list->grant[list->count++];
	const bool is_alone = text_trim(line, SPACES).size == 0;

	*grant = (struct token_grant){.hash = id_hash(token), .line = fault->line};
	for (struct bytes word = take_word(&line); word.size > 0; word = take_word(&line)) {
		fault->word++;
		fault->text = read_word(word, grant);
		if (fault->text)
			return false;
	}
	fault->word++;
	if (grant->header[0] != '\0') {
		buffer_append(&grant->secret, token);
		if (!adds_to_one_store(grant))
			fault->text = "hmac= needs exactly one permission, add:stream/NAME or add:pqueue/NAME, without *";
	} else if (!is_alone && !has_permission(grant)) {
		/* Otherwise a token whose permissions are commented out would allow everything. */
		fault->text = "a token with a name or a comment needs a permission; 'all' allows everything";
	}
	return !fault->text;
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
		if (bare_line == 0 && out->count > 0 && !has_permission(&out->grant[out->count - 1]))
			bare_line = fault->line;
	}
	/* Among other tokens, a heading would allow everything. */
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
	for (size_t i = 0; i < list->count; i++) {
		buffer_fini(&list->grant[i].permissions);
		buffer_fini(&list->grant[i].additions);
		buffer_fini_secret(&list->grant[i].secret);
	}
	memory_free(list->grant);
	*list = (struct token_list){.count = 0};
}

const struct token_grant *token_list_find(const struct token_list *list, struct bytes token)
{
	const struct id hash = id_hash(token);
	const struct token_grant *grant = token_list_find_hash(list, &hash);

	return grant && grant->header[0] == '\0' ? grant : NULL;
}

const struct token_grant *token_list_find_hash(const struct token_list *list, const struct id *hash)
{
	for (size_t i = 0; i < list->count; i++)
		if (id_equal_secret(hash, &list->grant[i].hash))
			return &list->grant[i];
	return NULL;
}

static bool any_grants(struct bytes permissions, enum access_verb verb, const struct access_target *target)
{
	while (permissions.size > 0)
		if (permission_grants(text_take(&permissions, " "), verb, target))
			return true;
	return false;
}

bool token_grants(const struct token_grant *grant, enum access_verb verb, const struct access_target *target)
{
	return any_grants(buffer_bytes(&grant->permissions), verb, target);
}

bool token_grants_add(const struct token_grant *grant, const struct access_target *target)
{
	return any_grants(buffer_bytes(&grant->additions), ACCESS_WRITE, target);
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

bool token_has_signed(const struct token_grant *grant, struct bytes body, struct bytes field)
{
	struct id given;

	field = text_trim(field, SPACES);
	(void)text_skip(&field, "sha256=");
	if (grant->secret.size == 0 || field.size != 2 * ID_SIZE || !bytes_get_hex(field, given.byte))
		return false;
	const struct id code = hmac_sha256(buffer_bytes(&grant->secret), body);

	return id_equal_secret(&code, &given);
}
