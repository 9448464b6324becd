/*
 * http_head.c - see http_head.h.
 */
#include "core/wire/http_head.h"

#include <string.h>

#define DIGITS "0123456789"
#define ALPHANUMERIC DIGITS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"
#define TOKEN ALPHANUMERIC "!#$%&'*+-.^_`|~" /* RFC 9110, section 5.6.2 */
#define HOST_NAME ALPHANUMERIC "-._~%!$&'()*+,;=" /* RFC 3986, section 3.2.2 */

static bool consists_of(const char *text, const char *characters)
{
	return text[strspn(text, characters)] == '\0';
}

/* Ignores the case of `text`. The prefix is in lower case. */
static bool starts_with(const char *text, const char *prefix)
{
	for (; *prefix; text++, prefix++)
		if ((*text >= 'A' && *text <= 'Z' ? *text - 'A' + 'a' : *text) != *prefix)
			return false;
	return true;
}

static bool is_word(const char *text, const char *word)
{
	return starts_with(text, word) && text[strlen(word)] == '\0';
}

/* libmicrohttpd 0.9 leaves the white space after a value. */
static bool is_padded_word(const char *text, const char *word)
{
	return starts_with(text, word) && consists_of(text + strlen(word), " \t");
}

static void refuse(struct http_head *head, unsigned status, const char *fault)
{
	head->status = status;
	head->fault = fault;
}

/* Returns whether the first `size` bytes of `text` are a host with an optional port. */
static bool copy_host(struct http_head *head, const char *text, size_t size)
{
	const char *rest = head->host;

	if (size >= sizeof head->host)
		return false;
	memcpy(head->host, text, size);
	head->host[size] = '\0';
	if (*rest == '[') {
		rest += 1 + strspn(rest + 1, HOST_NAME ":");
		if (*rest++ != ']')
			return false;
	} else {
		rest += strspn(rest, HOST_NAME);
	}
	return *rest == '\0' || (*rest == ':' && consists_of(rest + 1, DIGITS));
}

static void read_target(struct http_head *head, const char *target)
{
	head->path = target;
	if (!starts_with(target, "http://") && !starts_with(target, "https://"))
		return;
	const char *host = strchr(target, '/') + 2;
	size_t size = strcspn(host, "/");

	head->path = host[size] == '/' ? host + size : "/";
	if (size == 0 || !copy_host(head, host, size))
		refuse(head, 400, "the host in the URL is invalid");
}

static void check_coding(struct http_head *head, bool is_version_1_0)
{
	const char *comma = strrchr(head->coding, ',');

	if (head->length)
		refuse(head, 400, "a request must not have both Content-Length and Transfer-Encoding");
	else if (is_version_1_0)
		refuse(head, 400, "Transfer-Encoding needs HTTP/1.1");
	else if (!is_word(comma ? comma + strspn(comma, ", \t") : head->coding, "chunked"))
		refuse(head, 400, "Transfer-Encoding must be chunked");
	else if (comma)
		refuse(head, 501, "the only supported Transfer-Encoding is chunked");
}

void http_head_add_field(struct http_head *head, const char *name, const char *value)
{
	if (*name == '\0' || !consists_of(name, TOKEN)) {
		refuse(head, 400, "the name of a header has a space or another invalid character");
	} else if (is_word(name, "host")) {
		size_t size = strcspn(value, " \t");

		if (head->host_field || !consists_of(value + size, " \t") || !copy_host(head, value, size))
			refuse(head, 400, "a request must have one Host header, of the form HOST[:PORT]");
		head->host_field = value;
	} else if (is_word(name, "content-length")) {
		if (*value == '\0' || !consists_of(value, DIGITS) || (head->length && strcmp(head->length, value) != 0))
			refuse(head, 400, "Content-Length must be a single number");
		head->length = value;
	} else if (is_word(name, "transfer-encoding")) {
		if (head->coding)
			refuse(head, 400, "a request must have at most one Transfer-Encoding header");
		head->coding = value;
	} else if (is_word(name, "content-encoding") && !is_padded_word(value, "") && !is_padded_word(value, "identity")) {
		if (head->is_gzip || !(is_padded_word(value, "gzip") || is_padded_word(value, "x-gzip")))
			refuse(head, 415, "the only supported Content-Encoding is gzip");
		head->is_gzip = true;
	}
}

void http_head_refuse_fold(struct http_head *head)
{
	refuse(head, 400, "a header must not continue on a second line");
}

void http_head_finish(struct http_head *head, const char *target, bool is_version_1_0)
{
	read_target(head, target);
	if (!head->host_field && !is_version_1_0)
		refuse(head, 400, "the Host header is missing");
	if (head->coding && !head->fault)
		check_coding(head, is_version_1_0);
}
