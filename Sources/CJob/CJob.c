#define _GNU_SOURCE
#include "CJob.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <spawn.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <termios.h>
#include <unistd.h>

/// This process opens far fewer descriptors, and always gets the lowest free ones.
#define MAXIMUM_OWN_DESCRIPTORS 1024

static struct {
    char **arguments_end;
    sigset_t ignored, blocked;
    int niceness;
    int has_terminal;
    struct termios terminal;
    /// Descriptors that were not open.
    int free[MAXIMUM_OWN_DESCRIPTORS];
} inherited;

static int signal_pipe[2];
static _Atomic int is_interrupted;

/// Runs before the Swift runtime opens descriptors or changes signals.
__attribute__((constructor)) static void record_inherited(int count, char **arguments) {
    if (count < 2 || (strcmp(arguments[1], "lock") != 0 && strcmp(arguments[1], "elect") != 0)) return;
    inherited.arguments_end = arguments + count;
    inherited.niceness = getpriority(PRIO_PROCESS, 0);
    inherited.has_terminal = tcgetpgrp(STDIN_FILENO) == getpgrp() && tcgetattr(STDIN_FILENO, &inherited.terminal) == 0;
    sigprocmask(SIG_SETMASK, NULL, &inherited.blocked);
    for (int number = 1; number < NSIG; number++) {
        struct sigaction action;
        if (sigaction(number, NULL, &action) == 0 && action.sa_handler == SIG_IGN) {
            sigaddset(&inherited.ignored, number);
        }
    }
    for (int descriptor = 0, found = 0; found < MAXIMUM_OWN_DESCRIPTORS; descriptor++) {
        if (fcntl(descriptor, F_GETFD) >= 0) continue;
        inherited.free[found++] = descriptor;
        // Otherwise a socket could become standard error.
        if (descriptor <= STDERR_FILENO) open("/dev/null", O_RDWR | O_CLOEXEC);
    }
}

static void report_signal(int number, siginfo_t *info, void *context) {
    (void)context;
    int saved = errno;
    // A hangup goes to the session leader alone.
    int from_terminal = info->si_code == SI_KERNEL && (number == SIGINT || number == SIGQUIT || number == SIGTSTP);
    if (from_terminal && number == SIGINT) is_interrupted = 1;
    unsigned char byte = (unsigned char)(number | (from_terminal ? AVIARY_JOB_FROM_TERMINAL : 0));
    while (write(signal_pipe[1], &byte, 1) < 0 && errno == EINTR) {}
    errno = saved;
}

static void trap(int number) {
    struct sigaction action = {.sa_sigaction = report_signal, .sa_flags = SA_SIGINFO | SA_RESTART};
    if (!sigismember(&inherited.ignored, number)) sigaction(number, &action, NULL);
}

int aviary_job_trap_signals(void) {
    if (pipe2(signal_pipe, O_CLOEXEC) != 0) return -1;
    fcntl(signal_pipe[1], F_SETFL, O_NONBLOCK);
    const int numbers[] = {SIGHUP,  SIGINT,  SIGQUIT, SIGABRT,   SIGUSR1, SIGUSR2, SIGALRM, SIGTERM,
                           SIGTSTP, SIGXCPU, SIGXFSZ, SIGVTALRM, SIGPROF, SIGIO,   SIGPWR,  SIGSTKFLT};
    for (size_t index = 0; index < sizeof numbers / sizeof *numbers; index++) trap(numbers[index]);
    for (int number = SIGRTMIN; number <= SIGRTMAX; number++) trap(number);
    signal(SIGPIPE, SIG_IGN);
    // While it is ignored, the kernel discards exit statuses.
    signal(SIGCHLD, SIG_DFL);
    return signal_pipe[0];
}

static void raise_by_default(int number) {
    sigset_t raised, before;
    sigemptyset(&raised);
    sigaddset(&raised, number);
    signal(number, SIG_DFL);
    pthread_sigmask(SIG_UNBLOCK, &raised, &before);
    raise(number);
    pthread_sigmask(SIG_SETMASK, &before, NULL);
    trap(number);
}

void aviary_job_suspend(void) { raise_by_default(SIGTSTP); }

void aviary_job_reraise_interrupt(void) {
    if (is_interrupted) raise_by_default(SIGINT);
}

