/*
 * tdx_platform DIRECTORY - a mock of a TDX guest for the command tests. It creates these files in DIRECTORY, prints a line, and
 * then answers up to 100 requests for quotes:
 *
 *     root.pem      its test root
 *     collateral/   current collateral, in the form of Intel's service
 *     tsm/          a configfs report entry, whose inblob and outblob are FIFOs
 *
 * The next quote changes if one of these files exists there: `debug`, `other-kernel`, `raced`.
 */
#include <fcntl.h>
#include <signal.h>
#include <sys/stat.h>
#include <unistd.h>

#include "io/os/file.h"
#include "tests/net/tdx_fake.h"

#define REQUESTS_MAX 100
#define PADDED_SIZE 10000 /* more than a ticket holds */

static void save(const char *path, struct bytes content)
{
	int fd = open(path, O_WRONLY | O_CREAT | O_TRUNC, 0600);

	ASSERT(fd >= 0);
	(void)file_write(fd, content);
	close(fd);
}

static void create_files(const struct fake_platform *platform)
{
	int64_t from = platform->at - FAKE_DAY;
	struct buffer file = {0};

	fake_ok(mkdir("collateral", 0700) | mkdir("tsm", 0700));
	fake_ok(mkfifo("tsm/inblob", 0600) | mkfifo("tsm/outblob", 0600));
	save("tsm/provider", bytes_of_text("tdx_guest\n"));
	save("tsm/generation", bytes_of_text("0\n"));
	fake_pem(&platform->root, &file);
	save("root.pem", buffer_bytes(&file));
	fake_crl(&platform->root, from, NULL, &file);
	save("collateral/root-crl", buffer_bytes(&file));
	fake_crl(&platform->ca, from, NULL, &file);
	save("collateral/pck-crl", buffer_bytes(&file));
	fake_document(&platform->signer, from, TDX_QE_IDENTITY, &file);
	save("collateral/qe-identity", buffer_bytes(&file));
	fake_document(&platform->signer, from, TDX_TCB_INFO, &file);
	save("collateral/tcb-info", buffer_bytes(&file));
	buffer_fini(&file);
}

static void answer(const struct fake_platform *platform, unsigned *generation)
{
	struct buffer data = {0};
	struct fake_quote quote;
	char line[16];
	size_t padding;

	fake_ok(-file_read_path("tsm/inblob", 65, &data));
	ASSERT(data.size == 64);
	*generation += unlink("raced") == 0 ? 2 : 1;
	save("tsm/generation", bytes_of(line, (size_t)snprintf(line, sizeof line, "%u\n", *generation)));
	quote = fake_quote_of(4, data.data);
	quote.body[120] = unlink("debug") == 0;
	quote.body[376] ^= unlink("other-kernel") == 0;
	fake_quote_sign(platform, &quote, &data);
	padding = PADDED_SIZE - data.size;
	memset(buffer_extend(&data, padding), 0, padding);
	save("tsm/outblob", buffer_bytes(&data));
	buffer_fini(&data);
}

int main(int argc, char **argv)
{
	struct fake_platform platform;
	unsigned generation = 0;

	ASSERT(argc == 2);
	fake_ok(chdir(argv[1]));
	(void)signal(SIGPIPE, SIG_IGN);
	fake_platform_init(&platform, time(NULL));
	create_files(&platform);
	fake_ok(puts("ready") | fflush(stdout));
	for (size_t i = 0; i < REQUESTS_MAX; i++)
		answer(&platform, &generation);
	fake_platform_fini(&platform);
	return 0;
}
