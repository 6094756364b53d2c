// Carries packets between network namespaces, late. It stands in for netem, which not every kernel has.
//   distance NAMESPACE:MS …    the nth namespace has the TUN device "far", and an address that ends with n
// A packet takes the greater MS of its two ends. None is lost or overtaken, and the bandwidth has no limit.
// Prints a line when it is ready, and ends with standard input.
#define _GNU_SOURCE
#include <fcntl.h>
#include <linux/if.h>
#include <linux/if_tun.h>
#include <linux/virtio_net.h>
#include <poll.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <time.h>
#include <unistd.h>

#define MAX_HOSTS 8
// The last byte of the destination in the header of IPv4.
#define DESTINATION_AT (sizeof(struct virtio_net_hdr) + 19)

struct packet {
  struct packet *next;
  long due_ns, size;
  unsigned char bytes[];
};

static struct { struct packet *first, *last; } queues[MAX_HOSTS + 1][MAX_HOSTS + 1];
// Index 0 is standard input.
static struct pollfd devices[MAX_HOSTS + 1] = {{.fd = 0, .events = POLLIN}};
static long delay_ns[MAX_HOSTS + 1];
static int hosts;

static void fail(const char *what) {
  perror(what);
  exit(1);
}

static long now_ns(void) {
  struct timespec t;
  clock_gettime(CLOCK_MONOTONIC, &t);
  return t.tv_sec * 1000000000 + t.tv_nsec;
}

// With offloading, TCP hands over 64 KiB at a time, so that this program needs little of the CPU that the brokers share.
static int open_device(const char *namespace) {
  char path[256];
  snprintf(path, sizeof path, "/run/netns/%s", namespace);
  if (setns(open(path, O_RDONLY), CLONE_NEWNET) != 0) fail(path);
  struct ifreq request = {.ifr_name = "far", .ifr_flags = IFF_TUN | IFF_NO_PI | IFF_VNET_HDR};
  int device = open("/dev/net/tun", O_RDWR | O_NONBLOCK);
  if (device < 0 || ioctl(device, TUNSETIFF, &request) != 0 || ioctl(device, TUNSETOFFLOAD, TUN_F_CSUM | TUN_F_TSO4) != 0)
    fail("/dev/net/tun");
  return device;
}

static void receive(int from) {
  static unsigned char bytes[70000];
  for (long size; (size = read(devices[from].fd, bytes, sizeof bytes)) > (long)DESTINATION_AT;) {
    int to = bytes[DESTINATION_AT];
    if (bytes[sizeof(struct virtio_net_hdr)] >> 4 != 4 || to < 1 || to > hosts) continue;
    struct packet *packet = malloc(sizeof *packet + size);
    *packet = (struct packet){.due_ns = now_ns() + (delay_ns[from] > delay_ns[to] ? delay_ns[from] : delay_ns[to]), .size = size};
    memcpy(packet->bytes, bytes, size);
    if (queues[from][to].first == NULL) queues[from][to].first = packet;
    else queues[from][to].last->next = packet;
    queues[from][to].last = packet;
  }
}

// Returns the nanoseconds until the next packet is due, less than a second.
static long deliver(void) {
  long next_ns = now_ns() + 999999999;
  for (int from = 1; from <= hosts; from++)
    for (int to = 1; to <= hosts; to++) {
      struct packet *packet;
      while ((packet = queues[from][to].first) != NULL && packet->due_ns <= now_ns()) {
        if (write(devices[to].fd, packet->bytes, packet->size) < 0) fail("write");
        queues[from][to].first = packet->next;
        free(packet);
      }
      if (packet != NULL && packet->due_ns < next_ns) next_ns = packet->due_ns;
    }
  long left_ns = next_ns - now_ns();
  return left_ns > 0 ? left_ns : 0;
}

int main(int argc, char **argv) {
  for (; hosts < argc - 1 && hosts < MAX_HOSTS; hosts++) {
    devices[hosts + 1] = (struct pollfd){.fd = open_device(strtok(argv[hosts + 1], ":")), .events = POLLIN};
    delay_ns[hosts + 1] = atof(strtok(NULL, "")) * 1e6;
  }
  puts("ready");
  fflush(stdout);
  while (ppoll(devices, hosts + 1, &(struct timespec){.tv_nsec = deliver()}, NULL) >= 0 && !devices[0].revents)
    for (int from = 1; from <= hosts; from++)
      if (devices[from].revents) receive(from);
}
