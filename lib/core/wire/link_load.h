/* link_load.h - what the transport reports about a link after an acknowledgement. */
#ifndef WIRE_LINK_LOAD_H
#define WIRE_LINK_LOAD_H

#include <stddef.h>

struct link_load {
	size_t acknowledged; /* bytes since the last report */
	size_t waiting; /* bytes that are not in a packet yet */
	bool awaits_receiver; /* the receiver has everything that its flow control allows */
};

#endif
