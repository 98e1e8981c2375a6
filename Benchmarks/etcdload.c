// etcdload: zkload's counterpart for etcd's gRPC API, with the same options and the same kind of JSON line.
//
//   cc -O2 -o etcdload etcdload.c -lnghttp2
//   ./etcdload -a 127.0.0.1:2379 -w get -c 16 -d 32 -t 5 -p SERVER_PID
//
// One thread, -c HTTP/2 connections, -d calls in flight on each, for one of 1,000 keys with values of
// 100 bytes. A call is an error unless it ends with grpc-status 0 and, for a read, returns a value.
// load_cores is the CPU time of this program per second: near 1, it is the bottleneck.
//
// Workloads (-w), named after the ZooKeeper requests that they correspond to:
//   get        KV.Range, serializable
//   sync-get   KV.Range, linearizable
//   set        KV.Put
#define _GNU_SOURCE
#include <netinet/tcp.h>
#include <nghttp2/nghttp2.h>
#include <poll.h>
#include <signal.h>

#include "targets.h"

enum { W_GET, W_SYNC_GET, W_SET };
static const char *workload_names[] = {"get", "sync-get", "set", NULL};
enum { KEY_COUNT = 1000, VALUE_BYTES = 100, GRPC_PREFIX_BYTES = 5, WINDOW_BYTES = 1 << 24 };
// Protocol Buffers tags of RangeRequest and PutRequest. Source: etcdserverpb/rpc.proto.
enum { TAG_KEY = 1 << 3 | 2, TAG_VALUE = 2 << 3 | 2, TAG_SERIALIZABLE = 7 << 3 };
#define PREPARE_LIMIT_NS 60000000000ull

typedef struct { int fd, in_flight; nghttp2_session *session; } Conn;
typedef struct { uint64_t at; int workload, succeeded; size_t received, sent, length; uint8_t body[64 + VALUE_BYTES]; } Call;

static int workload = W_GET, conn_count = 16, depth = 16;
static double seconds = 5, warmup = 1;
static Conn *conns;
static struct pollfd *polled;
static uint64_t errors;
static uint8_t value[VALUE_BYTES];

static void fail(const char *why) { fprintf(stderr, "etcdload: %s\n", why); exit(1); }
static void check(ssize_t result) { if (result < 0) fail(nghttp2_strerror((int)result)); }

// MARK: requests

// Lengths are below 128, so each is a varint of one byte.
static void encode(Call *call, int key) {
  uint8_t *p = call->body + GRPC_PREFIX_BYTES;
  p[0] = TAG_KEY; p[1] = (uint8_t)sprintf((char *)p + 2, "/etcdload-%d/n%08d", getpid(), key); p += 2 + p[1];
  if (call->workload == W_SET) { *p++ = TAG_VALUE; *p++ = VALUE_BYTES; p = mempcpy(p, value, VALUE_BYTES); }
  if (call->workload == W_GET) { *p++ = TAG_SERIALIZABLE; *p++ = 1; }
  call->length = (size_t)(p - call->body);
  call->body[GRPC_PREFIX_BYTES - 1] = (uint8_t)(call->length - GRPC_PREFIX_BYTES);
}
static ssize_t read_body(nghttp2_session *s, int32_t stream, uint8_t *to, size_t room, uint32_t *flags, nghttp2_data_source *source, void *conn) {
  Call *call = source->ptr;
  size_t count = call->length - call->sent < room ? call->length - call->sent : room;
  memcpy(to, call->body + call->sent, count); call->sent += count;
  if (call->sent == call->length) *flags |= NGHTTP2_DATA_FLAG_EOF;
  return (ssize_t)count;
}
static nghttp2_nv header(const char *name, const char *text) {
  return (nghttp2_nv){(uint8_t *)name, (uint8_t *)text, strlen(name), strlen(text), NGHTTP2_NV_FLAG_NO_COPY_NAME | NGHTTP2_NV_FLAG_NO_COPY_VALUE};
}
static void submit(Conn *c, int kind, int key) {
  Call *call = calloc(1, sizeof *call); if (!call) die("memory");
  call->at = now_ns(); call->workload = kind; encode(call, key);
  nghttp2_nv headers[] = {header(":method", "POST"), header(":scheme", "http"), header(":authority", "localhost"),
                          header(":path", kind == W_SET ? "/etcdserverpb.KV/Put" : "/etcdserverpb.KV/Range"),
                          header("content-type", "application/grpc"), header("te", "trailers")};
  nghttp2_data_provider body = {.source.ptr = call, .read_callback = read_body};
  check(nghttp2_submit_request(c->session, NULL, headers, sizeof headers / sizeof *headers, &body, call));
  c->in_flight++;
}

// MARK: replies

static int on_header(nghttp2_session *s, const nghttp2_frame *frame, const uint8_t *name, size_t name_length, const uint8_t *text, size_t text_length, uint8_t flags, void *conn) {
  Call *call = nghttp2_session_get_stream_user_data(s, frame->hd.stream_id);
  if (call && !strcmp((const char *)name, "grpc-status")) call->succeeded = !strcmp((const char *)text, "0");
  return 0;
}
static int on_data(nghttp2_session *s, uint8_t flags, int32_t stream, const uint8_t *data, size_t length, void *conn) {
  Call *call = nghttp2_session_get_stream_user_data(s, stream);
  if (call) call->received += length;
  return 0;
}
static int on_close(nghttp2_session *s, int32_t stream, uint32_t error, void *conn) {
  Call *call = nghttp2_session_get_stream_user_data(s, stream);
  // The reply for a missing key has only a header, which is shorter than a value.
  if (error || !call->succeeded || (call->workload != W_SET && call->received < VALUE_BYTES)) errors++;
  hist_add(now_ns() - call->at);
  ((Conn *)conn)->in_flight--;
  free(call);
  return 0;
}

