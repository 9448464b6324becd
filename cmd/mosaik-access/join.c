/*
 * join.c - uses an invitation, and writes the files of join_files.h. It passes a code on to join_code.h.
 *
 * The new key is stored before it is used, and the host file is written last. An interrupted join can therefore be repeated,
 * and an existing host file means that it has finished.
 */
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "mesh/access/code.h"
#include "mesh/access/host_file.h"
#include "mesh/access/invitation.h"
#include "core/base/memory.h"
#include "core/base/text.h"
#include "cmd/mosaik-access/join_code.h"
#include "cmd/mosaik-access/service_check.h"
#include "cmd/mosaik-access/subcommands.h"
#include "program/options/exit.h"
#include "program/options/host_config.h"
#include "program/options/notice.h"
#include "program/options/key_file.h"
#include "io/keys/key.h"
#include "io/local/local.h"
#include "io/locate/resolve.h"
#include "node/node.h"
#include "io/os/file.h"
#include "io/os/host.h"
#include "io/runtime/bare_links.h"

#define INPUT_MAX 8192
#define ANSWER_TIMEOUT 4000   /* msec */
#define FLUSH_TIMEOUT 2000    /* msec */

struct join_state {
	const struct common *common;
	struct join_files files;
	char key_path[PATH_MAX + JOIN_SUFFIX_MAX];
	struct keypair key, users_key;
	int key_lock;
	bool keeps_key;         /* an inviter may have recorded it */
	struct invitation invitation;
	struct bare_links *links;
	msec timeout;
};

static const char *const hints[] = {
	"'mosaik access invite' must still be running, and its UDP port must be reachable from here",
	"behind a firewall or NAT, give invite the options -b and --advertise", NULL};

/* A terminal sends no end of file. There, an invitation is one line, and an empty line ends a wrapped code. */
static bool is_complete(struct bytes text, bool is_terminal)
{
	struct invitation invitation;

	if (!text_ends_with(text, "\n"))
		return false;
	if (code_has_mark(text))
		return join_code_is_complete(text) || (is_terminal && text_ends_with(text, "\n\n"));
	bool is_valid = invitation_parse(text, &invitation) == NULL;

	memory_wipe(&invitation, sizeof invitation);
	return is_terminal || is_valid;
}

static struct bytes read_input(uint8_t text[INPUT_MAX])
{
	size_t size = 0;
	bool is_terminal = isatty(STDIN_FILENO);

	if (is_terminal)
		notice("paste the invitation or code, and press Enter");
	while (size < INPUT_MAX) {
		ssize_t got = read(STDIN_FILENO, text + size, INPUT_MAX - size);

		if (got < 0 && errno != EINTR)
			fail(EXIT_IO, "invitation", NULL, "cannot read the invitation from stdin: %s", strerror(errno));
		size += got > 0 ? (size_t)got : 0;
		if (got == 0 || (got > 0 && is_complete(bytes_of(text, size), is_terminal)))
			break;
		if (got > 0 && is_terminal)
			notice("the code is incomplete; paste the rest, or press Enter");
	}
	return bytes_of(text, size);
}

static void parse_invitation(struct bytes text, struct invitation *invitation)
{
	const char *problem = invitation_parse(text, invitation);

	if (!problem && !resolve_accepts(invitation->addresses))
		problem = "the address at its end is not HOST:PORT";
	if (problem)
		fail(EXIT_DATA, "invitation", NULL, "no valid invitation on stdin: %s", problem);
}

static _Noreturn void fail_exists(const char *path)
{
	fail(EXIT_CONFIG, "invitation", NULL, "'%s' exists; to replace it, move it away first. The invitation was not used",
		path);
}

static void refuse_existing_host_file(const struct join_state *join)
{
	struct stat about;

	if (lstat(join->files.host.path, &about) == 0)
		fail_exists(join->files.host.path);
}

/* Only the file that an interrupted run of this join has written may be replaced. */
static void refuse_existing_users_file(const struct join_state *join)
{
	const char *path = join->files.users.path;
	struct host_file_problem problem;
	struct host_file file = {0};
	struct buffer text = {0};
	struct stat about;

	if (!join->invitation.has_users || lstat(path, &about) != 0)
		return;
	bool is_ours = S_ISREG(about.st_mode) && file_read_path(path, HOST_FILE_SIZE_MAX, &text) == 0 &&
		host_file_parse(NULL, buffer_bytes(&text), &file, &problem) == OK &&
		id_equal(&file.part[0].key.public_key, &join->users_key.public_key);
	host_file_fini(&file);
	if (text.size > 0)
		memory_wipe(text.data, text.size);
	buffer_fini(&text);
	if (is_ours)
		return;
	if (!join->keeps_key)
		(void)unlink(join->key_path);
	fail_exists(path);
}

/* Also shows that the directory is writable, before the invitation is used. */
static void take_key(struct join_state *join)
{
	(void)snprintf(join->key_path, sizeof join->key_path, "%s.joining", join->files.network.path);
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
		fail(EXIT_TEMPORARY, "invitation", NULL, "another join is writing '%s'", join->files.network.path);
	if (key_load(join->key_path, &join->key) != OK)
		fail(EXIT_CONFIG, "invitation", NULL, "'%s' of an earlier join is damaged or not private; delete it",
			join->key_path);
}

