// site.h: the tree and the requests of a large site, modelled on a ClickHouse cluster.
//
// A node is /clickhouse/tables/<36 characters>/01/replicas/<20>/parts/<24>: 119 bytes and eight levels, with
// 47 bytes of data. Each table has 1,000 of these parts. Requests go to uniformly random tables:
// 43.3% getData, 22% getChildren, 1.4% exists, and 33.3% a multi of two creates, a set and two deletes.
#pragma once
#include "wire.h"

enum { PARTS_PER_TABLE = 1000, PART_BYTES = 47, NEW_PART_BYTES = 97, SITE_PATH_ROOM = 160, SITE_OPERATION_ROOM = 320 };
enum { GETS_PER_MILLE = 433, LISTINGS_PER_MILLE = 220, EXISTS_PER_MILLE = 14 };
enum { TABLE_LEVEL = 3, PARTS_LEVEL = 7 };

static int table_count;
static const uint8_t part_data[NEW_PART_BYTES] = "block_id: 20260101_12345678901234567890_12345678901234567890";

// The numbers of a connection's acknowledged multis whose parts it has not deleted yet. Deleting only these keeps
// the requests valid after a lost connection. A multi takes one whenever there is one, so `depth` slots suffice.
typedef struct { int32_t *numbers; int count; } Deletable;
static Deletable *deletable;

static void site_init(int nodes, int connections, int depth) {
  table_count = (nodes + PARTS_PER_TABLE - 1) / PARTS_PER_TABLE;
  deletable = calloc((size_t)connections, sizeof *deletable); if (!deletable) die("memory");
  for (int i = 0; i < connections; i++) { deletable[i].numbers = malloc((size_t)depth * sizeof(int32_t)); if (!deletable[i].numbers) die("memory"); }
}

// MARK: paths

static uint32_t scramble(uint32_t n) { n *= 2654435761u; return n ^ (n >> 15); }
static int parts_path(char *path, int table) {
  return snprintf(path, SITE_PATH_ROOM, "/clickhouse/tables/%08x-7a1c-4e5b-9d20-%012d/01/replicas/replica-01.site.test/parts", scramble((uint32_t)table), table);
}
static void part_path(char *path, int table, int part) {
  int at = parts_path(path, table);
  snprintf(path + at, (size_t)(SITE_PATH_ROOM - at), "/20260101_%06d_%06d_0", part, part);
}
// One of the two parts that the multi with this number creates. The process id keeps runs apart.
static void new_part_path(char *path, int32_t number, int which) {
  static int run;
  if (!run) run = getpid();
  int at = parts_path(path, (int)(scramble((uint32_t)number) % (unsigned)table_count));
  snprintf(path + at, (size_t)(SITE_PATH_ROOM - at), "/%08d_%013d_%d", run, number, which);
}

// MARK: requests

static void put_operation(Conn *c, int op, const char *path) { p32(c, op); p8(c, 0); p32(c, -1); pstr(c, path); }
static void put_create(Conn *c, const char *path, int size) {
  put_operation(c, OP_CREATE, path); pbuf(c, part_data, size);
  p32(c, 1); p32(c, 31); pstr(c, "world"); pstr(c, "anyone"); p32(c, 0);
}
static size_t begin_multi(Conn *c, int operations) {
  size_t at = begin(c, (size_t)operations * SITE_OPERATION_ROOM);
  p32(c, c->next_xid); p32(c, OP_MULTI);
  return at;
}
static void finish_multi(Conn *c, size_t at, int32_t tag, uint64_t t) { p32(c, -1); p8(c, 1); p32(c, -1); finish(c, at); track(c, c->next_xid++, tag, t); }
// A failed multi may have no error in its header: its results then have the type -1.
static int multi_failed(const uint8_t *reply, int len) { return g32(reply + 12) || len < 20 || g32(reply + 16) == -1; }

// One multi with a table's ancestors and parts. The tag is positive.
static void send_table(Conn *c, int table, uint64_t t) {
  char path[SITE_PATH_ROOM]; size_t at = begin_multi(c, PARTS_LEVEL + PARTS_PER_TABLE);
  part_path(path, table, 0);
  int level = 1;
  for (char *slash = strchr(path + 1, '/'); slash; slash = strchr(slash + 1, '/'), level++) {
    *slash = 0;
    if (table == 0 || level >= TABLE_LEVEL) put_create(c, path, 0);
    *slash = '/';
  }
  for (int part = 0; part < PARTS_PER_TABLE; part++) { part_path(path, table, part); put_create(c, path, PART_BYTES); }
  finish_multi(c, at, table + 1, t);
}
// The tag is the multi's number, from 1.
static void send_new_parts(Conn *c, const char *existing, uint64_t t) {
  static int32_t number;
  char path[SITE_PATH_ROOM]; size_t at = begin_multi(c, 5); Deletable *own = &deletable[c->index];
  number++;
  for (int which = 0; which < 2; which++) { new_part_path(path, number, which); put_create(c, path, NEW_PART_BYTES); }
  put_operation(c, OP_SET, existing); pbuf(c, part_data, PART_BYTES); p32(c, -1);
  if (own->count) {
    own->count--;
    for (int which = 0; which < 2; which++) { new_part_path(path, own->numbers[own->count], which); put_operation(c, OP_DELETE, path); p32(c, -1); }
  }
  finish_multi(c, at, number, t);
}
static void on_new_parts(Conn *c, int32_t number) { Deletable *own = &deletable[c->index]; own->numbers[own->count++] = number; }
static void send_site_request(Conn *c, uint64_t random, uint64_t t) {
  char path[SITE_PATH_ROOM];
  int kind = (int)(random % 1000), part = (int)(random / 1000 % PARTS_PER_TABLE), table = (int)(random / 1000 / PARTS_PER_TABLE % (unsigned)table_count);
  if (kind < LISTINGS_PER_MILLE) { parts_path(path, table); send_path(c, OP_CHILDREN, path, 0, t); return; }
  part_path(path, table, part);
  if (kind < LISTINGS_PER_MILLE + GETS_PER_MILLE) send_path(c, OP_GET, path, 0, t);
  else if (kind < LISTINGS_PER_MILLE + GETS_PER_MILLE + EXISTS_PER_MILLE) send_path(c, OP_EXISTS, path, 0, t);
  else send_new_parts(c, path, t);
}
