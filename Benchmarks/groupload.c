// groupload: a group of clients that each send a burst of gets and sets, await the replies, pause, and repeat.
//
// usage: groupload TARGETS PATH CLIENTS BYTES WRITE_PERCENT DEPTH PAUSE_MS SECONDS SEED plain|tls
//
// PATH must exist, with a value of BYTES. It prints a line once all have sessions, and begins when it reads one.
// At the end it prints JSON, with each request's microseconds from the start of its burst. A seed gives every server
// the same requests and pauses.
#define _GNU_SOURCE
#include <netinet/tcp.h>
#include <openssl/ssl.h>
#include <signal.h>
#include <sys/epoll.h>
#include <sys/socket.h>

#include "targets.h"

enum { OP_GET = 4, OP_SET = 5, OP_CLOSE = -11, REPLY_HEADER = 20, HANDSHAKES = 200, SESSION_MS = 40000 };
// A stock client with a session of 10 s gives up on a server that has been silent for two thirds of that.
static const uint64_t PATIENCE_NS = 6666000000, SESSION_NS = SESSION_MS * 1000000ull;

typedef enum { NEW, OPENING, PAUSING, WAITING, CLOSING, GONE } State;
typedef struct {
  State state;
  int fd, missing, bursts;
  SSL *tls;
  unsigned seed;
  uint64_t began, due;             // of the burst; of the next one, or of giving up
  uint8_t *out; size_t out_length, out_sent;
  uint8_t header[REPLY_HEADER]; size_t received;  // of the current reply
} Client;
typedef struct { uint32_t *all; size_t count, capacity; } Times;

static const char *path;
static int count, size, write_percent, depth, poller, in_state[GONE + 1];
static uint64_t pause_ns;
static Client *clients;
static Times first_times, later_times;
static long lost, errors, timeouts;
static int counts_timeouts = 1;

// MARK: requests

static void put(Client *c, const void *bytes, size_t length) { memcpy(c->out + c->out_length, bytes, length); c->out_length += length; }
static void put32(Client *c, int32_t value) { uint32_t big = htonl((uint32_t)value); put(c, &big, 4); }
static void put_zeros(Client *c, size_t length) { memset(c->out + c->out_length, 0, length); c->out_length += length; }
static int32_t get32(const uint8_t *p) { uint32_t big; memcpy(&big, p, 4); return (int32_t)ntohl(big); }

static void enter(Client *c, State state) { in_state[c->state]--; in_state[c->state = state]++; }

static void begin(Client *c, State state, int replies, size_t room) {
  free(c->out);
  if (!(c->out = malloc(room))) die("malloc");
  c->out_length = c->out_sent = 0;
  c->missing = replies;
  enter(c, state);
}

static void put_request(Client *c, int is_write) {
  int path_length = (int)strlen(path);
  put32(c, 12 + path_length + (is_write ? 8 + size : 1));
  put32(c, 1); put32(c, is_write ? OP_SET : OP_GET); put32(c, path_length); put(c, path, (size_t)path_length);
  if (!is_write) { put_zeros(c, 1); return; }
  put32(c, size); put_zeros(c, (size_t)size); put32(c, -1);
}

static uint64_t share_of_pause(Client *c, int least_percent, int most_percent) {
  double percent = least_percent + (most_percent - least_percent) * (double)rand_r(&c->seed) / RAND_MAX;
  return (uint64_t)((double)pause_ns * percent / 100);
}

// MARK: the socket

static void hang_up(Client *c) {
  // `tcpi_total_rto` came with Linux 6.7, and is missing from glibc's structure.
  uint16_t info[121];
  socklen_t length = sizeof info;
  if (getsockopt(c->fd, IPPROTO_TCP, TCP_INFO, info, &length) || length < sizeof info) counts_timeouts = 0;
  else timeouts += info[120];
  close(c->fd);
  enter(c, GONE);
}

static void lose(Client *c) {
  if (c->state != CLOSING) lost++;
  hang_up(c);
}

