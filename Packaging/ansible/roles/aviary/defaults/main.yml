---
# aviary_directory and aviary_package have no default. docs/ansible.md explains each variable.
aviary_command: aviary
aviary_data_dir: /var/lib/aviary
aviary_log_dir: ""
aviary_settings: []
aviary_administrators: []
aviary_tenants: {}
aviary_renew_before: ""
aviary_backup_keep: 7d
# How long a member may take to catch up, in seconds.
aviary_catch_up_seconds: 900
# Otherwise each task has a terminal, whose hangup in an interrupted run would kill dpkg halfway.
ansible_pipelining: true  # noqa: var-naming[no-role-prefix]
