/*
 * fuzz_invitation.c - the text of an invitation, and its messages.
 */
#include "mesh/access/invitation.h"
#include "core/base/check.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct invitation invitation, again;
	struct invitation_message message, copy;

	if (invitation_parse(bytes_of(data, size), &invitation) == NULL) {
		struct buffer text = {0};

		invitation_format(&invitation, &text);
		ASSERT(invitation_parse(buffer_bytes(&text), &again) == NULL && id_equal(&again.secret, &invitation.secret));
		buffer_fini(&text);
	}
	if (invitation_decode(bytes_of(data, size), &message) == OK) {
		struct blob *encoded = invitation_encode(&message);

		ASSERT(invitation_decode(blob_bytes(encoded), &copy) == OK && copy.kind == message.kind);
		blob_drop(encoded);
	}
	return 0;
}
