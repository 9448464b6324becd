/*
 * mosaik-bootstrap - a stable node that others dial first, and that serves stores beside that, if it is told to.
 *
 * It prints its address token, one line, and stays. Its key is created once for each network and kept. So after a
 * restart the node still has the id that others wrote into their configuration. The key file is locked while it is in
 * use.
 */
#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "core/base/memory.h"
#include "program/host/configured_stores.h"
#include "program/host/known_stores_file.h"
#include "cmd/mosaik-bootstrap/advertise.h"
#include "cmd/mosaik-bootstrap/config.h"
#include "cmd/mosaik-bootstrap/config_watch.h"
#include "cmd/mosaik-bootstrap/default_bind.h"
#include "cmd/mosaik-bootstrap/detach.h"
#include "cmd/mosaik-bootstrap/drain.h"
#include "cmd/mosaik-bootstrap/exporter.h"
#include "cmd/mosaik-bootstrap/first_start.h"
#include "cmd/mosaik-bootstrap/key_watch.h"
#include "cmd/mosaik-bootstrap/peer_learner.h"
#include "cmd/mosaik-bootstrap/pool_disk.h"
#include "cmd/mosaik-bootstrap/pool_service.h"
#include "cmd/mosaik-bootstrap/settings.h"
#include "cmd/mosaik-bootstrap/takeover.h"
#include "cmd/mosaik-bootstrap/users_watch.h"
#include "program/locks/lock_service_own.h"
#include "program/options/host_service.h"
#include "program/options/key_file.h"
#include "program/options/notice.h"
#include "program/options/printed.h"
#include "io/os/disk_wait.h"
#include "program/session/refusal.h"
#include "program/session/session_stats.h"
#include "program/options/state_directory.h"
#include "io/keys/key.h"
#include "io/local/local.h"
#include "mesh/discovery/group_name.h"
#include "node/version.h"
#include "io/os/core_dump.h"
#include "io/runtime/tunnel_server.h"

/* After these waits, the daemon counts as ready, and reports its fault. */
#define FOUNDING_WAIT_MAX 30000 /* msec */
#define JOINING_WAIT_MAX 60000 /* msec */
#define JOINING_WAIT_ALONE 3000 /* msec, for a daemon that only others can contact */

struct bootstrap {
	struct bootstrap_settings settings;
	struct session session;
	struct lock_service *keeper;       /* NULL: we keep no locks */
	int key_lock;                /* descriptor of the locked key file; -1: none */
	struct key_watch key_watch;
	struct stores_setup setup;
	struct known_stores_file known;
	const char *name;            /* --advertise, if it names a host; NULL: it does not */
	struct advertise *advertise; /* NULL: none */
	struct stores *stores;       /* NULL: none */
	struct pool_service *pool;   /* NULL: no --pool */
	struct drain *drain;         /* NULL: this node has no directory of its own */
	char home[STATE_PATH_SIZE];  /* that directory */
	struct exporter *metrics;    /* NULL: nobody collects them */
	struct tunnel_server *outpost;     /* NULL: no --stdio */
	bool has_started;            /* the start was logged */
	bool is_ready;               /* and who waits for that knows it */
	bool is_stopping;
	bool is_late;                /* -W has passed */
	char *data;                  /* where they are kept; "": nowhere */
	char key[STATE_PATH_SIZE];   /* and our key */
	const char *config;          /* the file that SIGHUP reads again; NULL: none */
	struct config_watch *config_watch;
	int argc;                    /* as the program was called, without what the file says */
	char **argv;
	struct buffer users_host_file;   /* its text, until it is published */
	struct users_watch users_watch;
	struct first_start first_start;
	struct peer_learner learner;
	msec joined_by;              /* until when --detach waits for a new daemon to enter the pool; 0: it does not */
};

static bool has_stores(const struct bootstrap_settings *settings)
{
	return settings->serve.count > 0 || settings->has_pool;
}

static void tell_stats(struct bootstrap *bootstrap)
{
	session_stats(&bootstrap->session);
	stores_stats(bootstrap->stores);
}

