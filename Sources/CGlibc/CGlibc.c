#define _GNU_SOURCE
#include "CGlibc.h"

#include <errno.h>
#include <fcntl.h>
#include <malloc.h>
#include <pthread.h>
#include <sched.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

size_t aviary_malloc_used(void) {
    struct mallinfo2 info = mallinfo2();
    return info.uordblks + info.hblkhd;
}

// RLIMIT_DATA counts an arena's free pages even after a trim, and no other arena can use them. So a process with that
// limit gets one arena. glibc fixes the number when the second thread allocates, which is before `main` can act.
__attribute__((constructor)) static void share_one_arena(void) {
    struct rlimit limit;
    if (getrlimit(RLIMIT_DATA, &limit) == 0 && limit.rlim_cur != RLIM_INFINITY) mallopt(M_ARENA_MAX, 1);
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
    file->device = info.st_dev;
    return 0;
}

int aviary_allowed_processors(void) {
    // Room for 8,192, the most that Linux supports.
    cpu_set_t mask[8192 / CPU_SETSIZE];
    if (sched_getaffinity(0, sizeof mask, mask) != 0) return (int)sysconf(_SC_NPROCESSORS_ONLN);
    return CPU_COUNT_S(sizeof mask, mask);
}

void aviary_limit_stacks(size_t bytes) {
    pthread_attr_t attributes;
    size_t current;
    if (pthread_getattr_default_np(&attributes) != 0) return;
    if (pthread_attr_getstacksize(&attributes, &current) == 0 && current > bytes &&
        pthread_attr_setstacksize(&attributes, bytes) == 0) {
        pthread_setattr_default_np(&attributes);
    }
    pthread_attr_destroy(&attributes);
}

const char *aviary_build_date(void) { return __DATE__; }

extern const char aviary_commit[] __attribute__((weak));

const char *aviary_build_commit(void) { return aviary_commit ? aviary_commit : ""; }

int aviary_open_unnamed(const char *directory) { return open(directory, O_TMPFILE | O_WRONLY | O_CLOEXEC, 0600); }
