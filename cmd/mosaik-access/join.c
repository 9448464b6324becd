/*
 * join.c - uses an invitation, and writes the network file, the peers file and the host file.
 *
 * The new key is stored before it is used, and the host file is written last. An interrupted join can therefore be repeated,
 * and an existing host file means that it has finished.
 */
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <libgen.h>
#include <limits.h>
#include <stdio.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "access/host_file.h"
#include "access/invitation.h"
#include "base/check.h"
#include "base/memory.h"
#include "cmd/mosaik-access/subcommands.h"
#include "cmd/options/exit.h"
#include "cmd/options/network_file.h"
#include "cmd/options/notice.h"
#include "cmd/options/key_file.h"
#include "keys/key.h"
#include "local/local.h"
#include "locate/resolve.h"
#include "node/node.h"
#include "os/file.h"
#include "os/host.h"
#include "runtime/bare_links.h"

#define INPUT_MAX 8192
#define ANSWER_TIMEOUT 4000   /* msec */
#define FLUSH_TIMEOUT 2000    /* msec */
#define SUFFIX_MAX 32

struct join_state {
	const struct common *common;
	const char *path;       /* of the network file */
	char key_path[PATH_MAX];
	struct id network;      /* the public id of an existing network file; zero: there is none */
	struct keypair key;
	int key_lock;
	bool keeps_key;         /* an inviter may have recorded it */
	struct invitation invitation;
	struct bare_links *links;
	msec timeout;
};

static const char *const hints[] = {
	"'mosaik access invite' must still be running, and its UDP port must be reachable from here",
	"behind a firewall or NAT, give invite the options -b and --advertise", NULL};

/* Stops after a complete line, because a terminal sends no end of file. */
static void read_invitation(struct invitation *invitation)
{
	uint8_t text[INPUT_MAX];
	size_t size = 0;
	bool is_terminal = isatty(STDIN_FILENO);

	if (is_terminal)
		notice("paste the invitation, and press Enter");
	while (size < sizeof text) {
		ssize_t got = read(STDIN_FILENO, text + size, sizeof text - size);

		if (got < 0 && errno != EINTR)
			fail(EXIT_IO, "invitation", NULL, "cannot read the invitation from stdin: %s", strerror(errno));
		size += got > 0 ? (size_t)got : 0;
		if (got == 0 ||
			(got > 0 && text[size - 1] == '\n' &&
				(is_terminal || invitation_parse(bytes_of(text, size), invitation) == NULL)))
			break;
	}
	const char *problem = invitation_parse(bytes_of(text, size), invitation);
	memory_wipe(text, sizeof text);
	if (!problem && !resolve_accepts(invitation->addresses))
		problem = "the address at its end is not HOST:PORT";
	if (problem)
		fail(EXIT_DATA, "invitation", NULL, "no valid invitation on stdin: %s", problem);
}

static void refuse_existing_host_file(const struct join_state *join)
{
	char path[PATH_MAX];
	struct stat about;

	(void)snprintf(path, sizeof path, "%s.host", join->path);
	if (lstat(path, &about) == 0)
		fail(EXIT_CONFIG, "invitation", NULL,
			"'%s' exists; to replace it, move it away first. The invitation was not used", path);
}

/* Also shows that the directory is writable, before the invitation is used. */
static void take_key(struct join_state *join)
{
	(void)snprintf(join->key_path, sizeof join->key_path, "%s.joining", join->path);
	key_random(&join->key);
	if (key_save(join->key_path, &join->key) != OK) {
		if (errno != EEXIST)
			fail(EXIT_IO, "storage", NULL, "cannot create '%s': %s; the invitation was not used", join->key_path,
				strerror(errno));
		join->keeps_key = true;
	}
	join->key_lock = key_file_lock(join->key_path);
	if (join->key_lock < 0 && errno != EWOULDBLOCK && errno != ENOENT)
		fail(EXIT_IO, "storage", NULL, "cannot lock '%s' on its file system: %s; the invitation was not used",
			join->key_path, strerror(errno));
	if (join->key_lock < 0)
		fail(EXIT_TEMPORARY, "invitation", NULL, "another join is writing '%s'", join->path);
	if (key_load(join->key_path, &join->key) != OK)
		fail(EXIT_CONFIG, "invitation", NULL, "'%s' of an earlier join is damaged or not private; delete it",
			join->key_path);
}