/* The next command may create a store or stop another host, and both count on this daemon's vote. */
static bool awaits_pool(struct bootstrap *bootstrap)
{
	const msec now = runtime_now(bootstrap->session.runtime);
	struct buffer reasons = {};

	if (bootstrap->first_start.phase == FIRST_START_FOUNDING)
		return now < bootstrap->session.started_at + FOUNDING_WAIT_MAX;
	if (bootstrap->joined_by == 0)
		return false;
	bool has_joined = pool_service_is_ready(bootstrap->pool, &reasons) && stores_can_serve(bootstrap->stores, &reasons) &&
		lock_service_readiness(bootstrap->keeper) == READINESS_READY;

	buffer_fini(&reasons);
	if (has_joined || now >= bootstrap->joined_by)
		detach_set_outside(!has_joined);
	if (has_joined)
		bootstrap->joined_by = 0;
	return !has_joined && now < bootstrap->joined_by;
}

/* It listens from the start on; whoever waits for it wants to ask its stores, too. */
static void tell_ready(struct bootstrap *bootstrap)
{
	if (bootstrap->is_ready && bootstrap->joined_by != 0 && !bootstrap->session.leaving)
		(void)awaits_pool(bootstrap); /* for a later --detach */
	if (bootstrap->is_ready || bootstrap->session.leaving || !stores_are_tried(bootstrap->stores) ||
		!pool_service_has_opened(bootstrap->pool))
		return;
	if (stores_are_replaying(bootstrap->stores, runtime_now(bootstrap->session.runtime)) ||
		lock_service_is_replaying(bootstrap->keeper))
		return;
	if (awaits_pool(bootstrap))
		return;
	bootstrap->is_ready = true;
	detach_set_serving(&bootstrap->settings, !bootstrap->is_stopping);
	session_ready(&bootstrap->session);
}

static void on_left(void *self)
{
	struct bootstrap *bootstrap = self;

	bootstrap->is_stopping = true;
	runtime_again(bootstrap->session.runtime);
}

static msec outpost_deadline(const struct bootstrap *bootstrap)
{
	bool is_pending = bootstrap->settings.stdio && !bootstrap->outpost && !bootstrap->session.leaving;

	return is_pending ? bootstrap->session.started_at + TUNNEL_SERVER_JOIN_MAX : MSEC_NEVER;
}

/* Opens the far end of a tunnel once the node has joined the network. */
static void open_outpost(struct bootstrap *bootstrap, msec now)
{
	const struct tunnel_server_options options = {.runtime = bootstrap->session.runtime, .in = STDIN_FILENO, .out = STDOUT_FILENO,
		.ended = on_left, .self = bootstrap};

	if (now < outpost_deadline(bootstrap) && (outpost_deadline(bootstrap) == MSEC_NEVER || !tunnel_server_is_ready(options.runtime)))
		return;
	if (tunnel_server_open(&options, &bootstrap->outpost) != OK)
		fail(EXIT_SYSTEM, "bind", NULL, "cannot open a second UDP socket: %s", strerror(errno));
}

static void turn_membership(struct bootstrap *bootstrap, msec now)
{
	struct served_store *registry = pool_service_registry(bootstrap->pool);

	if (first_start_turn(&bootstrap->first_start, now, registry, bootstrap->keeper)) {
		bootstrap->setup.expect = 0;
		lock_service_set_replicas(bootstrap->keeper, stores_largest_expect(bootstrap->stores));
	}
	peer_learner_turn(&bootstrap->learner, now, runtime_node(bootstrap->session.runtime), stores_group(registry));
}

