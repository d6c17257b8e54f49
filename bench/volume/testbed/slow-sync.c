// A library for LD_PRELOAD that stands in for a disk. Outside FUSE, a sync sleeps for
// SYNC_MICROSECONDS instead of reaching the disk, which all machines of a benchmark share. With 0,
// it is a real sync. If SYNC_COUNT_FILE is set, the first eight bytes of that file count the syncs.

#define _GNU_SOURCE
#include <errno.h>
#include <fcntl.h>
#include <linux/magic.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <sys/vfs.h>
#include <time.h>
#include <unistd.h>

// Linux ends a sleep about this much later than it was asked to.
#define TIMER_SLACK_MICROSECONDS 50

static long microseconds;
static uint64_t *count;

__attribute__((constructor)) static void read_settings(void) {
  const char *delay = getenv("SYNC_MICROSECONDS");
  if (delay == NULL) abort();
  microseconds = atol(delay);
  const char *path = getenv("SYNC_COUNT_FILE");
  if (path == NULL) return;
  int file = open(path, O_RDWR);
  count = mmap(NULL, sizeof *count, PROT_READ | PROT_WRITE, MAP_SHARED, file, 0);
  if (count == MAP_FAILED) abort();
  close(file);
}

static int sync_slowly(long call, int file) {
  struct statfs system;
  if (fstatfs(file, &system) != 0 || system.f_type == FUSE_SUPER_MAGIC) return syscall(call, file);
  if (count != NULL) __atomic_fetch_add(count, 1, __ATOMIC_RELAXED);
  if (microseconds == 0) return syscall(call, file);
  long asked = microseconds - TIMER_SLACK_MICROSECONDS;
  struct timespec left = {asked / 1000000, asked % 1000000 * 1000};
  while (asked > 0 && nanosleep(&left, &left) != 0 && errno == EINTR) continue;
  return 0;
}

int fsync(int file) { return sync_slowly(SYS_fsync, file); }

int fdatasync(int file) { return sync_slowly(SYS_fdatasync, file); }
