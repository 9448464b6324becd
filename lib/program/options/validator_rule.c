/*
 * validator_rule.c - see validator_rule.h.
 */
#include "program/options/validator_rule.h"

#include <errno.h>
#include <limits.h>

#include "program/options/exit.h"
#include "program/options/options.h"
#include "io/os/file.h"
#include "io/os/program_path.h"
#include "io/runtime/validators.h"

#define COMMAND_PREFIX "cmd:"
#define TDX_PREFIX "tdx:"
#define TDX_PROGRAM "mosaik-tdx"

static const char *after(const char *text, const char *prefix)
{
	return strncmp(text, prefix, strlen(prefix)) == 0 ? text + strlen(prefix) : NULL;
}

static struct ticket_rule *command_rule(const char *path, const char *name)
{
	char found[PATH_MAX];

	if (!strchr(path, '/')) {
		if (!program_path_search(path, found))
			fail(EXIT_CONFIG, "validator", NULL, "validator '%s' is not in PATH; for a file here, write cmd:./%s",
				path, path);
		path = found;
	} else if (!program_path_is_executable(path)) {
		fail(EXIT_CONFIG, "validator", NULL, "cannot run validator '%s': %s", path, strerror(errno));
	}
	return validators_rule_new((const char *const[]){path, NULL}, name);
}

static struct ticket_rule *tdx_rule(const char *path, const char *name)
{
	struct tdx_policy policy;
	char program[PATH_MAX];

	validator_rule_read_policy(path, &policy);
	tdx_policy_fini(&policy);
	if (!program_path_beside_us(TDX_PROGRAM, program) && !program_path_search(TDX_PROGRAM, program))
		fail(EXIT_CONFIG, "validator", NULL, "the rule tdx:%s needs " TDX_PROGRAM ", which is not in PATH", path);
	return validators_rule_new((const char *const[]){program, "verify", "--", path, NULL}, name);
}

bool validator_rule_is(const char *source)
{
	return after(source, COMMAND_PREFIX) || after(source, TDX_PREFIX);
}

struct ticket_rule *validator_rule_new(const char *source, const char *name)
{
	const char *path = strchr(source, ':') + 1;

	ASSERT(validator_rule_is(source));
	if (*path == '\0')
		usage_error("--require-ticket: '%s' needs a path", source);
	if (!name)
		usage_error("--require-ticket: '%s' needs a name that is the same on every node; add ,id=NAME", source);
	return after(source, TDX_PREFIX) ? tdx_rule(path, name) : command_rule(path, name);
}

void validator_rule_read_policy(const char *path, struct tdx_policy *out)
{
	struct tdx_policy_problem problem;
	struct buffer text = {0};
	int error = file_read_path(path, TDX_POLICY_FILE_MAX, &text);
	bool is_valid;

	if (error != 0)
		fail(EXIT_CONFIG, "tdx-policy", NULL, "cannot read policy '%s': %s", path, strerror(error));
	is_valid = tdx_policy_parse(buffer_bytes(&text), out, &problem);
	buffer_fini(&text);
	if (!is_valid && problem.line > 0)
		fail(EXIT_CONFIG, "tdx-policy", NULL, "policy '%s', line %zu: %s", path, problem.line, problem.text);
	if (!is_valid)
		fail(EXIT_CONFIG, "tdx-policy", NULL, "policy '%s': %s", path, problem.text);
}