static void turn(void *self, msec now)
{
	struct bootstrap *bootstrap = self;
	struct node_fact fact;

	while (node_next_fact(runtime_node(bootstrap->session.runtime), &fact)) {
		if (drain_on_fact(bootstrap->drain, &fact) || exporter_on_fact(bootstrap->metrics, &fact))
			continue;
		pool_service_on_fact(bootstrap->pool, now, &fact);
		if (!lock_service_on_fact(bootstrap->keeper, now, &fact) && !stores_on_fact(bootstrap->stores, now, &fact) && session_hear(&bootstrap->session, &fact))
			session_leave(&bootstrap->session, EXIT_REFUSED);
	}
	if (!bootstrap->session.leaving)
		drain_turn(bootstrap->drain, now, bootstrap->stores, bootstrap->keeper);
	if (!bootstrap->session.leaving && !bootstrap->is_stopping) {
		known_stores_file_turn(&bootstrap->known, now);
		turn_membership(bootstrap, now);
	}
	key_watch_turn(&bootstrap->key_watch, now);
	lock_service_turn(bootstrap->keeper, now);
	if (!bootstrap->session.leaving && !bootstrap->is_stopping)
		pool_service_turn(bootstrap->pool, now, drain_mode(bootstrap->drain));
	stores_turn(bootstrap->stores, now);
	config_watch_turn(bootstrap->config_watch, now);
	users_watch_turn(&bootstrap->users_watch, runtime_node(bootstrap->session.runtime));
	exporter_turn(bootstrap->metrics, now);
	open_outpost(bootstrap, now);
	tell_ready(bootstrap);
	if (session_is_late(&bootstrap->session, now)) {
		bootstrap->session.deadline = MSEC_NEVER;
		bootstrap->is_late = true;
	}
	/* The lock server leaves first, because stores_stop removes all groups from our entry. */
	if (bootstrap->is_stopping && lock_service_stop(bootstrap->keeper, now) && stores_stop(bootstrap->stores, now) &&
			known_stores_file_stop(&bootstrap->known, now))
		session_leave(&bootstrap->session, EXIT_YES);   /* stopping a daemon is no failure */
	if (session_stats_due(&bootstrap->session, now))
		tell_stats(bootstrap);
	if (bootstrap->is_late && lock_service_stop(bootstrap->keeper, now))
		session_leave(&bootstrap->session, EXIT_DEADLINE);
}

static msec deadline(void *self)
{
	const struct bootstrap *bootstrap = self;

	msec due = msec_min(session_deadline(&bootstrap->session), lock_service_deadline(bootstrap->keeper));

	if (!bootstrap->session.leaving)
		due = msec_min(due, known_stores_file_deadline(&bootstrap->known, bootstrap->is_stopping));
	if (!bootstrap->session.leaving)
		due = msec_min(due, drain_deadline(bootstrap->drain));
	if (!bootstrap->session.leaving && !bootstrap->is_stopping)
		due = msec_min(due, msec_min(pool_service_deadline(bootstrap->pool), peer_learner_deadline(&bootstrap->learner)));
	due = msec_min(due, key_watch_deadline(&bootstrap->key_watch));
	due = msec_min(due, outpost_deadline(bootstrap));
	due = msec_min(due, config_watch_deadline(bootstrap->config_watch));
	due = msec_min(due, exporter_deadline(bootstrap->metrics));
	return msec_min(due, stores_deadline(bootstrap->stores));
}

/* Stores may come only now, and then the lines before this may have had none. */
static void serve_anew(struct bootstrap *bootstrap)
{
	if (!bootstrap->stores)
		bootstrap->stores = stores_new(&bootstrap->session, bootstrap->data, &bootstrap->key_watch, &bootstrap->setup);
	stores_drain(bootstrap->stores, drain_mode(bootstrap->drain));
	config_watch_request(bootstrap->config_watch);
	config_reload(bootstrap->config, bootstrap->argc, bootstrap->argv, bootstrap->stores, bootstrap->session.runtime);
	pool_service_on_reload(bootstrap->pool);
	lock_service_set_replicas(bootstrap->keeper, stores_largest_expect(bootstrap->stores));
}

static void stop(struct bootstrap *bootstrap, int number)
{
	detach_set_serving(&bootstrap->settings, false);
	if (!bootstrap->is_stopping)
		notice("stopping on %s", number == SIGTERM ? "SIGTERM" : number == SIGINT ? "SIGINT" : "SIGHUP");
	key_watch_check(&bootstrap->key_watch);
	drain_save(bootstrap->drain);
	bootstrap->is_stopping = true;   /* the turn that follows begins with it */
}

static void on_signal(void *self, int number)
{
	struct bootstrap *bootstrap = self;

	if (number == SIGUSR1)
		tell_stats(bootstrap);
	else if (number == SIGHUP && bootstrap->config)
		serve_anew(bootstrap);
	else
		stop(bootstrap, number);
}

