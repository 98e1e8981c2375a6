#ifndef AVIARY_CJOB_H
#define AVIARY_CJOB_H

// What `aviary lock` and `aviary elect` need to run a command as it would run alone.

/// Set in a signal's byte if the terminal sent it, and so to the whole foreground process group.
#define AVIARY_JOB_FROM_TERMINAL 0x80

/// Catches the signals that would end or suspend this process, except those that were ignored when it started.
/// Returns a descriptor from which one byte can be read for each, or -1.
int aviary_job_trap_signals(void);

/// Runs the last `count` arguments of this process as a command, with the signal dispositions, signal mask and
/// descriptors that this process started with. This process adopts its orphans. The command is killed if the calling
/// thread ends.
///
/// Returns 0 and the command's pid, or an error code.
int aviary_job_spawn(int count, const char *token, const char *node, int *process);

/// Starts a child that blocks all signals and ends with this process. Returns its pid, or -1.
int aviary_job_spawn_witness(void);

/// Reaps one child. Returns its pid and its status as a shell reports it, or -1 if there are no children.
int aviary_job_reap(int *status);

/// Suspends this process as an uncaught SIGTSTP would.
void aviary_job_suspend(void);

/// Dies of SIGINT if the terminal has sent one. Only then does a shell stop its script.
void aviary_job_reraise_interrupt(void);

/// Restores the terminal after a job was killed in the foreground, and had no chance to.
void aviary_job_restore_terminal(void);

#endif