void aviary_job_restore_terminal(void) {
    pid_t foreground = tcgetpgrp(STDIN_FILENO);
    if (!inherited.has_terminal || foreground <= 0) return;
    if (foreground != getpgrp() && (kill(-foreground, 0) == 0 || errno != ESRCH)) return;
    signal(SIGTTOU, SIG_IGN);
    tcsetpgrp(STDIN_FILENO, getpgrp());
    tcsetattr(STDIN_FILENO, TCSANOW, &inherited.terminal);
}

static int has_same_name(const char *variable, const char *other) {
    return strncmp(variable, other, strcspn(other, "=") + 1) == 0;
}

static char **environment_with(const char *token, const char *node) {
    size_t count = 0;
    while (environ[count]) count++;
    char **environment = calloc(count + 3, sizeof *environment), **next = environment;
    if (!environment) return NULL;
    for (char **variable = environ; *variable; variable++) {
        if (!has_same_name(*variable, token) && !has_same_name(*variable, node)) *next++ = *variable;
    }
    next[0] = (char *)token;
    next[1] = (char *)node;
    return environment;
}

/// Runs between fork and exec, so it makes only async-signal-safe calls. Returns if exec fails.
static void become(char **words, char **environment, pid_t parent) {
    prctl(PR_SET_PDEATHSIG, SIGKILL);
    if (getppid() != parent) _exit(127);
    for (int index = 0; index < MAXIMUM_OWN_DESCRIPTORS; index++) fcntl(inherited.free[index], F_SETFD, FD_CLOEXEC);
    for (int number = 1; number < NSIG; number++) {
        signal(number, sigismember(&inherited.ignored, number) == 1 ? SIG_IGN : SIG_DFL);
    }
    sigprocmask(SIG_SETMASK, &inherited.blocked, NULL);
    // Each thread has its own niceness, and Dispatch resets that of its workers.
    setpriority(PRIO_PROCESS, 0, inherited.niceness);
    execvpe(words[0], words, environment);
}

int aviary_job_spawn(int count, const char *token, const char *node, int *process) {
    if (!inherited.arguments_end) return EINVAL;
    int report[2];
    if (prctl(PR_SET_CHILD_SUBREAPER, 1) != 0 || pipe2(report, O_CLOEXEC) != 0) return errno;
    char **environment = environment_with(token, node);
    sigset_t all, before;
    sigfillset(&all);
    pthread_sigmask(SIG_SETMASK, &all, &before);
    pid_t parent = getpid();
    pid_t child = environment ? fork() : -1;
    if (child == 0) {
        become(inherited.arguments_end - count, environment, parent);
        int code = errno;
        while (write(report[1], &code, sizeof code) < 0 && errno == EINTR) {}
        _exit(127);
    }
    int code = child < 0 ? errno : 0;
    close(report[1]);
    if (child > 0 && read(report[0], &code, sizeof code) > 0) waitpid(child, NULL, 0);
    pthread_sigmask(SIG_SETMASK, &before, NULL);
    close(report[0]);
    free(environment);
    *process = child;
    return code;
}

int aviary_job_spawn_witness(void) {
    int input[2];
    if (pipe2(input, O_CLOEXEC) != 0) return -1;
    sigset_t all;
    sigfillset(&all);
    posix_spawnattr_t attributes;
    posix_spawnattr_init(&attributes);
    posix_spawnattr_setsigmask(&attributes, &all);
    posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETSIGMASK);
    posix_spawn_file_actions_t actions;
    posix_spawn_file_actions_init(&actions);
    posix_spawn_file_actions_adddup2(&actions, input[0], STDIN_FILENO);
    posix_spawn_file_actions_addopen(&actions, STDOUT_FILENO, "/dev/null", O_WRONLY, 0);
    // Another program, so that `pkill aviary` misses it.
    char *words[] = {"cat", NULL};
    pid_t child;
    if (posix_spawn(&child, "/bin/cat", &actions, &attributes, words, words + 1) != 0) child = -1;
    posix_spawn_file_actions_destroy(&actions);
    posix_spawnattr_destroy(&attributes);
    close(input[0]);
    return child;
}

int aviary_job_reap(int *status) {
    int raw = 0;
    pid_t child;
    while ((child = waitpid(-1, &raw, __WALL)) < 0 && errno == EINTR) {}
    *status = WIFEXITED(raw) ? WEXITSTATUS(raw) : 128 + WTERMSIG(raw);
    return child;
}