static void closing(void *self)
{
	struct bootstrap *bootstrap = self;

	tunnel_server_close(bootstrap->outpost);
	config_watch_close(bootstrap->config_watch);
	bootstrap->config_watch = NULL;
	advertise_stop(bootstrap->advertise);
	exporter_close(bootstrap->metrics);
	bootstrap->metrics = NULL;
	lock_service_close(bootstrap->keeper);
	stores_close(bootstrap->stores);
	pool_service_close(bootstrap->pool);
	bootstrap->pool = NULL;
	known_stores_file_close(&bootstrap->known);
	drain_close(bootstrap->drain);
	bootstrap->drain = NULL;
}

static bool can_serve(void *self, struct buffer *reasons)
{
	const struct bootstrap *bootstrap = self;
	const char *reason = bootstrap->is_stopping || bootstrap->session.leaving ? "the node is stopping\n" : NULL;

	if (!reason && drain_mode(bootstrap->drain) != DRAIN_OFF)
		reason = drain_mode(bootstrap->drain) == DRAIN_COMPLETE ? "the node is drained\n" : "the node is being drained\n";
	if (reason)
		buffer_append(reasons, bytes_of_text(reason));
	bool is_ready = !reason && pool_service_is_ready(bootstrap->pool, reasons);
	const char *refusal = runtime_refusal(bootstrap->session.runtime);
	if (refusal) {
		buffer_append(reasons, bytes_of_text(refusal));
		buffer_append(reasons, bytes_of_text("\n"));
	}
	return is_ready && stores_can_serve(bootstrap->stores, reasons) && !refusal;
}

/* A failing lock server does not change the status, so that a load balancer keeps using a node whose stores work. */
static bool check_health(void *self, struct buffer *body)
{
	const struct bootstrap *bootstrap = self;
	const char *obstacle = lock_service_obstacle(bootstrap->keeper);
	const char *pending = readiness_text(lock_service_readiness(bootstrap->keeper));
	bool is_serving = can_serve(self, body) && !pending;

	if (pending) {
		buffer_append(body, bytes_of_text("the lock server "));
		buffer_append(body, bytes_of_text(pending));
		buffer_append(body, bytes_of_text("\n"));
	}
	if (is_serving)
		buffer_append(body, bytes_of_text("ok\n"));
	if (obstacle) {
		buffer_append(body, bytes_of_text("locks: "));
		buffer_append(body, bytes_of_text(obstacle));
		buffer_append(body, bytes_of_text("\n"));
	}
	return is_serving;
}

static const struct program program = {turn, deadline, on_signal};

/* ---- the key ---- */

/* A daemon that gets --data for the first time would otherwise serve empty stores without notice. */
static void warn_of_default_stores(const struct bootstrap *bootstrap)
{
	char stores[STATE_PATH_SIZE];

	if (access(bootstrap->key, F_OK) != 0 && state_path(&bootstrap->settings.common.network, "stores", stores) &&
		access(stores, F_OK) == 0 && strcmp(stores, bootstrap->data) != 0)
		warn("the stores in '%s' are not used with --data '%s'; to keep them, see 'Move the data directory' in "
		     "mosaik-operations(7)", stores, bootstrap->data);
}

/* Finds the place of what is kept: the folder of --data, or one below the user's home. */
static void find_folders(struct bootstrap *bootstrap)
{
	const struct bootstrap_settings *settings = &bootstrap->settings;
	const struct id *network = &settings->common.network;

	if (settings->data) {
		snprintf(bootstrap->data, STATE_PATH_SIZE, "%s", settings->data);
		if (snprintf(bootstrap->key, sizeof bootstrap->key, "%s/bootstrap.key", settings->data) >= STATE_PATH_SIZE)
			usage_error("--data: the path '%s' is too long", settings->data);
		if (has_stores(settings))
			warn_of_default_stores(bootstrap);
	} else if (!state_path(network, "stores", bootstrap->data) || !state_path(network, "bootstrap.key", bootstrap->key)) {
		bootstrap->data[0] = bootstrap->key[0] = '\0';
	}
	if (has_stores(settings) && bootstrap->data[0] == '\0')
		fail(EXIT_CONFIG, "storage", NULL, "%s needs a data directory, and there is no home directory: use --data DIR",
			settings->has_pool ? "--pool" : "--serve");
}

