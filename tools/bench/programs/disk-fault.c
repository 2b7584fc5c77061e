// Runs a command under the same PID, and delays or fails its disk I/O.
//
//   disk-fault CONTROL_FILE sync|read|write PATH_PART COMMAND...
//
// The fault applies to the given kind of system call, on files whose path contains PATH_PART. Any other sync
// takes 2 ms, as on a network volume. Calls are intercepted with seccomp, which unlike LD_PRELOAD also works
// for Go programs. Requires Linux 5.19 or later.
#define _GNU_SOURCE
#include <fcntl.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <poll.h>
#include <signal.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

constexpr int sync_ms = 2;
constexpr int max_held = 256;

// The contents of CONTROL_FILE.
struct control {
  int fault;    // Input: a delay in milliseconds, a negated errno, or 0 for no fault.
  int affected; // Output: the number of calls that the fault has affected.
};

static double now_ms() {
  struct timespec time;
  clock_gettime(CLOCK_MONOTONIC, &time);
  return time.tv_sec * 1e3 + time.tv_nsec / 1e6;
}

static bool matches_path(const struct seccomp_notif *call, const char *part) {
  char link[64], path[4096] = {};
  snprintf(link, sizeof link, "/proc/%u/fd/%d", call->pid, (int)call->data.args[0]);
  return readlink(link, path, sizeof path - 1) > 0 && strstr(path, part);
}

[[noreturn]]
static void supervise(int listener, volatile struct control *control, int faulty_call, const char *part) {
  struct { struct seccomp_notif_resp reply; double due; } held[max_held];
  for (int count = 0, wait_ms = -1;;) {
    struct pollfd event = {listener, count < max_held ? POLLIN : 0, 0};
    struct seccomp_notif call = {};
    poll(&event, 1, wait_ms);
    if ((event.revents & POLLIN) && ioctl(listener, SECCOMP_IOCTL_NOTIF_RECV, &call) == 0) {
      int number = call.data.nr == SYS_fdatasync ? SYS_fsync : call.data.nr;
      int effect = number == SYS_fsync ? sync_ms : 0;
      if (control->fault != 0 && number == faulty_call && matches_path(&call, part)) {
        effect = control->fault;
        control->affected++;
      }
      struct seccomp_notif_resp reply = {.id = call.id};
      if (effect < 0) reply.error = effect;
      else reply.flags = SECCOMP_USER_NOTIF_FLAG_CONTINUE;
      held[count].reply = reply;
      held[count++].due = now_ms() + effect;
    }
    wait_ms = -1;
    for (int i = count - 1; i >= 0; i--) {
      double left_ms = held[i].due - now_ms();
      if (left_ms <= 0) {
        ioctl(listener, SECCOMP_IOCTL_NOTIF_SEND, &held[i].reply);
        held[i] = held[--count];
      } else if (wait_ms < 0 || left_ms < wait_ms) wait_ms = left_ms + 1;
    }
  }
}

int main(int argc, char **argv) {
  if (argc < 5) return 2;
  int file = open(argv[1], O_RDWR | O_CLOEXEC);
  struct control *control = mmap(nullptr, sizeof *control, PROT_READ | PROT_WRITE, MAP_SHARED, file, 0);
  int faulty_call = !strcmp(argv[2], "read") ? SYS_pread64 : !strcmp(argv[2], "write") ? SYS_pwrite64 : SYS_fsync;
  struct sock_filter filter[] = {
      BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, nr)),
      BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, faulty_call, 3, 0),
      BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SYS_fsync, 2, 0),
      BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SYS_fdatasync, 1, 0),
      BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW),
      BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_USER_NOTIF)};
  struct sock_fprog program = {sizeof filter / sizeof *filter, filter};
  prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0);
  int flags = SECCOMP_FILTER_FLAG_NEW_LISTENER | SECCOMP_FILTER_FLAG_WAIT_KILLABLE_RECV;
  int listener = syscall(SYS_seccomp, SECCOMP_SET_MODE_FILTER, flags, &program);
  if (control == MAP_FAILED || listener < 0) return perror("disk-fault (requires Linux 5.19)"), 2;
  if (fork() == 0) {
    prctl(PR_SET_PDEATHSIG, SIGKILL);
    supervise(listener, control, faulty_call, argv[3]);
  }
  execvp(argv[4], argv + 4);
  return perror(argv[4]), 2;
}
