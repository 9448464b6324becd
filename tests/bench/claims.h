/*
 * claims.h - the worker loop that claim_load.c and nats.c share: claim records, acknowledge them, await the confirmation.
 *
 * Each connection is a process. The content of a record is its offset, in decimal.
 */
#ifndef BENCH_CLAIMS_H
#define BENCH_CLAIMS_H

#include <err.h>
#include <stdatomic.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#include "tests/bench/latency.h"

#define CLAIMS_OPERANDS "CONNECTIONS BATCH RECORDS SECONDS"

struct claims_client {
	void (*connect)(void);
	size_t (*round)(size_t batch); /* calls claims_note for each record; returns their count once they are confirmed */
};

static struct {
	size_t records; /* in the stream */
	atomic_size_t reserved; /* records that are claimed or about to be, so that no claim finds the stream empty */
	atomic_size_t confirmed;
	atomic_bool is_seen[];
} *claims;

static inline void claims_note(const char *content)
{
	size_t offset = strtoul(content, NULL, 10);

	if (offset >= claims->records || atomic_exchange(&claims->is_seen[offset], true))
		errx(1, "record %zu is unknown, or was delivered twice", offset);
}

static inline void claims_work(const struct claims_client *client, size_t batch, uint64_t seconds)
{
	uint64_t until = latency_now() + seconds * 1000000000;

	while (latency_now() < until && atomic_fetch_add(&claims->reserved, batch) + batch <= claims->records) {
		size_t count = client->round(batch);

		claims->reserved -= batch - count;
		claims->confirmed += count;
	}
}

/* Waits until every process has closed its copy of the pipe's write end. */
static inline void claims_await_all(const int barrier[2])
{
	char byte;

	close(barrier[1]);
	if (read(barrier[0], &byte, 1) != 0)
		err(1, "read");
}

/* Prints "RATE RECORDS", or exits with status 1 unless the first RECORDS records were each delivered once. */
static inline int claims_run(const struct claims_client *client, char **operands)
{
	size_t connections = strtoul(operands[0], NULL, 10), records = strtoul(operands[2], NULL, 10), failures = 0;
	int barrier[2], status;

	claims = mmap(NULL, sizeof *claims + records * sizeof(atomic_bool), PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS,
		-1, 0);
	if (claims == MAP_FAILED || pipe(barrier) != 0)
		err(1, "cannot start");
	claims->records = records;
	for (size_t n = 0; n < connections; n++) {
		pid_t child = fork();

		if (child < 0)
			err(1, "fork");
		if (child > 0)
			continue;
		client->connect();
		claims_await_all(barrier);
		claims_work(client, strtoul(operands[1], NULL, 10), strtoul(operands[3], NULL, 10));
		_exit(0);
	}
	claims_await_all(barrier);
	uint64_t began = latency_now();

	while (wait(&status) > 0)
		failures += status != 0;
	double seconds = (double)(latency_now() - began) / 1e9;
	size_t confirmed = claims->confirmed;

	for (size_t offset = 0; offset < confirmed; offset++)
		failures += !claims->is_seen[offset];
	if (failures > 0 || confirmed == 0)
		errx(1, "a worker failed, or a record was skipped");
	printf("%.0f %zu\n", (double)confirmed / seconds, confirmed);
	return 0;
}

#endif