/* sudo -E keeps the user's HOME. That user's commands need the state directory too. */
static void share_home(const struct bootstrap_settings *settings)
{
	char path[STATE_PATH_SIZE];
	struct stat about;

	if (geteuid() != 0 || settings->data || settings->stdio || state_directory_create(&settings->common.network, path) != 0)
		return;
	if (stat(path, &about) == 0 && about.st_uid != 0)
		warn("'%s' belongs to another user, who cannot use the key and data that root stores there; "
		     "use --data DIR or sudo -H", path);
}

/* What a store has promised, it has promised under its key: with another one, its data is of no use. */
_Noreturn static void refuse_without_key(const char *path)
{
	if (errno == EWOULDBLOCK)
		fail(EXIT_CONFIG, "in-use", NULL, "another node uses '%s' and the stores in its directory; "
			"to change its options, restart it, or give this daemon its own --data", path);
	fail(EXIT_IO, "storage", key_file_hints(errno), "cannot store a key in '%s', and --serve needs one: %s", path, strerror(errno));
}

static const struct keypair *choose_key(struct bootstrap *bootstrap)
{
	const struct bootstrap_settings *settings = &bootstrap->settings;
	struct keypair *pair = &bootstrap->session.identity;
	const char *path = bootstrap->key;
	struct id literal;

	if (settings->seed) {
		if (id_from_hex(settings->seed, &literal) == OK)
			warn("other users of this host can read a seed on the command line or in the environment; use -i FILE");
		else
			warn("a key derived from a seed text can be guessed, which lets an attacker impersonate this node; use -i FILE");
		key_from_seed_text(settings->seed, pair);
		options_hide(settings->seed);
		memory_wipe(&literal, sizeof literal);
		return pair;
	}
	if (settings->common.identity_path)
		return NULL;   /* the session loads it */
	if (settings->data)
		takeover_key(&settings->common, &settings->serve, settings->data, path);
	if (settings->stdio) {
		key_random(pair);
	} else if (*path == '\0') {
		warn("no directory to store the key in (set XDG_STATE_HOME or HOME): the peer id will change after a restart");
		key_random(pair);
	} else if (!key_file_keep(path, pair, &bootstrap->key_lock)) {
		if (errno == ENOLCK) {
			warn("the file system of '%s' has no locks: a second node that uses this key file would have the same peer id", path);
			return pair;
		}
		if (has_stores(settings))
			refuse_without_key(path);
		if (errno == EWOULDBLOCK)
			warn("'%s' is in use by another bootstrap node: using a temporary peer id for this run", path);
		else
			warn("cannot store a key in '%s': %s; the peer id will change after a restart", path, strerror(errno));
		key_random(pair);
	}
	return pair;
}

static bool has_lasting_key(const struct bootstrap *bootstrap)
{
	return bootstrap->settings.seed || bootstrap->settings.common.identity_path || bootstrap->key_lock >= 0;
}

static void watch_files(struct bootstrap *bootstrap)
{
	struct key_watch *watch = &bootstrap->key_watch;

	bootstrap->config_watch = config_watch_open(runtime_node(bootstrap->session.runtime), bootstrap->config, bootstrap->argc,
		bootstrap->argv, &bootstrap->settings);
	watch->session = &bootstrap->session;
	if (bootstrap->key_lock >= 0) {
		watch->path = bootstrap->key;
		watch->lock = &bootstrap->key_lock;
	} else if (!bootstrap->settings.seed && !bootstrap->settings.stdio) {
		watch->path = bootstrap->settings.common.identity_path;
	}
}

static void open_drain(struct bootstrap *bootstrap)
{
	const struct bootstrap_settings *settings = &bootstrap->settings;

	if (settings->stdio || !has_lasting_key(bootstrap))
		return;
	if (settings->data)
		snprintf(bootstrap->home, sizeof bootstrap->home, "%s", settings->data);
	else if (!state_path(&settings->common.network, NULL, bootstrap->home))
		return;
	bootstrap->drain = drain_open(bootstrap->home, bootstrap->data, &bootstrap->session);
}

/* ---- locks ---- */

/*
 * Whoever can be named keeps the locks of the network. What we promised must be remembered under the same id, so it is kept on disk
 * only if our key is.
 */
