/*
 * nettle_compat.h - hides the difference between the digest functions of Nettle 3 and Nettle 4.
 */
#ifndef BASE_NETTLE_COMPAT_H
#define BASE_NETTLE_COMPAT_H

#include <nettle/version.h>

/* Calls a *_digest function. `size` must be the full size of the digest in bytes, which Nettle 4 always writes. */
#if NETTLE_VERSION_MAJOR >= 4
#define NETTLE_COMPAT_DIGEST(function, state, size, out) function(state, out)
#else
#define NETTLE_COMPAT_DIGEST(function, state, size, out) function(state, size, out)
#endif

#endif
