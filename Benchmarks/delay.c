// delay: a network device that makes this machine distant from itself, and leaves TCP's windows as they are.
//
// usage: delay DEVICE
//
// An IPv4 packet for A.B.N.D comes back with its addresses swapped, which keeps its checksums valid. That takes
// N/2 ms, so a connection to that address has a round trip of N ms. It prints a line once the device exists.
#define _GNU_SOURCE
#include <fcntl.h>
#include <linux/if.h>
#include <linux/if_tun.h>
#include <linux/virtio_net.h>
#include <poll.h>
#include <sys/ioctl.h>
#include <sys/prctl.h>

#include "meter.h"

// As on a real card, a packet may stand for many segments, which a header before it describes.
enum { HEADER = sizeof(struct virtio_net_hdr), SOURCE = HEADER + 12, DESTINATION = HEADER + 16, DELAYS = 256 };

typedef struct Packet { struct Packet *next; uint64_t due; size_t length; uint8_t bytes[]; } Packet;
// One queue for each delay, so that each is in order.
static struct { Packet *first, *last; } queues[DELAYS];

static void fail(const char *what) { perror(what); exit(1); }

static void take(int device) {
  static uint8_t bytes[HEADER + 65536];
  for (ssize_t length; (length = read(device, bytes, sizeof bytes)) > 0;) {
    if (bytes[HEADER] >> 4 != 4) continue;
    Packet *packet = malloc(sizeof *packet + (size_t)length);
    if (!packet) fail("malloc");

    unsigned trip_ms = bytes[DESTINATION + 2];
    *packet = (Packet){.due = now_ns() + trip_ms * 500000ull, .length = (size_t)length};
    memcpy(packet->bytes, bytes, (size_t)length);
    memcpy(packet->bytes + SOURCE, bytes + DESTINATION, 4);
    memcpy(packet->bytes + DESTINATION, bytes + SOURCE, 4);

    if (queues[trip_ms].first) queues[trip_ms].last->next = packet;
    else queues[trip_ms].first = packet;
    queues[trip_ms].last = packet;
  }
}

// Returns the nanoseconds until the next packet is due.
static uint64_t deliver(int device) {
  uint64_t time = now_ns(), next = time + 500000000;
  for (int i = 0; i < DELAYS; i++) {
    for (Packet *packet; (packet = queues[i].first) && packet->due <= time; free(packet)) {
      if (write(device, packet->bytes, packet->length) < 0) fail("write");
      queues[i].first = packet->next;
    }
    if (queues[i].first && queues[i].first->due < next) next = queues[i].first->due;
  }
  time = now_ns();
  return next > time ? next - time : 0;
}

int main(int count, char **words) {
  if (count != 2) { fprintf(stderr, "usage: delay DEVICE\n"); return 2; }
  struct ifreq request = {.ifr_flags = IFF_TUN | IFF_NO_PI | IFF_VNET_HDR};
  snprintf(request.ifr_name, sizeof request.ifr_name, "%s", words[1]);
  int device = open("/dev/net/tun", O_RDWR | O_NONBLOCK);
  if (device < 0 || ioctl(device, TUNSETIFF, &request) || ioctl(device, TUNSETOFFLOAD, TUN_F_CSUM | TUN_F_TSO4)) fail("/dev/net/tun");
  prctl(PR_SET_TIMERSLACK, 1000);
  puts("ready");
  fflush(stdout);

  for (;;) {
    struct timespec wait = {.tv_nsec = (long)deliver(device)};
    if (ppoll(&(struct pollfd){.fd = device, .events = POLLIN}, 1, &wait, NULL) > 0) take(device);
  }
}
