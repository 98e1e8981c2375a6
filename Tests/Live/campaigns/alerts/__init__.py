"""Real faults, beside the doctor, the alerts, the dashboard, the log and the runbooks."""
