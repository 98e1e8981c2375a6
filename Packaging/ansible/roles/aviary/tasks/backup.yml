---
- name: Make the backup's folder
  ansible.builtin.file:
    path: /etc/aviary/backup
    state: directory
    owner: aviary
    group: aviary
    mode: "0700"

- name: Copy the backup's certificate
  ansible.builtin.import_tasks: secrets.yml
  vars:
    aviary_source: "{{ aviary_backup_folder }}"
    aviary_target: /etc/aviary/backup
    aviary_patterns: ["*"]

- name: Write backup.env
  ansible.builtin.copy:
    content: "{{ aviary_backup_env }}"
    dest: /etc/aviary/backup.env
    mode: "0600"

- name: Compare the running backup with the installed program and that file
  ansible.builtin.shell: |
    process=/proc/$(systemctl show --property MainPID --value aviary-backup)
    test "$process/exe" -ef "$(command -v aviary)" || exit 1
    while read -r line; do grep -qzxF "$line" "$process/environ" || exit 1; done < /etc/aviary/backup.env
  register: aviary_program
  check_mode: false
  changed_when: false
  failed_when: false

- name: Run the backup
  ansible.builtin.systemd:
    name: aviary-backup
    state: "{{ 'started' if aviary_program.rc == 0 else 'restarted' }}"
    enabled: true

# A backup in a crash loop may be running just now, so this is also checked if the run has not started it.
- name: Check that the backup stays up
  ansible.builtin.shell: pid=$(systemctl show --property MainPID --value aviary-backup); sleep 5; test -d "/proc/$pid"
  changed_when: false
