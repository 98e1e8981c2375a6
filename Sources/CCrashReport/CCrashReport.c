// This is C because the signal handler must not allocate: the crash may have happened inside malloc.
#define _GNU_SOURCE
#include "CCrashReport.h"

#include <dlfcn.h>
#include <errno.h>
#include <link.h>
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <unistd.h>
#include <unwind.h>

enum {
    maximum_frames = 64,
    maximum_line_bytes = 512,
    maximum_build_id_bytes = 32,
    signal_stack_bytes = 64 << 10,
    // Other threads keep running during the report, so a full pipe or a held loader lock must not delay the exit.
    report_timeout_seconds = 2,
};

static const char *const fatal_signals[NSIG] = {
    [SIGILL] = "SIGILL", [SIGTRAP] = "SIGTRAP", [SIGABRT] = "SIGABRT", [SIGBUS] = "SIGBUS",
    [SIGFPE] = "SIGFPE", [SIGSEGV] = "SIGSEGV", [SIGSYS] = "SIGSYS",
};

static char program_version[128];
static char build_id[2 * maximum_build_id_bytes + 1] = "unknown";
static bool writes_to_journal;
static struct sigaction previous_actions[NSIG];
static atomic_int reported_signal;

// MARK: Writing

struct line {
    char bytes[maximum_line_bytes];
    size_t count;
};

static void append(struct line *line, const char *text) {
    while (*text && line->count < sizeof line->bytes - 1) line->bytes[line->count++] = *text++;
}

static void append_number(struct line *line, uintptr_t number, unsigned base) {
    if (number >= base) append_number(line, number / base, base);
    append(line, (char[]){"0123456789abcdef"[number % base], 0});
}

static void append_priority(struct line *line) {
    if (writes_to_journal) append(line, "<2>");
}

// One write for each line, so that other threads' log lines cannot split it.
static void write_line(struct line *line) {
    line->bytes[line->count++] = '\n';
    while (write(STDERR_FILENO, line->bytes, line->count) < 0 && errno == EINTR) {}
}

static void write_field(const char *label, const char *value) {
    struct line line = {0};
    append_priority(&line);
    append(&line, label);
    append(&line, value);
    write_line(&line);
}

static void write_signal(int number, const siginfo_t *info) {
    struct line line = {0};
    append(&line, "\n");
    append_priority(&line);
    append(&line, "aviary crashed: ");
    append(&line, fatal_signals[number]);
    if (info->si_code <= 0 && info->si_pid != getpid()) {
        append(&line, ", sent by process ");
        append_number(&line, (uintptr_t)info->si_pid, 10);
    } else if (info->si_code > 0 && (number == SIGSEGV || number == SIGBUS)) {
        append(&line, ", accessing 0x");
        append_number(&line, (uintptr_t)info->si_addr, 16);
    }
    write_line(&line);
}

// Addresses are relative to their file, so they do not depend on where it was loaded.
static _Unwind_Reason_Code write_frame(struct _Unwind_Context *context, void *argument) {
    unsigned *count = argument;
    int was_interrupted = 0;
    uintptr_t address = _Unwind_GetIPInfo(context, &was_interrupted);
    // Skip the handler's own frames, and the null address that ends a stack.
    if (!was_interrupted && (*count == 0 || address == 0)) return _URC_NO_REASON;
    // A return address follows its call, and may belong to the next source line.
    if (!was_interrupted) address -= 1;

    struct line line = {0};
    append_priority(&line);
    append(&line, "  #");
    append_number(&line, *count, 10);
    append(&line, " ");
    Dl_info symbol;
    struct link_map *file;
    if (dladdr1((void *)address, &symbol, (void **)&file, RTLD_DL_LINKMAP)) {
        append(&line, *file->l_name ? file->l_name : "aviary");
        append(&line, "+");
        address -= file->l_addr;
    }
    append(&line, "0x");
    append_number(&line, address, 16);
    write_line(&line);
    return ++*count < maximum_frames ? _URC_NO_REASON : _URC_END_OF_STACK;
}

static void write_report(int number, const siginfo_t *info) {
    char thread[16] = "";
    prctl(PR_GET_NAME, thread);
    write_signal(number, info);
    write_field("  version: ", program_version);
    write_field("  build id: ", build_id);
    write_field("  thread: ", thread);
    // Last, because a corrupt stack can crash the unwinder.
    unsigned count = 0;
    _Unwind_Backtrace(write_frame, &count);
    write_field("Include these lines in a bug report. See ", "docs/operate.md#crash-reports.");
}

// MARK: Handling signals

static void unblock(int number) {
    sigset_t set;
    sigemptyset(&set);
    sigaddset(&set, number);
    pthread_sigmask(SIG_UNBLOCK, &set, NULL);
}

