#ifndef AVIARY_CGLIBC_H
#define AVIARY_CGLIBC_H

#include <stddef.h>

/// Bytes of the heap that are allocated.
size_t aviary_malloc_used(void);

/// How many heaps the threads share at most, and how many free bytes at the end of one are kept.
/// Larger pieces than that come from the system and go back to it.
void aviary_malloc_tune(int arenas, size_t kept);

/// Gives what was freed and is kept back to the system.
void aviary_malloc_trim(void);

/// fallocate(2) with mode 0: reserves room for a file, and makes it longer. Returns 0 or an error code.
/// posix_fallocate would, where the file system refuses, read and write a byte of each block instead.
int aviary_fallocate(int descriptor, long long offset, long long count);

/// open(2) with O_TMPFILE: creates a file without a name. Returns its descriptor, or -1 and sets errno.
int aviary_open_unnamed(const char *directory);

/// What stat(2) says of a file. Swift finds the members of `struct stat` in whichever library has included it
/// first, and that changes with the libraries.
struct aviary_file {
    unsigned long long inode;
    long long size;
    /// When it was written last, in seconds since 1970.
    long long modified;
    unsigned mode;
    unsigned owner;
    unsigned group;
    int is_regular;
    int is_directory;
    unsigned long long device;
};

/// Looks at a file in a directory (AT_FDCWD: the working directory). Returns 0, or -1 and sets errno.
///
/// flags: 0 or AT_SYMLINK_NOFOLLOW.
int aviary_look(int directory, const char *name, int flags, struct aviary_file *file);

/// The number of processors in the calling thread's affinity mask.
int aviary_allowed_processors(void);

/// Lowers the stack size of the threads that start from now on.
void aviary_limit_stacks(size_t bytes);

/// As `__DATE__` has it: `Feb  1 2026`.
const char *aviary_build_date(void);

/// The commit that `Scripts/build` linked into the program; empty if there is none.
const char *aviary_build_commit(void);

#endif