static void keep_locks(struct bootstrap *bootstrap)
{
	const struct bootstrap_settings *settings = &bootstrap->settings;
	size_t others = settings->common.peers.count;
	struct lock_service_options options = {.expect = others < 16 ? (uint8_t)(others / 2 + 1) : 9, .owner_stops = true};
	char path[STATE_PATH_SIZE];
	const char *home;

	if (settings->stdio ||
		(settings->common.bind_text && !lock_service_has_port(&settings->common) && !settings->learned_peers))
		return;
	if (!lock_service_is_allowed(&bootstrap->session)) {
		notice("this node runs no lock server, because its host certificate is revoked or lacks serve:locks/all");
		return;
	}
	home = state_path(&settings->common.network, NULL, path) ? path : NULL;
	options.replicas = settings->serve.count > 0 ? UINT8_MAX : 0; /* until the lines are parsed */
	if (settings->expect > options.expect)
		options.expect = (uint8_t)settings->expect;
	if (settings->serve.count == 0)
		options.replicas = (uint8_t)settings->expect;
	options.requires_expect = settings->requires_expect;
	options.drain = drain_mode(bootstrap->drain);
	if (has_lasting_key(bootstrap)) {
		options.above = settings->data ? settings->data : home;
		options.earlier = settings->data ? home : NULL;   /* earlier versions ignored --data here */
	}
	bootstrap->keeper = lock_service_open(&bootstrap->session, NULL, &options);
	if (settings->learned_peers)
		lock_service_set_permanent(bootstrap->keeper);
}

/* ---- stores ---- */

/* Runs early, so that `drop` refuses the stores of the last run before they are open. */
static void set_up_stores(struct bootstrap *bootstrap)
{
	const struct bootstrap_settings *settings = &bootstrap->settings;

	bootstrap->setup = (struct stores_setup){.config = bootstrap->config,
		.list_fd = settings->serve.count > 0 ? configured_stores_lock(bootstrap->data) : -1,
		.expect = (uint8_t)settings->expect,
		.requires_expect = settings->requires_expect};
}

/* Returns how long --detach waits for the daemon to join. With --expect, the others may be started only after it has returned. */
static msec joining_wait(const struct bootstrap *bootstrap)
{
	const struct bootstrap_settings *settings = &bootstrap->settings;
	const struct common *common = &settings->common;
	struct dial local;

	if (!settings->detach || !bootstrap->pool || pool_service_registry(bootstrap->pool) || !settings->requires_expect ||
		settings->expect > 0)
		return 0;
	bool knows_peers = common->peers.count > 0 || bootstrap->learner.peers.count > 0 || common->ways != 0 ||
		(!common->no_local && local_find(&common->network, &bootstrap->session.identity.public_key, &local, 1) > 0);

	return knows_peers ? JOINING_WAIT_MAX : JOINING_WAIT_ALONE;
}

static void serve(struct bootstrap *bootstrap)
{
	bootstrap->stores = stores_new(&bootstrap->session, bootstrap->data, &bootstrap->key_watch, &bootstrap->setup);
	stores_drain(bootstrap->stores, drain_mode(bootstrap->drain));
	if (bootstrap->settings.has_pool) /* first, because it has the stores whose serve lines are ignored */
		bootstrap->pool = pool_service_open(&(struct pool_options){.session = &bootstrap->session,
			.stores = bootstrap->stores, .setup = &bootstrap->setup, .data = bootstrap->data,
			.locks = bootstrap->keeper, .zone = bootstrap->settings.zone,
			 .repair_after = settings_repair_after(&bootstrap->settings)});
	const msec wait = joining_wait(bootstrap);

	bootstrap->joined_by = wait > 0 ? bootstrap->session.started_at + wait : 0;
	stores_configure(bootstrap->stores, &bootstrap->settings.serve);
	stores_apply(bootstrap->stores);
	lock_service_set_replicas(bootstrap->keeper, stores_largest_expect(bootstrap->stores));
}

/* ---- the token ---- */

/* Returns the one address that a person would pass on: an IPv4 address that is not loopback if there is one, else the first. */
static struct dial one_address(struct dial token)
{
	size_t best = 0;

