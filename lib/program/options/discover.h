/*
 * discover.h - parses --discover: how nodes find peers, in addition to their own host and the peers of -p.
 */
#ifndef CMD_SHARED_DISCOVER_H
#define CMD_SHARED_DISCOVER_H

enum discover_way { DISCOVER_MDNS = 1, DISCOVER_DHT = 2 };

unsigned discover_read(const char *text);   /* returns a mask of discover_way, 0 for NULL; exits on an unknown name */
/* The same without an exit. Returns NULL, or the position of an unknown word in `text`. */
const char *discover_parse(const char *text, unsigned *out);
const char *discover_routers(void);         /* DHT bootstrap nodes: MOSAIK_DHT_ROUTERS, or BitTorrent's public routers */

#endif
