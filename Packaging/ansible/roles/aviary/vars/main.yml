---
aviary_members: "{{ groups['aviary'] | default([]) }}"
aviary_keepers: "{{ groups['aviary_backup'] | default([]) }}"
aviary_is_member: "{{ inventory_hostname in aviary_members }}"
# An unreachable machine has left the play.
aviary_reached: "{{ aviary_members | select('in', ansible_play_hosts) | list }}"

aviary_orders: "{{ aviary_directory | regex_replace('/+$', '') }}"
aviary_folder: "{{ aviary_orders }}/{{ inventory_hostname }}"
aviary_login: [--client-dir, "{{ aviary_orders }}/clients/admin", --json]
aviary_status_command: "{{ [aviary_command, 'ensemble', 'status'] + aviary_login }}"

# What the directory and the ensemble have last reported.
aviary_folders: "{{ (aviary_listing.stdout | default('{}', true) | from_json).members | default([]) }}"
aviary_voters: "{{ (aviary_survey.stdout | default('{}', true) | from_json).members | default([]) }}"
aviary_own: "{{ aviary_folders | selectattr('folder', 'eq', inventory_hostname) | first | default({}) }}"

aviary_backup_env: |
  AVIARY_CLIENT_DIR=/etc/aviary/backup
  AVIARY_SERVER={{ aviary_members | map('regex_replace', '^(.*:.*)$', '[\\1]') | map('regex_replace', '$', ':2281') | join(',') }}
  BACKUP_KEEP={{ aviary_backup_keep }}
aviary_variables: [aviary_directory, aviary_package, aviary_address, aviary_command, aviary_data_dir, aviary_log_dir, aviary_settings,
                   aviary_administrators, aviary_tenants, aviary_renew_before, aviary_backup_keep, aviary_catch_up_seconds]
aviary_limits: [requests_per_second, bytes_per_second, connections, watches, ephemerals, nodes, bytes]