/* A repeated join needs the same key, and the users must not learn the daemon's key from theirs. */
static void derive_users_key(struct join_state *join)
{
	struct id seed;

	memcpy(seed.byte, join->key.seed, SEED_SIZE);
	seed = id_derive(&seed, bytes_of_text("users' host key"));
	memcpy(join->users_key.seed, seed.byte, SEED_SIZE);
	crypto_ed25519.derive(&join->users_key);
	memory_wipe(&seed, sizeof seed);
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
		(id_is_zero(&join->files.existing) || id_equal(&join->files.existing, &network));

	host_file_fini(&file);
	return is_valid;
}

static void store(const struct join_state *join, const struct invitation_message *grant, const struct address *inviter)
{
	struct buffer host = {0}, users = {0}, peers = {0};
	char secret[ID_TEXT_SIZE];

	host_file_put(&host, &join->key, grant->certificate, grant->policy);
	if (grant->users_certificate.size > 0)
		host_file_put(&users, &join->users_key, grant->users_certificate, grant->policy);
	if (!is_valid_grant(join, grant, buffer_bytes(&host)) || (users.size > 0) != join->invitation.has_users ||
		(users.size > 0 && !is_valid_grant(join, grant, buffer_bytes(&users))))
		fail(EXIT_PROTOCOL, "invitation", NULL, "the inviter sent an invalid certificate; nothing was stored");
	id_format(&grant->network, secret);
	secret[ID_TEXT_SIZE - 1] = '\n';
	for (size_t i = 0; i < grant->peer_count; i++)
		put_peer(&peers, grant->peer[i], inviter);
	join_files_write(&join->files,
		&(struct join_content){.secret = bytes_of(secret, sizeof secret),
			.host = buffer_bytes(&host),
			.users = buffer_bytes(&users),
			.peers = buffer_bytes(&peers)});
	if (users.size > 0)
		memory_wipe(users.data, users.size);
	buffer_fini(&users);
	memory_wipe(secret, sizeof secret);
	buffer_fini_secret(&host);
	buffer_fini(&peers);
}

static void announce(const struct join_state *join, const struct invitation_message *grant)
{
	struct host_certificate certificate;
	char key[ID_TEXT_SIZE];

	id_format(&join->key.public_key, key);
	if (host_certificate_decode(grant->certificate, &certificate) == OK)
		notice("joined as '%s', serial %" PRIu32 ", with the key %s", certificate.name, certificate.serial, key);
	if (grant->users_certificate.size > 0)
		notice("the users' host file is '%s'", join->files.users.path);
	if (join->files.place != JOIN_SERVICE)
		notice("to use the network, give --network-file '%s' or set MOSAIK_NETWORK_FILE%s", join->files.network.path,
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
		report("invitation", NULL, "'%s' has the secret of another network; %s. The invitation is still valid",
			join->files.network.path, join->files.place == JOIN_SERVICE ? "remove that secret" : "name a new file");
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
	const struct invitation_message request = {.kind = INVITATION_REQUEST,
		.network = join->files.existing,
		.users_key = join->users_key.public_key};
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

static int use_invitation(struct join_state *join)
{
	join_files_check(&join->files, join->invitation.has_users);
	take_key(join);
	if (join->invitation.has_users)
		derive_users_key(join);
	refuse_existing_host_file(join);   /* another join may have finished while we read */
	refuse_existing_users_file(join);
	int status = contact_inviter(join);
	if (!join->keeps_key)
		(void)unlink(join->key_path);
	close(join->key_lock);
	if (status == EXIT_YES && join->files.place == JOIN_SERVICE)
		service_check(&join->files);
	return status;
}

static void check_operands(const struct access_settings *settings, char **operand)
{
	const char *obstacle = host_config_user()->obstacle;

	for (char **word = operand; *word; word++) {
		if (strstr(*word, INVITATION_PREFIX) || strstr(*word, CODE_PREFIX) || strstr(*word, CODE_SUFFIX) ||
			word > operand) {
			options_hide(*word);
			usage_error(
				"give the invitation or code on stdin, where others cannot see it; the operand is a new file");
		}
	}
	if (settings->service && operand[0])
		usage_error("'join' needs either the path of a new network file or --service");
	if (!settings->service && !operand[0] && *obstacle)
		fail(EXIT_CONFIG, "config", NULL,
			"'join' needs either the path of a new network file or --service: "
			"the user's configuration would be ignored, because %s",
			obstacle);
}

int join_run(const struct access_settings *settings, char **operand)
{
	struct join_state join = {.common = &settings->common,
		.timeout = settings->common.has_timeout ? settings->common.timeout : ANSWER_TIMEOUT};
	const bool is_for_user = !settings->service && !operand[0];
	uint8_t room[INPUT_MAX];
	int status = EXIT_YES;

	check_operands(settings, operand);
	if (operand[0])
		join_files_beside(operand[0], &join.files);
	else if (settings->service)
		join_files_of_service(&join.files);
	if (!is_for_user)
		refuse_existing_host_file(&join);
	notice_enable();
	const struct bytes text = read_input(room);

	if (is_for_user && invitation_parse(text, &join.invitation) == NULL)
		usage_error("with an invitation, 'join' needs the path of a new network file or --service; it was not used");
	if (is_for_user && join_code_is_complete(text))
		join_files_of_user(&join.files);
	if (is_for_user || code_has_mark(text)) {
		join_code_run(&join.files, text);
	} else {
		parse_invitation(text, &join.invitation);
		status = use_invitation(&join);
	}
	memory_wipe(room, sizeof room);
	memory_wipe(&join, sizeof join);
	return status;
}
