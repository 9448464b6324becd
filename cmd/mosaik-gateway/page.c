/*
 * page.c - see page.h.
 */
#include "cmd/mosaik-gateway/page.h"

#include <string.h>

static const unsigned char page_html[] = {
#embed "page/index.html"
};
static const unsigned char page_css[] = {
#embed "page/page.css"
};
static const unsigned char page_js[] = {
#embed "page/page.js"
};

static const struct {
	const char *path;
	const char *content_type;
	struct bytes content;
} files[] = {
	{"/", "text/html; charset=utf-8", {page_html, sizeof page_html}},
	{"/page.css", "text/css; charset=utf-8", {page_css, sizeof page_css}},
	{"/page.js", "text/javascript; charset=utf-8", {page_js, sizeof page_js}},
};

bool page_find(const char *path, struct page_file *file)
{
	for (size_t i = 0; i < sizeof files / sizeof *files; i++) {
		if (strcmp(path, files[i].path) != 0)
			continue;
		*file = (struct page_file){.content_type = files[i].content_type, .content = files[i].content};
		return true;
	}
	return false;
}
