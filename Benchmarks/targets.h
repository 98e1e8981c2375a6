// targets.h: the addresses (-a) and processes (-p) of the servers under load.
#pragma once
#include <arpa/inet.h>
#include <errno.h>

#include "meter.h"

static struct sockaddr_in targets[16];
static int target_count;

static void die(const char *what) { fprintf(stderr, "%s: %s\n", what, strerror(errno)); exit(1); }

// "HOST:PORT,HOST:PORT": whoever has index i connects to the i-th of them, modulo their number.
static void parse_targets(char *s) {
  for (char *tok = strtok(s, ","); tok; tok = strtok(NULL, ",")) {
    char *colon = strrchr(tok, ':');
    if (!colon || target_count == 16) { fprintf(stderr, "-a takes HOST:PORT, at most 16 of them\n"); exit(2); }
    *colon = 0;
    targets[target_count].sin_family = AF_INET; targets[target_count].sin_port = htons((uint16_t)atoi(colon + 1));
    if (inet_pton(AF_INET, tok, &targets[target_count].sin_addr) != 1) { fprintf(stderr, "numeric IPv4 host only\n"); exit(2); }
    target_count++;
  }
}
static inline void parse_pids(char *s) {
  for (char *tok = strtok(s, ","); tok && pid_count < 16; tok = strtok(NULL, ",")) pids[pid_count++] = atoi(tok);
}
