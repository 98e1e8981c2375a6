"""The console, the admin server and monitoring."""