// MARK: the loop

static void write_all(int fd, const uint8_t *p, size_t length) {
  for (ssize_t n; length; p += n, length -= (size_t)n) if ((n = write(fd, p, length)) < 0) die("write");
}
// nghttp2 yields one frame at a time; batching them saves two system calls per request.
static void flush_out(Conn *c) {
  static uint8_t batch[1 << 17];
  size_t used = 0; const uint8_t *frame;
  for (ssize_t n; (n = nghttp2_session_mem_send(c->session, &frame)); used += (size_t)n) {
    check(n);
    if (used + (size_t)n > sizeof batch) { write_all(c->fd, batch, used); used = 0; }
    memcpy(batch + used, frame, (size_t)n);
  }
  write_all(c->fd, batch, used);
}
static void turn(void) {
  static uint8_t input[1 << 17];
  for (int i = 0; i < conn_count; i++) flush_out(&conns[i]);
  if (poll(polled, (nfds_t)conn_count, 20) < 0) die("poll");
  for (int i = 0; i < conn_count; i++) {
    if (!polled[i].revents) continue;
    ssize_t n = read(conns[i].fd, input, sizeof input);
    if (n <= 0) fail("connection lost");
    check(nghttp2_session_mem_recv(conns[i].session, input, (size_t)n));
  }
}
// Returns the seconds that it took.
static double load(double duration) {
  uint64_t start = now_ns();
  while (now_ns() - start < (uint64_t)(duration * 1e9)) {
    for (int i = 0; i < conn_count; i++) while (conns[i].in_flight < depth) submit(&conns[i], workload, rand() % KEY_COUNT);
    turn();
  }
  return (double)(now_ns() - start) / 1e9;
}

// MARK: setup

static void dial(int index) {
  Conn *c = &conns[index]; int one = 1;
  c->fd = socket(AF_INET, SOCK_STREAM, 0); if (c->fd < 0) die("socket");
  setsockopt(c->fd, IPPROTO_TCP, TCP_NODELAY, &one, sizeof one);
  if (connect(c->fd, (struct sockaddr *)&targets[index % target_count], sizeof *targets) < 0) die("connect");
  polled[index] = (struct pollfd){.fd = c->fd, .events = POLLIN};
  nghttp2_session_callbacks *callbacks;
  check(nghttp2_session_callbacks_new(&callbacks));
  nghttp2_session_callbacks_set_on_header_callback(callbacks, on_header);
  nghttp2_session_callbacks_set_on_data_chunk_recv_callback(callbacks, on_data);
  nghttp2_session_callbacks_set_on_stream_close_callback(callbacks, on_close);
  check(nghttp2_session_client_new(&c->session, callbacks, c));
  nghttp2_session_callbacks_del(callbacks);
  check(nghttp2_submit_settings(c->session, NGHTTP2_FLAG_NONE, NULL, 0));
  check(nghttp2_session_set_local_window_size(c->session, NGHTTP2_FLAG_NONE, 0, WINDOW_BYTES));
}
static void prepare(void) {
  for (int key = 0; key < KEY_COUNT; key++) submit(&conns[0], W_SET, key);
  for (uint64_t limit = now_ns() + PREPARE_LIMIT_NS; conns[0].in_flight && now_ns() < limit;) turn();
  if (errors || conns[0].in_flight) fail("could not create the keys");
}
static void usage(void) { fprintf(stderr, "see the head of etcdload.c\n"); exit(2); }
static void parse(int argc, char **argv) {
  for (int o; (o = getopt(argc, argv, "a:w:c:d:t:u:p:")) != -1;) switch (o) {
    case 'a': parse_targets(optarg); break;
    case 'w': for (workload = 0; workload_names[workload] && strcmp(optarg, workload_names[workload]);) workload++; break;
    case 'c': conn_count = atoi(optarg); break;
    case 'd': depth = atoi(optarg); break;
    case 't': seconds = atof(optarg); break;
    case 'u': warmup = atof(optarg); break;
    case 'p': parse_pids(optarg); break;
    default: usage();
  }
  if (!target_count || !workload_names[workload] || conn_count < 1 || depth < 1 || seconds <= 0 || warmup < 0) usage();
}
int main(int argc, char **argv) {
  parse(argc, argv);
  signal(SIGPIPE, SIG_IGN);
  for (int i = 0; i < VALUE_BYTES; i++) value[i] = (uint8_t)rand();
  conns = calloc((size_t)conn_count, sizeof *conns); polled = calloc((size_t)conn_count, sizeof *polled);
  if (!conns || !polled) die("memory");
  for (int i = 0; i < conn_count; i++) dial(i);
  prepare();
  load(warmup);
  errors = 0; hist_clear();
  double cpu = cpu_seconds(), own_cpu = cpu_seconds_of(getpid()), took = load(seconds), done = (double)hist_count;
  printf("{\"workload\":\"%s\",\"seconds\":%.2f,\"ops_per_s\":%.0f,\"p50_us\":%.0f,\"p99_us\":%.0f,\"max_us\":%.0f,\"errors\":%llu,\"cpu_us_per_op\":%.2f,\"rss_mb\":%.1f,\"load_cores\":%.2f}\n",
         workload_names[workload], took, done / took, hist_us(.5), hist_us(.99), (double)hist_max / 1000.0, (unsigned long long)errors,
         done ? (cpu_seconds() - cpu) * 1e6 / done : 0, memory_mb("VmRSS"), (cpu_seconds_of(getpid()) - own_cpu) / took);
  return errors != 0;
}
