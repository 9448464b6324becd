/*
 * page.c - see page.h. The assembler includes the files, so the Makefile lists them as prerequisites of this object.
 */
#include "cmd/mosaik-gateway/page.h"

#include <string.h>

/* Defines the symbol as the text of a file in page/, with a terminating NUL. */
#define EMBED(symbol, name) \
	__asm__(".pushsection .rodata\n" symbol ": .incbin \"cmd/mosaik-gateway/page/" name "\"\n.byte 0\n.popsection")

EMBED("page_html", "index.html");
EMBED("page_css", "page.css");
EMBED("page_js", "page.js");
extern const char page_html[], page_css[], page_js[];

static const struct {
	const char *path;
	const char *content_type;
	const char *text;
} files[] = {
	{"/", "text/html; charset=utf-8", page_html},
	{"/page.css", "text/css; charset=utf-8", page_css},
	{"/page.js", "text/javascript; charset=utf-8", page_js},
};

bool page_find(const char *path, struct page_file *file)
{
	for (size_t i = 0; i < sizeof files / sizeof *files; i++) {
		if (strcmp(path, files[i].path) != 0)
			continue;
		*file = (struct page_file){.content_type = files[i].content_type, .content = bytes_of_text(files[i].text)};
		return true;
	}
	return false;
}