// The bytes moved; 0 if the socket is not ready, and -1 if it is closed.
static ssize_t move(Client *c, int is_write, uint8_t *bytes, size_t length) {
  if (!c->tls) {
    ssize_t moved = is_write ? write(c->fd, bytes, length) : read(c->fd, bytes, length);
    return moved > 0 ? moved : moved < 0 && errno == EAGAIN ? 0 : -1;
  }
  int moved = is_write ? SSL_write(c->tls, bytes, (int)length) : SSL_read(c->tls, bytes, (int)length);
  if (moved > 0) return moved;
  int error = SSL_get_error(c->tls, moved);
  return error == SSL_ERROR_WANT_READ || error == SSL_ERROR_WANT_WRITE ? 0 : -1;
}

static void record(Times *times, uint64_t ns) {
  if (times->count == times->capacity) {
    times->capacity = 2 * times->capacity + 1024;
    if (!(times->all = realloc(times->all, times->capacity * sizeof *times->all))) die("realloc");
  }
  times->all[times->count++] = (uint32_t)(ns / 1000);
}

static void end_reply(Client *c, uint64_t time) {
  if (c->state == CLOSING) { hang_up(c); return; }
  if (c->state == WAITING) {
    errors += get32(c->header + 16) != 0;
    record(c->bursts == 1 ? &first_times : &later_times, time - c->began);
  }
  if (--c->missing > 0) return;
  c->due = time + share_of_pause(c, 50, 100);
  enter(c, PAUSING);
}

// Keeps only the header of each reply.
static void take(Client *c, const uint8_t *bytes, size_t length) {
  uint64_t time = now_ns();
  if (c->state == WAITING) c->due = time + PATIENCE_NS;
  while (length > 0 && c->state != GONE) {
    int in_header = c->received < REPLY_HEADER;
    size_t wanted = (in_header ? REPLY_HEADER : 4 + (size_t)get32(c->header)) - c->received;
    size_t part = wanted < length ? wanted : length;
    if (in_header) memcpy(c->header + c->received, bytes, part);
    c->received += part; bytes += part; length -= part;

    if (c->received < REPLY_HEADER || c->received < 4 + (size_t)get32(c->header)) continue;
    c->received = 0;
    end_reply(c, time);
  }
}

// Events are edge-triggered, so this goes on until the socket is not ready in either direction.
static void serve(Client *c) {
  static uint8_t input[256 << 10];
  while (c->state != GONE) {
    ssize_t sent = c->out_sent < c->out_length ? move(c, 1, c->out + c->out_sent, c->out_length - c->out_sent) : 0;
    ssize_t got = move(c, 0, input, sizeof input);
    if (sent < 0 || got < 0) { lose(c); return; }
    if (sent == 0 && got == 0) return;
    c->out_sent += (size_t)sent;
    if (got > 0) take(c, input, (size_t)got);
  }
}

static void dial(Client *c, SSL_CTX *context) {
  int one = 1;
  struct sockaddr_in *target = &targets[(c - clients) % target_count];
  if ((c->fd = socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK, 0)) < 0) die("socket");
  setsockopt(c->fd, IPPROTO_TCP, TCP_NODELAY, &one, sizeof one);
  if (connect(c->fd, (struct sockaddr *)target, sizeof *target) && errno != EINPROGRESS) die("connect");
  epoll_ctl(poller, EPOLL_CTL_ADD, c->fd, &(struct epoll_event){EPOLLIN | EPOLLOUT | EPOLLET, {.ptr = c}});
  if (context) {
    c->tls = SSL_new(context);
    SSL_set_fd(c->tls, c->fd);
    SSL_set_connect_state(c->tls);
  }

  begin(c, OPENING, 1, 64);
  put32(c, 44); put_zeros(c, 12); put32(c, SESSION_MS); put_zeros(c, 8); put32(c, 16); put_zeros(c, 16);
  c->due = now_ns() + SESSION_NS;
}

// MARK: the run

