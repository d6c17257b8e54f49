// wire MICROSECONDS DEVICE DEVICE DEVICE
// Creates three TUN devices, and delivers each IPv4 packet after a delay: an address that ends in 1
// belongs to the first device, and so on. Not every kernel has netem, and a relay in Node would
// take much of the CPU time that is being measured.

#define _GNU_SOURCE
#include <err.h>
#include <fcntl.h>
#include <linux/if_tun.h>
#include <net/if.h>
#include <netinet/ip.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/prctl.h>
#include <time.h>
#include <unistd.h>

#define DEVICES 3

struct packet {
  struct packet *next;
  long due;
  int device;
  size_t length;
  char bytes[];
};

static struct pollfd devices[DEVICES];
// The packets on their way, oldest first. TCP's windows limit their number.
static struct packet *first, *last;

static long now(void) {
  struct timespec time;
  clock_gettime(CLOCK_MONOTONIC, &time);
  return time.tv_sec * 1000000 + time.tv_nsec / 1000;
}

static int create_device(const char *name) {
  struct ifreq request = {.ifr_flags = IFF_TUN | IFF_NO_PI};
  strncpy(request.ifr_name, name, IFNAMSIZ - 1);
  int device = open("/dev/net/tun", O_RDWR);
  if (device < 0 || ioctl(device, TUNSETIFF, &request) != 0) err(1, "Cannot create %s", name);
  return device;
}

static void receive(int device, long delay) {
  static union {
    struct iphdr header;
    char bytes[IP_MAXPACKET];
  } buffer;
  ssize_t length = read(device, &buffer, sizeof buffer);
  if (length < 0) err(1, "Cannot read a packet");
  unsigned host = ntohl(buffer.header.daddr) & 0xff;
  if (buffer.header.version != 4 || host < 1 || host > DEVICES) return;
  struct packet *packet = malloc(sizeof *packet + length);
  if (packet == NULL) err(1, "Cannot keep a packet");
  *packet = (struct packet){NULL, now() + delay, devices[host - 1].fd, length};
  memcpy(packet->bytes, buffer.bytes, length);
  if (first == NULL) first = packet;
  else last->next = packet;
  last = packet;
}

static void deliver_first(void) {
  struct packet *packet = first;
  if (write(packet->device, packet->bytes, packet->length) < 0) warn("Cannot deliver a packet");
  first = packet->next;
  free(packet);
}

int main(int count, char **words) {
  if (count != 2 + DEVICES) errx(2, "Usage: wire MICROSECONDS DEVICE DEVICE DEVICE");
  long delay = atol(words[1]);
  prctl(PR_SET_TIMERSLACK, 1);
  for (int at = 0; at < DEVICES; at++)
    devices[at] = (struct pollfd){.fd = create_device(words[2 + at]), .events = POLLIN};
  fputs("ready\n", stderr);
  for (;;) {
    long left = first == NULL ? 0 : first->due - now();
    if (left < 0) left = 0;
    struct timespec timeout = {left / 1000000, left % 1000000 * 1000};
    if (ppoll(devices, DEVICES, first == NULL ? NULL : &timeout, NULL) < 0) err(1, "Cannot wait");
    for (int at = 0; at < DEVICES; at++)
      if (devices[at].revents != 0) receive(devices[at].fd, delay);
    while (first != NULL && first->due <= now()) deliver_first();
  }
}