static void write_file(const struct join_state *join, const char *suffix, struct bytes content)
{
	char directory[PATH_MAX], base[PATH_MAX], name[PATH_MAX + SUFFIX_MAX], temporary[PATH_MAX + SUFFIX_MAX];

	(void)snprintf(directory, sizeof directory, "%s", join->path);
	(void)snprintf(base, sizeof base, "%s", join->path);
	const char *stem = basename(base);
	(void)snprintf(name, sizeof name, "%s%s", stem, suffix);
	(void)snprintf(temporary, sizeof temporary, "%s.joining.tmp", stem);
	int error = file_replace(dirname(directory),
		&(struct file_replacement){.name = name,
			.temporary = temporary,
			.mode = 0600,
			.is_synced = true,
			.content = content});
	if (error != 0)
		fail(EXIT_IO, "storage", NULL, "cannot write '%s%s': %s; repeat this command while invite is still waiting",
			join->path, suffix, strerror(error));
}

/* For the inviter, a loopback address means its own host. */
static void put_peer(struct buffer *out, struct bytes peer, const struct address *inviter)
{
	char text[INVITATION_PEER_MAX + 1] = "";
	struct dial dial;

	memcpy(text, peer.data, peer.size);
	bool is_loopback = strncmp(text, "localhost:", strlen("localhost:")) == 0;
	if (is_loopback)
		is_loopback = host_parse_bind(strchr(text, ':'), &dial.address[0]) == OK;
	else
		is_loopback = local_parse_token(text, &dial) == OK && address_is_loopback(&dial.address[0]);
	if (is_loopback && !address_is_loopback(inviter) && inviter->port != 0) {
		memcpy(dial.address[0].ip, inviter->ip, sizeof inviter->ip);
		address_format(&dial.address[0], text);
	}
	buffer_append(out, bytes_of_text(text));
	buffer_append(out, bytes_of_text("\n"));
}

static bool is_valid_grant(const struct join_state *join, const struct invitation_message *grant, struct bytes host_text)
{
	struct id network = node_public_network(&grant->network);
	struct host_certificate certificate;
	struct host_file_problem problem;
	struct host_file file = {0};
	bool is_valid = host_file_parse(&crypto_ed25519, host_text, &file, &problem) == OK &&
		host_certificate_decode(grant->certificate, &certificate) == OK && id_equal(&certificate.network, &network) &&
		(id_is_zero(&join->network) || id_equal(&join->network, &network));

	host_file_fini(&file);
	return is_valid;
}

static void store(const struct join_state *join, const struct invitation_message *grant, const struct address *inviter)
{
	struct buffer host = {0}, peers = {0};
	char secret[ID_TEXT_SIZE];

	host_file_put(&host, &join->key, grant->certificate, grant->policy);
	if (!is_valid_grant(join, grant, buffer_bytes(&host)))
		fail(EXIT_PROTOCOL, "invitation", NULL, "the inviter sent an invalid certificate; nothing was stored");
	id_format(&grant->network, secret);
	secret[ID_TEXT_SIZE - 1] = '\n';
	if (id_is_zero(&join->network))
		write_file(join, "", bytes_of(secret, sizeof secret));
	buffer_append(&peers, bytes_of_text(PEERS_FILE_HEADER));
	for (size_t i = 0; i < grant->peer_count; i++)
		put_peer(&peers, grant->peer[i], inviter);
	if (grant->peer_count > 0)
		write_file(join, PEERS_FILE_SUFFIX, buffer_bytes(&peers));
	write_file(join, ".host", buffer_bytes(&host));
	memory_wipe(secret, sizeof secret);
	memory_wipe(host.data, host.size);
	buffer_fini(&host);
	buffer_fini(&peers);
}

static void announce(const struct join_state *join, const struct invitation_message *grant)
{
	struct host_certificate certificate;
	char key[ID_TEXT_SIZE];

	id_format(&join->key.public_key, key);
	if (host_certificate_decode(grant->certificate, &certificate) == OK)
		notice("joined as '%s', serial %" PRIu32 ", with the key %s", certificate.name, certificate.serial, key);
	notice("to use the network, give --network-file '%s' or set MOSAIK_NETWORK_FILE%s", join->path,
		grant->peer_count > 0 ? "" : ", and name a peer with -p");
}

