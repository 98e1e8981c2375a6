// durable-floor: the least that a lone durable write on three members can cost, as a yardstick.
//
//   cc -O2 -o durable-floor durable-floor.c && ./durable-floor DIRECTORY WRITES-PER-SECOND SECONDS
//
// Each member has a network thread and a log thread, and they exchange one-byte messages over loopback TCP.
// A client writes to the leader, which proposes. Each log thread appends an entry to a preallocated file, syncs,
// and acknowledges. With two ACKs the leader replies and commits. Prints the members' CPU time as one JSON line.
#define _GNU_SOURCE
#include <arpa/inet.h>
#include <fcntl.h>
#include <netinet/tcp.h>
#include <pthread.h>
#include <semaphore.h>
#include <sys/epoll.h>

#include "meter.h"

#define MUST(condition) do { if (!(condition)) { perror(#condition); exit(1); } } while (0)

enum { MEMBERS = 3, ENTRY_BYTES = 180, FILE_BYTES = 64 << 20 };
enum { PROPOSAL = 'p', ACK = 'a', COMMIT = 'c' };

// `socket` is the member's end of its link, and `peer` the leader's. For the leader, `peer` is the client's.
typedef struct { int socket, peer, file, acknowledged; sem_t proposals; } Member;
static Member members[MEMBERS], *const leader = members;

static void tell(int socket, char message) { MUST(write(socket, &message, 1) == 1); }

static void count_ack(Member *from) {
  static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
  static int committed;
  int votes = 0;
  pthread_mutex_lock(&lock);
  from->acknowledged++;
  for (int i = 0; i < MEMBERS; i++) votes += members[i].acknowledged > committed;
  committed += votes > MEMBERS / 2;
  pthread_mutex_unlock(&lock);
  if (votes <= MEMBERS / 2) return;
  tell(leader->socket, COMMIT);
  for (int i = 1; i < MEMBERS; i++) tell(members[i].peer, COMMIT);
}

static void *run_log(void *argument) {
  static const char entry[ENTRY_BYTES] = {1};
  Member *member = argument;
  for (off_t at = 0; sem_wait(&member->proposals) == 0; at += ENTRY_BYTES) {
    MUST(pwrite(member->file, entry, ENTRY_BYTES, at) == ENTRY_BYTES && fdatasync(member->file) == 0);
    if (member == leader) count_ack(leader); else tell(member->socket, ACK);
  }
  return NULL;
}

static void watch(int poll, int socket, Member *sender) {
  MUST(epoll_ctl(poll, EPOLL_CTL_ADD, socket, &(struct epoll_event){EPOLLIN, {.ptr = sender}}) == 0);
}

static void *run_network(void *argument) {
  Member *member = argument;
  int poll = epoll_create1(0);
  watch(poll, member->socket, NULL);
  for (int i = 1; member == leader && i < MEMBERS; i++) watch(poll, members[i].peer, &members[i]);
  for (struct epoll_event event; epoll_wait(poll, &event, 1, -1) == 1;) {
    Member *follower = event.data.ptr;
    char messages[64];
    ssize_t count = read(follower ? follower->peer : member->socket, messages, sizeof messages);
    for (ssize_t at = 0; at < count; at++) {
      if (messages[at] == ACK) count_ack(follower);
      if (messages[at] != PROPOSAL) continue;
      for (int i = 1; member == leader && i < MEMBERS; i++) tell(members[i].peer, PROPOSAL);
      sem_post(&member->proposals);
    }
  }
  return NULL;
}

static void prepare(Member *member) {
  char name[] = "log-XXXXXX";
  MUST((member->file = mkstemp(name)) >= 0 && fallocate(member->file, 0, 0, FILE_BYTES) == 0 && fsync(member->file) == 0);
  struct sockaddr_in address = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
  socklen_t length = sizeof address;
  int listener = socket(AF_INET, SOCK_STREAM, 0), one = 1;
  MUST(bind(listener, (void *)&address, length) == 0 && listen(listener, 1) == 0);
  MUST(getsockname(listener, (void *)&address, &length) == 0);
  MUST(connect(member->socket = socket(AF_INET, SOCK_STREAM, 0), (void *)&address, length) == 0);
  MUST((member->peer = accept(listener, NULL, NULL)) >= 0 && close(listener) == 0);
  setsockopt(member->socket, IPPROTO_TCP, TCP_NODELAY, &one, sizeof one);
  setsockopt(member->peer, IPPROTO_TCP, TCP_NODELAY, &one, sizeof one);
  sem_init(&member->proposals, 0, 0);
}

// Of all threads but the caller's, which is the client.
static double members_cpu_ms(void) {
  struct timespec all, own;
  clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &all);
  clock_gettime(CLOCK_THREAD_CPUTIME_ID, &own);
  return (double)(all.tv_sec - own.tv_sec) * 1e3 + (double)(all.tv_nsec - own.tv_nsec) / 1e6;
}

int main(int argc, char **argv) {
  double rate = argc == 4 ? atof(argv[2]) : 0, seconds = argc == 4 ? atof(argv[3]) : 0;
  if (rate <= 0 || seconds <= 0) { fprintf(stderr, "durable-floor DIRECTORY WRITES-PER-SECOND SECONDS\n"); return 2; }
  MUST(chdir(argv[1]) == 0);
  for (int i = 0; i < MEMBERS; i++) prepare(&members[i]);
  for (int i = 0; i < MEMBERS; i++) {
    pthread_t thread;
    MUST(!pthread_create(&thread, NULL, run_network, &members[i]) && !pthread_create(&thread, NULL, run_log, &members[i]));
  }
  double before = members_cpu_ms();
  for (uint64_t began = now_ns(), written = 0; (double)written < rate * seconds; written++) {
    uint64_t due = began + (uint64_t)((double)written * 1e9 / rate);
    clock_nanosleep(CLOCK_MONOTONIC, TIMER_ABSTIME, &(struct timespec){(time_t)(due / 1000000000), (long)(due % 1000000000)}, NULL);
    char reply;
    tell(leader->peer, PROPOSAL);
    MUST(read(leader->peer, &reply, 1) == 1);
  }
  printf("{\"cpu_ms_per_s\":%.2f}\n", (members_cpu_ms() - before) / seconds);
}
