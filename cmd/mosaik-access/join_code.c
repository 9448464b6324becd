/*
 * join_code.c - see join_code.h.
 */
#include "cmd/mosaik-access/join_code.h"

#include <string.h>

#include "cmd/mosaik-access/service_check.h"
#include "core/base/memory.h"
#include "io/locate/resolve.h"
#include "mesh/access/code.h"
#include "node/node.h"
#include "program/options/exit.h"
#include "program/options/notice.h"
#include "program/options/options.h"

static void refuse_other_network(const struct join_files *files, const struct id *secret)
{
	const struct id network = node_public_network(secret);

	if (id_is_zero(&files->existing) || id_equal(&files->existing, &network))
		return;
	if (files->place == JOIN_USER)
		fail(EXIT_CONFIG, "code", NULL,
			"'%s' has the secret of another network; to leave it and its stores, "
			"stop its daemon, and move that file and '%s' away",
			files->network.path, files->peers.path);
	fail(EXIT_CONFIG, "code", NULL, "'%s' has the secret of another network; %s", files->network.path,
		files->place == JOIN_SERVICE ? "remove that secret" : "name a new file");
}

/*
 * A daemon gets each address as a peer, so that it dials all of them. A lock client counts the lines of a peers file as
 * servers, and a code does not tell which addresses belong to one daemon, so there they stay one line.
 */
static void put_peers(const struct join_files *files, const char *addresses, struct buffer *out)
{
	buffer_append(out, bytes_of_text(addresses));
	buffer_append(out, bytes_of_text("\n"));
	for (size_t i = 0; files->place != JOIN_BESIDE && i < out->size; i++)
		if (out->data[i] == ',')
			out->data[i] = '\n';
}

bool join_code_is_complete(struct bytes text)
{
	struct code code;
	bool is_complete = code_parse(text, CODE_JOIN, &code) == NULL;

	memory_wipe(&code, sizeof code);
	return is_complete;
}

void join_code_run(const struct join_files *files, struct bytes text)
{
	struct buffer peers = {};
	char secret[ID_TEXT_SIZE];
	struct code code;
	const char *problem = code_parse(text, CODE_JOIN, &code);

	if (!problem && !resolve_accepts(code.addresses))
		problem = "its addresses are not HOST:PORT";
	if (problem)
		fail(EXIT_DATA, "code", NULL, "no valid code on stdin: %s", problem);
	refuse_other_network(files, &code.secret);
	id_format(&code.secret, secret);
	secret[ID_TEXT_SIZE - 1] = '\n';
	put_peers(files, code.addresses, &peers);
	join_files_write(files,
		&(struct join_content){.secret = bytes_of(secret, sizeof secret), .peers = buffer_bytes(&peers)});
	buffer_fini(&peers);
	memory_wipe(secret, sizeof secret);
	memory_wipe(&code, sizeof code);
	if (files->place == JOIN_SERVICE)
		service_check(files);
	else if (files->place == JOIN_USER)
		notice("wrote '%s'; to add this host to the pool, run: mosaik bootstrap --detach", files->peers.path);
	else
		notice("to use the network, give --network-file '%s' or set MOSAIK_NETWORK_FILE", files->network.path);
}
