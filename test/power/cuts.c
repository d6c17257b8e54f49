// A preloaded library that records power cuts while the directory $POWER_IMAGES/cuts exists.
//
// A cut is a reflink of the image beneath the file system. It is atomic, and lacks all that the
// file system still has in memory. The file `list` gets a line for each, which cuts.ts reads.

#define _GNU_SOURCE
#include <fcntl.h>
#include <libgen.h>
#include <limits.h>
#include <linux/fs.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

static int must(int result) {
  if (result >= 0) return result;
  perror("Cannot record a power cut");
  abort();
}

static long reported_bytes(int images) {
  struct stat report;
  must(fstatat(images, "report", &report, 0));
  return report.st_size;
}

static void record(const char *event, const char *file) {
  const char *directory = getenv("POWER_IMAGES");
  if (directory == NULL) return;
  char name[PATH_MAX];
  snprintf(name, sizeof name, "%s/cuts/XXXXXX", directory);
  int clone = mkostemp(name, O_CLOEXEC);
  if (clone < 0) return;
  int images = must(open(directory, O_PATH | O_CLOEXEC));
  int disk = must(openat(images, "disk", O_RDONLY | O_CLOEXEC));
  int list = must(openat(images, "cuts/list", O_WRONLY | O_APPEND | O_CREAT | O_CLOEXEC, 0600));
  long before = reported_bytes(images);
  must(ioctl(clone, FICLONE, disk));
  must(dprintf(list, "%s\t%s\t%s\t%ld\t%ld\n", name, event, file, before, reported_bytes(images)));
  close(list);
  close(disk);
  close(images);
  close(clone);
}

// The disk lacks most just before a sync.
static int record_and_sync(long call, int descriptor) {
  char link[32];
  char file[PATH_MAX] = {0};
  snprintf(link, sizeof link, "/proc/self/fd/%d", descriptor);
  if (readlink(link, file, sizeof file - 1) > 0) record("sync", file);
  return getenv("POWER_SKIPS_SYNCS") ? 0 : syscall(call, descriptor);
}

int fsync(int descriptor) { return record_and_sync(SYS_fsync, descriptor); }

int fdatasync(int descriptor) { return record_and_sync(SYS_fdatasync, descriptor); }

// A deletion does most harm if it reaches the disk at once, which a file system is free to do.
int unlink(const char *file) {
  int result = unlinkat(AT_FDCWD, file, 0);
  const char *watched = getenv("POWER_DELETIONS");
  if (result < 0 || watched == NULL || strstr(file, watched) == NULL) return result;
  int parent = must(open(dirname(strdupa(file)), O_RDONLY | O_CLOEXEC));
  must(syscall(SYS_fsync, parent));
  close(parent);
  record("deletion", file);
  return 0;
}
