/*
 * page.h - the files of the status page, which are part of the program. They contain no data, so they need no token.
 */
#ifndef GATEWAY_PAGE_H
#define GATEWAY_PAGE_H

#include "core/base/bytes.h"

/* The value of Content-Security-Policy for every file. With Trusted Types, the browser refuses to parse a string as HTML. */
#define PAGE_SECURITY_POLICY \
	"default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self'; img-src data:; base-uri 'none'; " \
	"form-action 'none'; frame-ancestors 'none'; require-trusted-types-for 'script'"

struct page_file {
	const char *content_type;   /* static */
	struct bytes content;       /* static */
};

/* Finds the file for the path of a request, such as "/". Returns false if there is none. */
bool page_find(const char *path, struct page_file *file);

#endif
