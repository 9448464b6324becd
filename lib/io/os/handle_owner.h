/* handle_owner.h - frees the object that contains a libuv handle, once the handle is closed. */
#ifndef OS_HANDLE_OWNER_H
#define OS_HANDLE_OWNER_H

#include <uv.h>

#include "core/base/memory.h"

static inline void handle_owner_free(uv_handle_t *handle) /* for uv_close; handle->data is the object */
{
	memory_free(handle->data);
}

#endif
