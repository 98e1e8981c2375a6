#ifndef AVIARY_CCRASHREPORT_H
#define AVIARY_CCRASHREPORT_H

/// Makes every fatal signal write a report to standard error before it ends the process: the signal, the version,
/// the build id and a backtrace. Call it once. `Scripts/symbolize` reads the report.
void aviary_report_crashes(const char *version);

#endif
