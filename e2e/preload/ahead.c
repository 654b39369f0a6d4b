// Preloaded into a process, this moves its wall clock ahead by AHEAD seconds. Other clocks stay as they are.
// With WHILE, only while there is a file of that name.

#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

int clock_gettime(clockid_t clock, struct timespec *time) {
#ifdef WHILE
  if (clock == CLOCK_REALTIME && access(WHILE, F_OK) != 0) return (int)syscall(SYS_clock_gettime, clock, time);
#endif
  long result = syscall(SYS_clock_gettime, clock, time);
  if (result == 0 && clock == CLOCK_REALTIME) time->tv_sec += AHEAD;
  return (int)result;
}