	for (size_t i = token.count; i-- > 0;)
		if (address_is_ipv4(&token.address[i]) && !address_is_loopback(&token.address[i]))
			best = i;
	token.address[0] = token.address[best];
	token.count = 1;
	return token;
}

/* The file is written completely or not at all, so whoever waits for it finds a whole line. */
static void write_address(const char *path, const char *token)
{
	char temporary[STATE_PATH_SIZE];
	FILE *file = NULL;

	if (snprintf(temporary, sizeof temporary, "%s.new", path) < (int)sizeof temporary)
		file = fopen(temporary, "w");
	if (!file || fprintf(file, "%s\n", token) < 0 || fclose(file) != 0 || rename(temporary, path) != 0)
		fail(EXIT_IO, "write-addr", NULL, "cannot write '%s': %s", path, strerror(errno));
}

/* Errors before this point keep the form that all programs share. */
static void log_start(struct bootstrap *bootstrap, const char *address)
{
	bootstrap->has_started = true;
	notice_add_times();
	notice("started version %s as %s", MOSAIK_VERSION, address);
}

static void print_token(struct bootstrap *bootstrap)
{
	struct dial token = runtime_token(bootstrap->session.runtime);
	char text[LOCAL_TOKEN_SIZE], peer[ID_TEXT_SIZE];
	int status;

	if (!bootstrap->settings.advertise)
		token = one_address(token);
	token.count = 1;
	local_format_token(&token, text);
	id_format(&token.peer, peer);
	if (bootstrap->name)
		snprintf(text, sizeof text, "%s@%s", peer, bootstrap->name);   /* whoever dials it looks the name up */
	if (bootstrap->settings.write_addr)
		write_address(bootstrap->settings.write_addr, text);
	detach_send_address(&bootstrap->settings, text);
	printf("%s\n", text);
	/* If stdout fails, nobody can know the node's token. So the node leaves in good order, and its exit status says why. */
	status = printed(EXIT_YES);
	if (status != EXIT_YES)
		session_leave(&bootstrap->session, status);
	else
		log_start(bootstrap, text);
}

static void leave_for_users(struct bootstrap *bootstrap)
{
	struct dial token = runtime_token(bootstrap->session.runtime);

	users_watch_init(&bootstrap->users_watch, (const char *)bootstrap->users_host_file.data);
	host_service_publish_host_file((const char *)bootstrap->users_host_file.data);
	buffer_fini_secret(&bootstrap->users_host_file);
	host_service_publish(&bootstrap->settings.common.network, &token);
	if (bootstrap->drain)
		host_service_publish_data(&bootstrap->settings.common.network, bootstrap->home);
}

static void check_credentials(struct bootstrap *bootstrap)
{
	const struct bootstrap_settings *settings = &bootstrap->settings;

	config_warn_of_example_secret(&settings->common);
	if (settings->users_host_file)
		host_access_read_shared(&settings->common, settings->users_host_file, &bootstrap->users_host_file);
	if (bootstrap->settings.has_pool)
		refusal_require(&bootstrap->settings.common, ACCESS_SERVE,
			&(struct access_target){REGISTRY_KIND, REGISTRY_NAME});
}

static const struct keypair *read_key(struct bootstrap *bootstrap)
{
	disk_wait_begin(bootstrap->settings.common.identity_path || !bootstrap->key[0] ? NULL : bootstrap->key, warn);
	const struct keypair *pair = choose_key(bootstrap);

	disk_wait_end();
	return pair;
}

static void read_state(struct bootstrap *bootstrap)
{
	disk_wait_begin(bootstrap->session.data, warn);
	open_drain(bootstrap);
	peer_learner_init(&bootstrap->learner, bootstrap->settings.learned_peers);
	known_stores_file_open(&bootstrap->known, &bootstrap->session, bootstrap->drain ? bootstrap->home : "");
	if (!bootstrap->settings.has_pool)
		pool_disk_report_unserved(&bootstrap->session, bootstrap->data, bootstrap->key_lock >= 0 ||
			(bootstrap->settings.data && bootstrap->drain));
	disk_wait_end();
}

static void finish(const struct bootstrap *bootstrap)
{
	if (bootstrap->has_started)
		notice("stopped");
	if (bootstrap->key_lock >= 0)
		close(bootstrap->key_lock);
	if (bootstrap->setup.list_fd >= 0)
		close(bootstrap->setup.list_fd);
}

