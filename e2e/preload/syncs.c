// Preloaded into a process, this delays each fdatasync by as many milliseconds as the file DELAY has bytes. It looks again while it waits.

#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

int fdatasync(int file) {
  struct stat delay;
  for (long waited = 0; stat(DELAY, &delay) == 0 && waited < delay.st_size; waited += 10) usleep(10000);
  return (int)syscall(SYS_fdatasync, file);
}
