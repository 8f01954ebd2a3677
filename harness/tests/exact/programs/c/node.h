/* The broadcast node that both C test programs share. */

#ifndef NODE_H
#define NODE_H

#include <stdbool.h>
#include <stddef.h>

#define GOSSIP_MS 100

enum { NAME = 16, PEERS = 64, VALUES = 8192, LINE = 256 * 1024 };

struct node {
    char id[NAME];
    char peers[PEERS][NAME];
    int peer_count;
    long seen[VALUES];
    int seen_count;
    int file;
    bool quiet;
};

/* A buffer that splits a byte stream into lines. */
struct lines {
    char bytes[LINE];
    size_t length;
};

/* Initializes a node and recovers any values that were stored before a crash. */
void node_open(struct node *node, bool quiet);

/* Handles one JSON message and sends the response, if it needs one. */
void node_handle(struct node *node, char *line);

/* Sends all known values to a random peer, so an earlier lost message is harmless. */
void node_gossip(struct node *node);

/* Reads once from stdin, blocking until data is available. Returns false on EOF or error. */
bool lines_read(struct lines *lines);

/* Moves the next complete line into `line`. Returns false if there is none yet. */
bool lines_next(struct lines *lines, char line[LINE]);

/* Writes a JSON object of values that normally differ between runs. */
void chance(char *text, size_t size);

#endif