/* Returns false if the daemon must only check its configuration. words: borrowed by the settings if there is a file. */
static bool read_settings(struct bootstrap *bootstrap, struct word_list *words)
{
	const bool has_users_file = first_start_choose_config(bootstrap->argc, bootstrap->argv);

	bootstrap->config = config_path(bootstrap->argc, bootstrap->argv);
	if (config_wants_check(bootstrap->argc, bootstrap->argv))
		return false;
	if (bootstrap->config)
		config_read(bootstrap->config, bootstrap->argc, bootstrap->argv, words);
	else
		*words = (struct word_list){.word = bootstrap->argv, .count = bootstrap->argc};
	int first = options_parse(&command, words->count, words->word, &bootstrap->settings);

	if (first != words->count)
		usage_error("unexpected operand '%s'", words->word[first]);
	if (has_users_file)
		first_start_init(&bootstrap->first_start, &bootstrap->settings);
	return !bootstrap->settings.only_check; /* by MOSAIK_BOOTSTRAP_CHECK */
}

/* A thread that is opening a store may still read this after main has returned. */
static char data_path[STATE_PATH_SIZE];

int main(int argc, char **argv)
{
	struct bootstrap bootstrap = {.settings = settings_defaults,
		.data = data_path,
		.key_lock = -1,
		.argc = argc,
		.argv = argv};
	struct word_list words = {0};
	struct keypair chosen = {0};
	const struct keypair *pair;
	int status;

	core_dump_disable();   /* the configuration file may contain the secret */
	host_service_claim();
	if (!read_settings(&bootstrap, &words))
		return config_check(bootstrap.config, argc, argv);
	find_folders(&bootstrap);
	if (bootstrap.settings.detach)
		detach_start(&bootstrap.settings, argc == 2);
	set_up_stores(&bootstrap);
	check_credentials(&bootstrap);
	share_home(&bootstrap.settings);
	pair = read_key(&bootstrap);
	if (pair)
		chosen = *pair;
	if (bootstrap.settings.advertise && advertise_is_name(bootstrap.settings.advertise))
		bootstrap.name = bootstrap.settings.advertise;
	if (!bootstrap.settings.stdio)
		notice_enable();
	session_open(&bootstrap.session, &(struct session_options){.common = &bootstrap.settings.common, .program = &program,
		.self = &bootstrap, .bind = default_bind(&bootstrap.settings, &chosen.public_key), .purge_after = bootstrap.settings.purge_after,
		.advertise = bootstrap.settings.advertise, .relay_rate = bootstrap.settings.no_relay || bootstrap.settings.stdio ? 0 : bootstrap.settings.relay, .identity = pair ? &chosen : NULL, .closing = closing,
		.is_daemon = true,
		.data = bootstrap.settings.data, .leads = !bootstrap.settings.stdio, .stays_on_hangup = bootstrap.config != NULL});
	if (bootstrap.name)
		bootstrap.advertise = advertise_start(bootstrap.session.runtime, bootstrap.name);
	if (bootstrap.settings.metrics)
		bootstrap.metrics = exporter_start(bootstrap.session.runtime, bootstrap.settings.metrics, check_health, &bootstrap);
	memory_wipe(&chosen, sizeof chosen);
	notice_never_block();
	watch_files(&bootstrap);
	read_state(&bootstrap);
	keep_locks(&bootstrap);
	config_set_tags(bootstrap.session.runtime, &bootstrap.settings.common.tags);
	if (has_stores(&bootstrap.settings))
		serve(&bootstrap);
	if (bootstrap.settings.stdio && isatty(STDOUT_FILENO))
		usage_error("--stdio cannot use a terminal: on the other host, use "
			    "-p 'exec:ssh HOST mosaik-bootstrap --network-file FILE --stdio'");
	if (!bootstrap.settings.stdio) {
		print_token(&bootstrap);
		leave_for_users(&bootstrap);
	}
	tell_ready(&bootstrap);
	status = session_run(&bootstrap.session);
	finish(&bootstrap);
	options_free(&command, &bootstrap.settings);
	if (bootstrap.config)
		words_fini(&words);
	return status;
}
