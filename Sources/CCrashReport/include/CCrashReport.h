#ifndef AVIARY_CCRASHREPORT_H
#define AVIARY_CCRASHREPORT_H

#include <stdbool.h>

/// Makes every fatal signal write a report to standard error before it ends the process: the signal, the version,
/// the build id and a backtrace. Call it once. `Scripts/symbolize` reads the report.
void aviary_report_crashes(const char *version);

/// Whether systemd's journal reads standard error, and takes a prefix such as `<4>` for a line's priority.
/// Source: `JOURNAL_STREAM` in systemd.exec(5).
bool aviary_standard_error_is_journal(void);

#endif
