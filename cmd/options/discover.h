/*
 * discover.h - what --discover asks for: where nodes look for each other besides their own host and the peers of -p.
 */
#ifndef CMD_SHARED_DISCOVER_H
#define CMD_SHARED_DISCOVER_H

enum discover_way { DISCOVER_MDNS = 1, DISCOVER_DHT = 2 };

unsigned discover_read(const char *text); /* the ways in it; NULL: none. Ends the program if it is none of those that exist */
const char *discover_routers(void); /* nodes of BitTorrent's DHT to begin with: MOSAIK_DHT_ROUTERS, or the usual public ones */

#endif
