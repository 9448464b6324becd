/*
 * api_openapi.c - see api_openapi.h.
 */
#include "program/api/api_openapi.h"

#include <ctype.h>
#include <stdio.h>

#include "program/formats/json_put.h"
#include "program/api/api_framing.h"
#include "program/api/api_schema.h"
#include "node/version.h"

#define TEXT_SIZE 64
#define OBJECT "{'type':'object','additionalProperties':true}"
#define OBJECTS "{'type':'array','items':" OBJECT "}"

static const struct api_report {
	const char *path, *id, *summary, *type, *schema;
} reports[] = {
	{"/health", "health", "Check that the gateway reaches its network.", API_JSON_TYPE, OBJECT},
	{"/metrics", "metrics", "The gateway's Prometheus metrics.", "text/plain", "{'type':'string'}"},
	{"/v1/openapi.json", "openapi", "This document.", API_JSON_TYPE, OBJECT},
	{"/v1/status", "status", "The output of mosaik-status -j.", API_JSON_TYPE, OBJECT},
	{"/v1/graph" API_JSON_SUFFIX, "graph", "The output of mosaik-catalog graph -j.", API_JSON_TYPE, OBJECTS},
	{"/v1/locks" API_JSON_SUFFIX, "locks", "The output of mosaik-group locks -j.", API_JSON_TYPE, OBJECTS},
};

/* json: with single quotes in place of double quotes. It may leave brackets open. */
static void put_literal(struct buffer *out, const char *name, const char *json)
{
	json_put_name(out, name);
	for (; *json != '\0'; json++)
		*buffer_extend(out, 1) = *json == '\'' ? '"' : (uint8_t)*json;
}

static void put_names(const char *tag, const char *id, const char *summary, struct buffer *out)
{
	json_put_open(out, "tags", '[');
	json_put_text(out, NULL, tag);
	json_put_close(out, "]");
	json_put_text(out, "operationId", id);
	json_put_text(out, "summary", summary);
}

/* The schema of a success follows. */
static void open_responses(const char *type, struct buffer *out)
{
	put_literal(out, "responses", "{'200':{'description':'Success.','content':{");
	json_put_open(out, type, '{');
}

/* Also closes the operation and its path. */
static void close_responses(struct buffer *out)
{
	json_put_close(out, "}}}");
	put_literal(out, "default", "{'$ref':'#/components/responses/Failure'}");
	json_put_close(out, "}}}");
}

static void put_report(const struct api_report *report, struct buffer *out)
{
	put_literal(out, report->path, "{'get':{");
	put_names("gateway", report->id, report->summary, out);
	if (strcmp(report->id, "health") == 0)
		put_literal(out, "security", "[]");
	open_responses(report->type, out);
	put_literal(out, "schema", report->schema);
	close_responses(out);
}

/* Such as vecPushFront. */
static void name_operation(const char *kind, const char *verb, char out[TEXT_SIZE])
{
	size_t size = (size_t)snprintf(out, TEXT_SIZE, "%s", kind);

	for (const char *at = verb; *at != '\0' && size + 1 < TEXT_SIZE; at++)
		if (isalpha(*at))
			out[size++] = (char)(at == verb || !isalpha(at[-1]) ? toupper(*at) : *at);
	out[size] = '\0';
}

static void put_route(const char *kind, const struct api_route *route, struct buffer *schemas, struct buffer *out)
{
	bool ends = route->answer != API_GIVES_CHANGES;
	char id[TEXT_SIZE], text[2 * TEXT_SIZE];

	snprintf(text, sizeof text, "/v1/%s/{name}/%s%s", kind, route->name, ends ? API_JSON_SUFFIX : "");
	put_literal(out, text, "{'post':{'parameters':[{'$ref':'#/components/parameters/name'}");
	if (strcmp(route->name, API_ADD_RAW) == 0)
		put_literal(out, NULL, "{'name':'priority','in':'query','schema':{'type':'string','default':'0'}}");
	if (api_route_media(route) == API_TAKES_RAW)
		put_literal(out, NULL, "{'name':'headers','in':'query','schema':{'type':'string'}}");
	if (api_route_takes_key(route))
		put_literal(out, NULL, "{'name':'" API_KEY_HEADER "','in':'header','schema':{'type':'string'}}");
	json_put_close(out, "]");
	name_operation(kind, route->name, id);
	snprintf(text, sizeof text, "Works like mosaik-%s %s.", kind, route->name);
	put_names(kind, id, route->summary ? route->summary : text, out);
	if (api_route_media(route) != API_TAKES_JSON) {
		put_literal(out, "requestBody",
			"{'required':true,'content':{'application/octet-stream':"
			"{'schema':{'type':'string','format':'binary'}}}}");
	} else if (route->form.required | route->form.optional) {
		snprintf(text, sizeof text, "%c%sBody", toupper(id[0]), id + 1);
		api_schema_put_request(text, route, schemas);
		put_literal(out, "requestBody", route->form.required ? "{'required':true" : "{");
		put_literal(out, "content", "{'" API_JSON_TYPE "':{");
		api_schema_put_reference("schema", text, out);
		json_put_close(out, "}}}");
	}
	open_responses(ends ? API_JSON_TYPE : API_LINES_TYPE, out);
	api_schema_put_answer(route->answer, out);
	close_responses(out);
}

void api_openapi_put(struct buffer *out)
{
	struct buffer schemas = {0};

	put_literal(out, NULL,
		"{'openapi':'3.0.3','info':{'title':'mosaik gateway','version':'" MOSAIK_VERSION "',"
		"'description':'See mosaik-gateway(1). For bytes that are not UTF-8, NAME_b64 replaces the member NAME.'},"
		"'security':[{'token':[]},{'password':[]}],'paths':{");
	for (size_t i = 0; i < sizeof reports / sizeof *reports; i++)
		put_report(&reports[i], out);
	for (unsigned kind = 0; kind < API_KINDS; kind++)
		for (const struct api_route *route = api_routes(kind); route->name; route++)
			put_route(api_kind_name(kind), route, &schemas, out);
	json_put_close(out, "}");
	put_literal(out, "components",
		"{'securitySchemes':{'token':{'type':'http','scheme':'bearer'},"
		"'password':{'type':'http','scheme':'basic','description':'Any user, with a token as the password.'}},"
		"'parameters':{'name':{'name':'name','in':'path','required':true,'schema':{'type':'string'}}},"
		"'responses':{'Failure':{'description':'An error, a missing entry or a failed condition. "
		"A store that does not exist gives 404 with no-store, and one that is down 503 with no-replica.',"
		"'content':{'" API_ERROR_TYPE "':{'schema':{'$ref':'#/components/schemas/Problem'}}}}},'schemas':{");
	buffer_append(out, buffer_bytes(&schemas));
	api_schema_put_shared(out);
	json_put_close(out, "}}}\n");
	buffer_fini(&schemas);
}
