---
- name: Check the inventory
  run_once: true  # noqa: run-once[task]
  ansible.builtin.assert:
    quiet: true
    that:
      - aviary_members | length >= 3
      - aviary_directory is abs
      - aviary_package is file
      - aviary_settings is not string and aviary_administrators is not string
      - aviary_settings | select('match', ' *(dataDir|dataLogDir|administrators|server[.][0-9]+) *=') | list == []
      - aviary_members | intersect(groups['aviary_retired'] | default([])) == []
      - aviary_tenants.backup is undefined
      - aviary_backup_keep | string is match('[1-9][0-9]*[smhd]$')

- name: Refuse unknown variables and limits
  ansible.builtin.assert:
    quiet: true
    that: aviary_unknown == []
    fail_msg: "The inventory has unknown names: {{ aviary_unknown | join(', ') }}. docs/ansible.md lists the known ones."
  vars:
    aviary_unknown: >-
      {{ hostvars[inventory_hostname] | select('match', 'aviary_') | reject('in', aviary_variables) | list
         + aviary_tenants.values() | select | map('list') | flatten | difference(aviary_limits + ['feed', 'identity', 'state']) }}

# Without a value, a key gets a warning only if the server would ignore it. The two exceptions warn of the missing value.
- name: Refuse keys that the servers would ignore
  run_once: true  # noqa: run-once[task]
  delegate_to: localhost
  become: false
  ansible.builtin.command:
    argv: ["{{ aviary_command }}", config, check, /dev/stdin]
    stdin: "dataDir=/nonexistent\nclientPort=2181\n{{ item }}="
  loop: "{{ aviary_settings | map('split', '=') | map('first') | reject('match', 'clientPortAddress|authProvider[.]') | list }}"
  register: aviary_result
  check_mode: false
  changed_when: false
  failed_when: aviary_result.rc == 1
