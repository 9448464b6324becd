/*
 * fuzz_host_file.c - host files and policy files. fuzz_credentials.c covers the objects behind the checksums.
 */
#include "mesh/access/access.h"
#include "core/base/check.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct host_file file = {0};
	struct host_file_problem problem;
	struct host_certificate first;
	struct access *access = NULL;
	enum error error = host_file_parse(NULL, bytes_of(data, size), &file, &problem);

	ASSERT((error == OK) == (problem.text == NULL) && problem.line <= size);
	if (error == OK && file.part_count > 0) {
		error = host_certificate_decode(buffer_bytes(&file.part[0].certificate), &first);
		ASSERT(error == OK && file.policy_count >= file.part_count);
		if (access_new(&(struct access_options){&crypto_ed25519_second_hand, first.network, &file, NULL}, &access) ==
			OK)
			ASSERT(access_self(access) != NULL && access_ca_count(access) == file.part_count);
	}
	access_free(access);
	host_file_fini(&file);
	return 0;
}