static int take_answer(struct join_state *join, const struct bare_event *event)
{
	struct invitation_message answer;

	if (invitation_decode(blob_bytes(event->message), &answer) != OK ||
		(answer.kind != INVITATION_GRANT && answer.kind != INVITATION_REFUSAL)) {
		report("invitation", NULL, "the inviter sent a malformed message");
		return EXIT_PROTOCOL;
	}
	if (answer.kind == INVITATION_REFUSAL && answer.refusal == INVITATION_OTHER_NETWORK) {
		report("invitation", NULL,
			"'%s' has the secret of another network; name a new file. The invitation is still valid", join->path);
		return EXIT_CONFIG;
	}
	if (answer.kind == INVITATION_REFUSAL) {
		report("invitation", NULL, "another host has already used this invitation; tell the administrator");
		return EXIT_REFUSED;
	}
	store(join, &answer, &event->from);
	join->keeps_key = false;
	bare_links_send(join->links, event->link, invitation_encode(&(struct invitation_message){.kind = INVITATION_STORED}));
	announce(join, &answer);
	return EXIT_YES;
}

static int request_grant(struct join_state *join, const struct dial *inviter, msec deadline)
{
	const struct invitation_message request = {.kind = INVITATION_REQUEST, .network = join->network};
	bool kept_key = join->keeps_key;

	(void)bare_links_connect(join->links, inviter);
	struct bare_event event = bare_links_wait(join->links, deadline);
	if (event.kind == BARE_LINKED) {
		join->keeps_key = true;
		bare_links_send(join->links, event.link, invitation_encode(&request));
		event = bare_links_wait(join->links, deadline);
	}
	if (event.kind != BARE_MESSAGE) {
		report("invitation", hints,
			"no answer from %s: the invitation is used or expired, or its host cannot be reached",
			join->invitation.addresses);
		return EXIT_UNAVAILABLE;
	}
	join->keeps_key = kept_key;
	int status = take_answer(join, &event);
	blob_drop(event.message);
	return status;
}

static int contact_inviter(struct join_state *join)
{
	const char *bind_text = join->common->bind_text ? join->common->bind_text : "*:0";
	struct dial inviter = {.peer = join->invitation.inviter};
	struct address bind;

	if (host_parse_bind(bind_text, &bind) != OK)
		usage_error("-b '%s' is not an address (HOST:PORT)", bind_text);
	if (bare_links_open(&join->invitation.secret, &join->key, &bind, &join->links) != OK)
		fail(EXIT_SYSTEM, "bind", NULL, "cannot open a UDP socket on %s: %s", bind_text, strerror(errno));
	msec deadline = msec_after(bare_links_now(join->links), join->timeout);
	struct resolve_search found = resolve_search(join->invitation.addresses, msec_min(join->timeout, 10 * ANSWER_TIMEOUT));
	int status = EXIT_UNAVAILABLE;
	for (size_t i = 0; i < found.count; i++)
		dial_add(&inviter, &found.address[i]);
	memory_free(found.address);
	if (inviter.count > 0)
		status = request_grant(join, &inviter, deadline);
	else
		report("invitation", NULL, "cannot resolve '%s': %s", join->invitation.addresses, found.why);
	bare_links_close(join->links, status == EXIT_YES ? FLUSH_TIMEOUT : 0);
	return status;
}

int join_run(const struct access_settings *settings, char **operand)
{
	struct join_state join = {.common = &settings->common,
		.path = operand[0],
		.timeout = settings->common.has_timeout ? settings->common.timeout : ANSWER_TIMEOUT};
	bool is_word;

	ASSERT(join.path != NULL);
	for (char **word = operand; *word; word++) {
		if (strstr(*word, INVITATION_PREFIX) || word > operand) {
			options_hide(*word);
			usage_error("give the invitation on stdin, where others cannot see it; the operand is a new file");
		}
	}
	if (strlen(join.path) >= PATH_MAX - SUFFIX_MAX || join.path[strlen(join.path) - 1] == '/')
		usage_error("'%s' is not the path of a file", join.path);
	refuse_existing_host_file(&join);
	if (access(join.path, F_OK) == 0) {
		struct id secret = network_file_read(join.path, &is_word);

		join.network = node_public_network(&secret);
	}
	notice_enable();
	read_invitation(&join.invitation);
	take_key(&join);
	refuse_existing_host_file(&join);   /* another join may have finished while we read */
	int status = contact_inviter(&join);
	if (!join.keeps_key)
		(void)unlink(join.key_path);
	close(join.key_lock);
	memory_wipe(&join, sizeof join);
	return status;
}
