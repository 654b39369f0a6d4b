// Preloaded into a process, this moves its wall clock ahead by AHEAD seconds. Other clocks stay as they are.

#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

int clock_gettime(clockid_t clock, struct timespec *time) {
  long result = syscall(SYS_clock_gettime, clock, time);
  if (result == 0 && clock == CLOCK_REALTIME) time->tv_sec += AHEAD;
  return (int)result;
}
