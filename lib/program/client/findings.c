/*
 * findings.c - see findings.h.
 */
#include "program/client/findings.h"

#include "program/formats/json_put.h"

static void put_text(struct buffer *out, const char *name, const char *text)
{
	json_put_text(out, name, text && text[0] ? text : NULL);
}

void findings_put_json(const struct overview *overview, struct buffer *out)
{
	json_put_open(out, "problems", '[');
	for (size_t i = 0; i < overview->problems; i++) {
		json_put_open(out, NULL, '{');
		put_text(out, "problem", overview->problem[i].word);
		put_text(out, "severity", overview_verdict_word(overview->problem[i].verdict));
		put_text(out, "text", overview->problem[i].text);
		put_text(out, "advice", overview->problem[i].advice);
		json_put_close(out, "}");
	}
	json_put_close(out, "]");
	json_put_open(out, "notes", '[');
	for (size_t i = 0; i < overview->notes; i++) {
		json_put_open(out, NULL, '{');
		put_text(out, "note", overview->note[i].word);
		put_text(out, "text", overview->note[i].text);
		put_text(out, "advice", overview->note[i].advice);
		json_put_close(out, "}");
	}
	json_put_close(out, "]");
}
