---
# Each step looks at the machines, and not at what an earlier task has done. So the next run finishes an interrupted one.
- name: Refuse a mistaken inventory before any change
  ansible.builtin.import_tasks: inventory.yml

- name: Look for data
  ansible.builtin.stat:
    path: "{{ aviary_data_dir }}/version-2"
  register: aviary_data
  ignore_unreachable: true
  any_errors_fatal: false

- name: Go on without a machine that cannot be reached
  ansible.builtin.meta: end_host
  when: aviary_data.unreachable | default(false)

- name: Check the machines against the directory, and bring that up to date
  ansible.builtin.import_tasks: directory.yml

- name: Install the package
  ansible.builtin.include_tasks: package.yml
  when: aviary_is_member or inventory_hostname in aviary_keepers

- name: Configure and start the members
  ansible.builtin.include_tasks: member.yml
  when: aviary_is_member and aviary_own.id is defined and aviary_installed is not skipped

- name: Change the members and the tenants
  ansible.builtin.import_tasks: ensemble.yml
  when: not ansible_check_mode

- name: Hand out the new member lines and revocation lists
  ansible.builtin.include_tasks: member.yml
  when: aviary_is_member and (aviary_applied is changed or aviary_revoked is changed or aviary_removed is changed)

- name: Stop the server of a machine that is no member
  ansible.builtin.import_tasks: retired.yml
  when: not aviary_is_member

- name: Reload the members, and restart those that need it
  ansible.builtin.import_tasks: reload.yml
  when: not ansible_check_mode

- name: Keep the continuous backup
  ansible.builtin.include_tasks: backup.yml
  when: inventory_hostname in aviary_keepers and aviary_installed is not skipped and aviary_backup_folder is directory
  vars:
    aviary_backup_folder: "{{ aviary_orders }}/clients/backup"

- name: Fail if a machine was left out
  run_once: true  # noqa: run-once[task]
  ansible.builtin.assert:
    quiet: true
    that: (aviary_members + aviary_keepers) | difference(ansible_play_hosts) == []
    fail_msg: >-
      {{ (aviary_members + aviary_keepers) | difference(ansible_play_hosts) | join(', ') }} could not be reached. Repeat the
      run when it is back, or replace it in the inventory.
