/*
 * second_network.c - see second_network.h.
 */
#include "program/session/second_network.h"

#include <errno.h>
#include <string.h>
#include <sys/stat.h>

#include "core/base/memory.h"
#include "io/locate/resolve.h"
#include "io/os/file.h"
#include "mesh/access/code.h"
#include "node/node.h"
#include "program/options/exit.h"
#include "program/options/network_file.h"

static constexpr size_t CODE_FILE_MAX = 16384; /* bytes of a code with its line ends and indentation */

/* The path may be a code that was given in place of its file, so it is checked before any message shows it. */
static void refuse_code_as_path(const char *option, const char *path)
{
	if (path && code_has_mark(bytes_of_text(path)))
		usage_error("%s takes a file, not a code; save the code in a private file, and use --into-code-file", option);
}

static void read_code(const char *path, struct common *out)
{
	struct buffer text = {};
	struct code code;
	struct stat about;
	int error = file_read_path(path, CODE_FILE_MAX, &text);

	if (error != 0)
		fail(EXIT_CONFIG, "code", NULL, "code file '%s': %s", network_file_shown(path),
			error == EFBIG ? "it is too large for a code" : strerror(error));
	const char *problem = code_parse(buffer_bytes(&text), CODE_JOIN, &code);

	buffer_fini_secret(&text);
	if (!problem && !resolve_accepts(code.addresses))
		problem = "its addresses are not HOST:PORT";
	if (problem)
		fail(EXIT_CONFIG, "code", NULL, "code file '%s': %s; 'mosaik key code' in that network prints a code", path,
			problem);
	if (stat(path, &about) == 0 && S_ISREG(about.st_mode) && (about.st_mode & (S_IROTH | S_IWOTH)) != 0)
		warn("all users of this host can access the code file '%s' and its network; run chmod o= on it", path);
	out->second_option = "--into-code-file";
	out->network_text = path;
	out->network = code.secret;
	out->secret_strength = SECRET_RANDOM;
	options_split_peers(code.addresses, &out->peers);
	memory_wipe(&code, sizeof code);
}

static void read_network_file(const char *path, struct common *out)
{
	struct buffer peers = {};

	out->second_option = "--into-network-file";
	out->network_text = out->network_file = path;
	out->network = network_file_read(path, &out->secret_strength);
	network_file_peers(path, NULL, &peers);
	if (peers.size > 0)
		options_split_peers((const char *)peers.data, &out->peers);
	buffer_fini(&peers);
}

/* Lists what is inherited, so that a new common option does not reach another network by default. */
static struct common inherit(const struct common *first)
{
	return (struct common){.has_network = true,
		.no_local = first->no_local,
		.hides_host = first->hides_host,
		.host_name = first->host_name,
		.wait = first->wait,
		.has_wait = first->has_wait,
		.framing = first->framing,
		.quiet = first->quiet,
		.verbose = first->verbose};
}

void second_network_read(struct second_network *second, const struct common *first, const struct second_network_files *files)
{
	struct common *common = &second->common;

	if (files->code_file && files->network_file)
		usage_error("--into-code-file and --into-network-file cannot be used together");
	refuse_code_as_path("--into-code-file", files->code_file);
	refuse_code_as_path("--into-network-file", files->network_file);
	*second = (struct second_network){.common = inherit(first)};
	if (files->code_file)
		read_code(files->code_file, common);
	if (files->network_file)
		read_network_file(files->network_file, common);
	if (!common->second_option || id_equal(&common->network, &first->network)) {
		options_free_texts(&common->peers);
		*common = *first;
	}
	common->bind_text = first->bind_text && options_any_port(first->bind_text, second->bind) ? second->bind : NULL;
	common->timeout = common->stats = MSEC_NEVER;
	common->has_timeout = true;
	common->ready_fd = UINT64_MAX;
	second->public_id = node_public_network(&common->network);
}

void second_network_fini(struct second_network *second)
{
	if (second_network_is_other(second))
		options_free_texts(&second->common.peers);
	memory_wipe(second, sizeof *second);
}
