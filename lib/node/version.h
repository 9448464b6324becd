/*
 * version.h - the version of this release, as -V and status reports show it.
 *
 * The Makefile reads it from here for the names of archives and packages. Do not include this file from another header.
 */
#ifndef NODE_VERSION_H
#define NODE_VERSION_H

#define MOSAIK_VERSION "0.9.0"

#endif
