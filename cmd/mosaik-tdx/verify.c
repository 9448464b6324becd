/*
 * verify.c - mosaik-tdx verify: a validator in the sense of runtime/validators.h. Status 1 is final, so it is used only where
 * the ticket is at fault. After any other failure, the node tries again.
 */
#include <dirent.h>
#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <time.h>

#include "cmd/mosaik-tdx/subcommands.h"
#include "program/options/exit.h"
#include "program/options/validator_rule.h"
#include "node/node.h"
#include "io/os/file.h"
#include "io/runtime/validators.h"
#include "io/tdx/tdx_verify.h"

#define WARN_BEFORE (INT64_C(7) * 86400)

static int64_t time_of(const char *text)
{
	int64_t seconds;
	char *end;

	if (!text)
		return time(NULL);
	if (tdx_time_parse(bytes_of_text(text), &seconds))
		return seconds;
	seconds = strtoll(text, &end, 10);
	if (end == text || *end != '\0' || seconds < 0 || seconds > TDX_TIME_MAX)
		usage_error("--at: '%s' is not a time such as 2025-07-01, 2025-07-01T12:00:00Z or 1751371200", text);
	return seconds;
}

/* A relative path in a policy starts at the policy's directory. */
static void resolve(const char *policy, const char *path, char out[PATH_MAX])
{
	const char *slash = strrchr(policy, '/');
	int prefix = slash && *path != '/' ? (int)(slash + 1 - policy) : 0;

	if (snprintf(out, PATH_MAX, "%.*s%s", prefix, policy, path) >= PATH_MAX)
		fail(EXIT_CONFIG, "tdx-policy", NULL, "policy '%s': a path is too long", policy);
}

static struct id read_root(const char *policy, const char *name)
{
	struct id fingerprint, intel = tdx_verify_intel_root();
	struct tdx_certificate *root;
	struct buffer file = {0};
	char path[PATH_MAX];
	struct bytes text;
	int error;

	if (!name)
		return intel;
	resolve(policy, name, path);
	error = file_read_path(path, TDX_COLLATERAL_FILE_MAX, &file);
	text = buffer_bytes(&file);
	root = tdx_certificate_next(&text);
	if (!root)
		root = tdx_certificate_from_der(buffer_bytes(&file));
	if (!root)
		fail(EXIT_CONFIG, "tdx-policy", NULL, "root '%s': %s", path,
			error != 0 ? strerror(error) : "not a certificate");
	fingerprint = tdx_certificate_fingerprint(root);
	tdx_certificate_free(root);
	buffer_fini(&file);
	if (!id_equal(&fingerprint, &intel))
		warn("policy '%s' trusts the root '%s' instead of Intel's; use this only for tests", policy, path);
	return fingerprint;
}

/* A file that is being fetched, or is no collateral at all, must not stop the use of the others. */
static void add_file(struct tdx_collateral *collateral, const char *directory, const char *name)
{
	struct buffer file = {0};
	char path[PATH_MAX];
	struct stat about;
	int error;

	if (*name == '.' || snprintf(path, sizeof path, "%s/%s", directory, name) >= (int)sizeof path ||
		stat(path, &about) != 0 || !S_ISREG(about.st_mode))
		return;
	error = file_read_path(path, TDX_COLLATERAL_FILE_MAX, &file);
	if (error != 0 || !tdx_collateral_add(collateral, buffer_bytes(&file)))
		warn("'%s' is ignored: %s", path, error != 0 ? strerror(error) : "it is not TDX collateral");
	buffer_fini(&file);
}

static struct tdx_collateral *read_collateral(const char *path)
{
	DIR *directory = opendir(path);
	struct tdx_collateral *collateral;

	if (!directory)
		fail(EXIT_CONFIG, "tdx-collateral", NULL, "collateral directory '%s': %s", path, strerror(errno));
	collateral = tdx_collateral_new();
	for (const struct dirent *entry = readdir(directory); entry; entry = readdir(directory))
		add_file(collateral, path, entry->d_name);
	closedir(directory);
	return collateral;
}

static struct tdx_result verify(const struct tdx_settings *settings, const struct tdx_verifier *verifier, struct bytes input)
{
	const char *network = getenv(VALIDATOR_NETWORK_VARIABLE), *hex = settings->report_data;
	uint8_t report_data[TDX_REPORT_DATA_SIZE];
	struct tdx_subject subject;

	if (hex) {
		if (strlen(hex) != 2 * sizeof report_data || !bytes_get_hex(bytes_of_text(hex), report_data))
			usage_error("--report-data needs 128 hex digits");
		return tdx_verify_quote(verifier, input, report_data);
	}
	if (!settings->subject)
		usage_error("verify needs --subject PEER for a ticket, or --report-data HEX for a bare quote");
	subject.peer = options_peer(settings->subject);
	if (settings->common.has_network || !network || id_from_hex(network, &subject.network) != OK) {
		options_require_network(&settings->common);
		subject.network = node_public_network(&settings->common.network);
	}
	return tdx_verify_ticket(verifier, input, &subject);
}

static int report_refusal(const struct tdx_result *result, const char *collateral)
{
	const char *word = tdx_fault_word(result->fault), *text = tdx_fault_text(result->fault);
	char fmspc[2 * TDX_FMSPC_SIZE + 1] = "";

	if (tdx_fault_is_of_collateral(result->fault)) {
		bytes_put_hex(fmspc, bytes_of(result->platform.fmspc, TDX_FMSPC_SIZE));
		report("tdx-collateral", NULL, "%s: %s; fetch the collateral for FMSPC %s into '%s'", word, text, fmspc,
			collateral);
		return EXIT_CONFIG;
	}
	if (result->fault == TDX_TCB_STATUS)
		printf("%s: %s, %s\n", word, text, tdx_status_name(result->status));
	else if (result->fault == TDX_ATTRIBUTES)
		printf("%s: %s: bit %d\n", word, text, __builtin_ctzll(result->wrong_attributes));
	else
		printf("%s: %s\n", word, text);
	return result->fault == TDX_EARLY ? EXIT_TEMPORARY : EXIT_NO;
}

int verify_run(const struct tdx_call *call)
{
	const struct tdx_settings *settings = call->settings;
	const char *policy_path = call->operand;
	struct bytes input = call->input;
	struct tdx_policy policy;
	struct tdx_verifier verifier = {.policy = &policy, .at = time_of(settings->at)};
	char directory[PATH_MAX] = "", time[TIME_TEXT_SIZE];
	struct tdx_collateral *collateral = NULL;
	struct tdx_result result;

	validator_rule_read_policy(policy_path, &policy);
	verifier.root = read_root(policy_path, policy.root);
	if (policy.collateral) {
		resolve(policy_path, policy.collateral, directory);
		verifier.collateral = collateral = read_collateral(directory);
	}
	result = verify(settings, &verifier, input);
	tdx_collateral_free(collateral);
	tdx_policy_fini(&policy);
	if (result.fault != TDX_OK)
		return report_refusal(&result, directory);
	if (*directory && result.collateral_expires - verifier.at <= WARN_BEFORE)
		warn("the collateral in '%s' expires at %s; fetch it again", directory,
			show_time(result.collateral_expires, time));
	if (settings->report_data)
		printf("%s\n", *directory ? tdx_status_name(result.status) : "unchecked");
	else
		printf("%lld\n", (long long)result.expires);
	return EXIT_YES;
}
