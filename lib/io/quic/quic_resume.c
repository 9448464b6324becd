/*
 * quic_resume.c - notices a blocked path, and retransmits at once when a path works again after an outage.
 *
 * The probe timeout doubles during an outage, so the next probe may be as far away as the outage was long. A sender whose
 * congestion window is full of lost data sends nothing else that the peer must acknowledge. ngtcp2 has no call that resets the
 * backoff, so the clock that it sees for this connection skips ahead instead.
 */
#include "io/quic/quic.h"

#include "io/quic/quic_internal.h"

#define OUTAGE_MIN (1 * NSEC_PER_SEC)
#define OUTAGE_PROBE_TIMEOUTS 3
#define SETTLE (100 * NSEC_PER_MSEC)    /* a peer that was only stalled acknowledges the data within this time and one PTO */
#define SILENCE_MAX (45 * NSEC_PER_SEC) /* including the skip; well below the idle timeout */

ngtcp2_tstamp quic_timestamp(const struct quic_connection *connection)
{
	return connection->quic->now + connection->skipped;
}

nsec quic_expiry(const struct quic_connection *connection)
{
	ngtcp2_tstamp due = ngtcp2_conn_get_expiry(connection->conn);

	if (due == UINT64_MAX)
		return due;
	return due > connection->skipped ? due - connection->skipped : 0;
}

nsec quic_stalled_since(const struct quic_connection *connection)
{
	nsec since = UINT64_MAX;

	LIST_EACH_OF (const struct quic_stream, stream, in_flight_node, &connection->in_flight)
		if (!stream->reset && stream->progress_at < since)
			since = stream->progress_at;
	return since;
}

static bool is_outage(const struct quic_connection *connection, nsec since)
{
	nsec now = connection->quic->now;

	return since < now && now - since > OUTAGE_MIN && now - since > OUTAGE_PROBE_TIMEOUTS * quic_probe_timeout(connection);
}

static void on_resume(struct alarm *alarm, nsec now)
{
	struct quic_connection *connection = ALARM_OF(alarm, struct quic_connection, resume);
	nsec since = quic_stalled_since(connection), silence;

	now = quic_tick(connection->quic);
	silence = now - connection->heard_at;
	if (connection->state != QUIC_LIVE || !is_outage(connection, since) || silence >= SILENCE_MAX ||
		connection->skipped_for == connection->heard_at)
		return;
	connection->skipped += now - since < SILENCE_MAX - silence ? now - since : SILENCE_MAX - silence;
	connection->skipped_for = connection->heard_at;
	timers_set(connection->quic->timers, &connection->expiry, now);
}

void quic_path_works(struct quic_connection *connection)
{
	if (connection->state != QUIC_LIVE || connection->trust != QUIC_PROVEN || connection->is_local ||
		!is_outage(connection, quic_stalled_since(connection)))
		return;
	connection->resume.fire = on_resume;
	timers_set(connection->quic->timers, &connection->resume,
		connection->quic->now + SETTLE + quic_probe_timeout(connection));
}

static void check_blockage(struct quic_connection *connection)
{
	msec now = (msec)(connection->heard_at / NSEC_PER_MSEC);
	struct blockage_path path = {.stall_min = (msec)(connection->quic->options.blocked_after / NSEC_PER_MSEC)};

	if (path.stall_min == 0 || connection->trust != QUIC_PROVEN || connection->is_local ||
		(connection->blockage.since == 0 && now < connection->blockage.heard_at + BLOCKAGE_INTERVAL))
		return;
	nsec since = quic_stalled_since(connection);
	path.stall.stalled_since = since == UINT64_MAX ? MSEC_NEVER : (msec)(since / NSEC_PER_MSEC);
	path.stall.probe_timeout = (msec)(quic_probe_timeout(connection) / NSEC_PER_MSEC);
	LIST_EACH_OF (const struct quic_stream, stream, in_flight_node, &connection->in_flight)
		path.flying += stream->queue.flying;
	if (black_hole_heard(&connection->blockage, now, &path))
		quic_tell_asked(connection);
}

nsec quic_blocked_since(const struct quic_connection *connection)
{
	nsec since = (nsec)connection->blockage.since * NSEC_PER_MSEC;

	/* The stalled stream may have been closed since the last packet. */
	return since != 0 && quic_stalled_since(connection) < since + NSEC_PER_MSEC ? since : 0;
}

void quic_resume_heard(struct quic_connection *connection, nsec before)
{
	check_blockage(connection);
	if (connection->heard_at - before > OUTAGE_MIN && is_outage(connection, before))
		quic_path_works(connection);
}