static void exit_by_reported_signal(int trigger) {
    (void)trigger;
    int number = reported_signal;
    signal(number, SIG_DFL);
    unblock(number);
    raise(number);
    // PID 1 of a container cannot signal itself.
    _exit(128 + number);
}

static void handle_fatal_signal(int number, siginfo_t *info, void *context) {
    (void)context;
    int none = 0;
    if (!atomic_compare_exchange_strong(&reported_signal, &none, number)) {
        // Another thread crashed first, and will end the process.
        for (;;) pause();
    }
    signal(SIGALRM, exit_by_reported_signal);
    unblock(SIGALRM);
    alarm(report_timeout_seconds);
    write_report(number, info);

    int faults_again = info->si_code > 0 && number != SIGTRAP && number != SIGSYS;
    if (!faults_again) exit_by_reported_signal(number);
    // Returning repeats the fault: for a core dump, or for a sanitizer or Swift's backtracer, which need more time.
    if (previous_actions[number].sa_handler != SIG_DFL) alarm(0);
    sigaction(number, &previous_actions[number], NULL);
}

// MARK: Signal stacks

// A thread whose stack has overflowed can run the handler only on a second stack. Libraries start most threads, so
// the linker redirects pthread_create here. Builds with a sanitizer do not, hence the weak declaration.
__attribute__((weak)) int __real_pthread_create(pthread_t *, const pthread_attr_t *, void *(*)(void *), void *);

struct thread_start {
    void *(*body)(void *);
    void *argument;
};

static void *run_with_signal_stack(void *argument) {
    struct thread_start start = *(struct thread_start *)argument;
    free(argument);
    char stack[signal_stack_bytes];
    sigaltstack(&(stack_t){.ss_sp = stack, .ss_size = sizeof stack}, NULL);
    void *result = start.body(start.argument);
    sigaltstack(&(stack_t){.ss_flags = SS_DISABLE}, NULL);
    return result;
}

int __wrap_pthread_create(pthread_t *thread, const pthread_attr_t *attributes, void *(*body)(void *), void *argument) {
    struct thread_start *start = malloc(sizeof *start);
    if (!start) return EAGAIN;
    *start = (struct thread_start){body, argument};
    int error = __real_pthread_create(thread, attributes, run_with_signal_stack, start);
    if (error) free(start);
    return error;
}

// MARK: Installing

static size_t padded(size_t count) { return (count + 3) & ~(size_t)3; }

static void read_build_id(const unsigned char *notes, size_t count) {
    for (const unsigned char *next = notes; next + sizeof(ElfW(Nhdr)) <= notes + count;) {
        const ElfW(Nhdr) *note = (const void *)next;
        const unsigned char *name = next + sizeof *note, *value = name + padded(note->n_namesz);
        next = value + padded(note->n_descsz);
        if (note->n_type != NT_GNU_BUILD_ID || memcmp(name, "GNU", sizeof "GNU") != 0) continue;
        for (size_t index = 0; index < note->n_descsz && index < maximum_build_id_bytes; index++) {
            snprintf(build_id + 2 * index, 3, "%02x", value[index]);
        }
    }
}

static int find_build_id(struct dl_phdr_info *file, size_t size, void *argument) {
    (void)size;
    (void)argument;
    for (const ElfW(Phdr) *segment = file->dlpi_phdr; segment < file->dlpi_phdr + file->dlpi_phnum; segment++) {
        if (segment->p_type == PT_NOTE) read_build_id((void *)(file->dlpi_addr + segment->p_vaddr), segment->p_memsz);
    }
    // The first file is the program.
    return 1;
}

bool aviary_standard_error_is_journal(void) {
    const char *stream = getenv("JOURNAL_STREAM");
    struct stat status;
    if (!stream || fstat(STDERR_FILENO, &status) != 0) return false;
    char own[sizeof "18446744073709551615:18446744073709551615"];
    snprintf(own, sizeof own, "%ju:%ju", (uintmax_t)status.st_dev, (uintmax_t)status.st_ino);
    return strcmp(stream, own) == 0;
}

void aviary_report_crashes(const char *version) {
    writes_to_journal = aviary_standard_error_is_journal();
    snprintf(program_version, sizeof program_version, "%s", version);
    dl_iterate_phdr(find_build_id, NULL);

    static char stack[signal_stack_bytes];
    stack_t current;
    if (sigaltstack(NULL, &current) == 0 && (current.ss_flags & SS_DISABLE)) {
        sigaltstack(&(stack_t){.ss_sp = stack, .ss_size = sizeof stack}, NULL);
    }
    struct sigaction action = {.sa_sigaction = handle_fatal_signal, .sa_flags = SA_SIGINFO | SA_ONSTACK};
    sigfillset(&action.sa_mask);
    for (int number = 1; number < NSIG; number++) {
        if (fatal_signals[number]) sigaction(number, &action, &previous_actions[number]);
    }
}