// Serves the sockets for a moment, but no longer than until `until`, and gives up on silent servers.
static void poll_until(uint64_t until) {
  struct epoll_event events[64];
  uint64_t time = now_ns(), wait_ms = until > time ? (until - time + 999999) / 1000000 : 0;
  for (int i = epoll_wait(poller, events, 64, wait_ms < 100 ? (int)wait_ms : 100); i-- > 0;) serve(events[i].data.ptr);

  time = now_ns();
  for (Client *c = clients; c < clients + count; c++)
    if ((c->state == OPENING || c->state == WAITING || c->state == CLOSING) && c->due < time) lose(c);
}

static void send_burst(Client *c) {
  begin(c, WAITING, depth, (size_t)depth * (strlen(path) + (size_t)size + 24));
  for (int i = 0; i < depth; i++) put_request(c, rand_r(&c->seed) % 100 < write_percent);
  c->bursts++;
  c->began = now_ns();
  c->due = c->began + PATIENCE_NS;
  serve(c);
}

static void run(double seconds) {
  uint64_t start = now_ns(), end = start + (uint64_t)(seconds * 1e9);
  for (Client *c = clients; c < clients + count; c++) c->due = start + share_of_pause(c, 0, 75);

  for (int is_over = 0; !is_over;) {
    uint64_t time = now_ns(), next = UINT64_MAX;
    is_over = time >= end;
    for (Client *c = clients; c < clients + count; c++) {
      // Every client sends two bursts at least, since its first is timed apart.
      int has_more = c->state == PAUSING && (time < end || c->bursts < 2);
      if (has_more && c->due <= time) send_burst(c);
      if (has_more && c->due < next) next = c->due;
      if (has_more || c->state == WAITING) is_over = 0;
    }
    if (!is_over) poll_until(next);
  }
}

static void say_and_wait(const char *line) {
  puts(line);
  fflush(stdout);
  if (getchar() == EOF) exit(1);
}

static void print_times(const char *name, const Times *times) {
  printf(", \"%s\": [", name);
  for (size_t i = 0; i < times->count; i++) printf(i ? ",%u" : "%u", times->all[i]);
  printf("]");
}

int main(int word_count, char **words) {
  if (word_count != 11) { fprintf(stderr, "groupload takes ten arguments; see its source\n"); return 2; }
  parse_targets(words[1]);
  path = words[2];
  count = atoi(words[3]); size = atoi(words[4]); write_percent = atoi(words[5]); depth = atoi(words[6]);
  pause_ns = (uint64_t)atoi(words[7]) * 1000000;
  SSL_CTX *context = strcmp(words[10], "tls") ? NULL : SSL_CTX_new(TLS_client_method());
  signal(SIGPIPE, SIG_IGN);
  poller = epoll_create1(0);
  if (!(clients = calloc((size_t)count, sizeof *clients))) die("calloc");
  in_state[NEW] = count;

  srand((unsigned)atol(words[9]));
  for (Client *c = clients; c < clients + count; c++) {
    c->seed = (unsigned)rand();
    while (in_state[OPENING] >= HANDSHAKES) poll_until(UINT64_MAX);
    dial(c, context);
  }
  while (in_state[OPENING] > 0) poll_until(UINT64_MAX);
  say_and_wait("ready");

  // Sessions end only once all groups are done, since each end is a write.
  run(atof(words[8]));
  say_and_wait("done");
  for (Client *c = clients; c < clients + count; c++) {
    if (c->state == GONE) continue;
    begin(c, CLOSING, 1, 12);
    put32(c, 8); put32(c, 1); put32(c, OP_CLOSE);
    c->due = now_ns() + PATIENCE_NS;
    serve(c);
  }
  while (in_state[CLOSING] > 0) poll_until(UINT64_MAX);

  printf("{\"lost\": %ld, \"errors\": %ld, \"timeouts\": ", lost, errors);
  if (counts_timeouts) printf("%ld", timeouts); else printf("null");
  print_times("first_us", &first_times);
  print_times("later_us", &later_times);
  puts("}");
}
