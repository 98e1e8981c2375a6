#define _GNU_SOURCE
#include "CGlibc.h"

#include <errno.h>
#include <fcntl.h>
#include <malloc.h>
#include <signal.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

size_t aviary_malloc_used(void) {
    struct mallinfo2 info = mallinfo2();
    return info.uordblks + info.hblkhd;
}

void aviary_malloc_tune(int arenas, size_t kept) {
    mallopt(M_ARENA_MAX, arenas);
    mallopt(M_TRIM_THRESHOLD, (int)kept);
    mallopt(M_MMAP_THRESHOLD, (int)kept);
}

void aviary_malloc_trim(void) { malloc_trim(0); }

int aviary_fallocate(int descriptor, long long offset, long long count) {
    return fallocate(descriptor, 0, offset, count) == 0 ? 0 : errno;
}

int aviary_spawn(char *const words[], char *const environment[], int *process) {
    int report[2];
    if (pipe2(report, O_CLOEXEC) != 0) return errno;
    // What the program leaves behind is still found, and ended with it.
    prctl(PR_SET_CHILD_SUBREAPER, 1);
    pid_t parent = getpid();
    pid_t child = fork();
    if (child == 0) {
        // Between fork and exec only what a signal handler may call, too.
        const int ours[] = {SIGINT, SIGTERM, SIGHUP, SIGPIPE};
        for (int i = 0; i < 4; i++) signal(ours[i], SIG_DFL);
        sigset_t none;
        sigemptyset(&none);
        sigprocmask(SIG_SETMASK, &none, NULL);
        prctl(PR_SET_PDEATHSIG, SIGKILL);
        if (getppid() != parent) _exit(127);
        execvpe(words[0], words, environment);
        int code = errno;
        while (write(report[1], &code, sizeof code) < 0 && errno == EINTR) {}
        _exit(127);
    }
    int code = child < 0 ? errno : 0;
    close(report[1]);
    if (child > 0) {
        ssize_t count;
        while ((count = read(report[0], &code, sizeof code)) < 0 && errno == EINTR) {}
        if (count <= 0) code = 0;
        if (code != 0) waitpid(child, NULL, 0);
    }
    close(report[0]);
    *process = child;
    return code;
}

int aviary_wait(int process) {
    siginfo_t ended;
    while (waitid(P_PID, process, &ended, WEXITED | WNOWAIT) != 0 && errno == EINTR) {}
    return ended.si_code == CLD_EXITED ? ended.si_status : 128 + ended.si_status;
}

int aviary_look(int directory, const char *name, int flags, struct aviary_file *file) {
    struct stat info;
    if (fstatat(directory, name, &info, flags) != 0) return -1;
    file->inode = info.st_ino;
    file->size = info.st_size;
    file->modified = info.st_mtime;
    file->mode = info.st_mode;
    file->owner = info.st_uid;
    file->group = info.st_gid;
    file->is_regular = S_ISREG(info.st_mode);
    file->is_directory = S_ISDIR(info.st_mode);
    return 0;
}
