"""Kerberos and login files."""
