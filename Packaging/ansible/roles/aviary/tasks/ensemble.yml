---
- name: Work on the control machine
  run_once: true  # noqa: run-once[task]
  delegate_to: localhost
  become: false
  block:
    - name: Wait for a quorum
      ansible.builtin.command:
        argv: "{{ aviary_status_command }}"
      register: aviary_result
      changed_when: false
      until: aviary_result.rc == 0
      retries: 30
      delay: 2

    - name: Add and remove members
      ansible.builtin.command:
        argv: >-
          {{ [aviary_command, 'ensemble', 'apply', '--timeout', aviary_catch_up_seconds | string] + aviary_login
             + aviary_folders | selectattr('folder', 'in', aviary_members) | map(attribute='line') | list }}
      register: aviary_applied
      changed_when: aviary_applied.rc == 0 and (aviary_applied.stdout_lines[0] | from_json).changed

    - name: Revoke the certificates of former members
      ansible.builtin.command:
        argv: ["{{ aviary_command }}", certificates, revoke, "{{ aviary_orders }}", "./{{ item }}", --json]
      loop: "{{ aviary_folders | rejectattr('revoked') | map(attribute='folder') | reject('in', aviary_members) | list }}"
      register: aviary_revoked
      changed_when: true

    - name: Ask the ensemble for its new members
      ansible.builtin.command:
        argv: "{{ aviary_status_command }}"
      register: aviary_survey
      changed_when: false
      until: aviary_survey.rc == 0
      retries: 30
      delay: 2

    - name: Remove tenants
      ansible.builtin.command:
        argv: "{{ [aviary_command, 'tenant', 'remove', item.key] + aviary_login }}"
      loop: "{{ aviary_tenants | dict2items | selectattr('value') | selectattr('value.state', 'defined')
                | selectattr('value.state', 'eq', 'absent') | list }}"
      loop_control:
        label: "{{ item.key }}"
      register: aviary_removed
      changed_when: aviary_removed.rc == 0 and (aviary_removed.stdout | from_json).changed
      failed_when: aviary_removed.rc != 0 and (aviary_removed.stdout | default('{}', true) | from_json).found | default(true)

    - name: Warn of absent tenants that never existed
      ansible.builtin.debug:
        msg: "WARNING: the ensemble has never had a tenant {{ item }}. Is the name misspelled?"
      loop: "{{ aviary_removed.results | selectattr('rc', 'defined') | selectattr('rc') | map(attribute='item.key') | list }}"

    # A limit that the inventory leaves out is lifted.
    - name: Add tenants, and set their limits
      ansible.builtin.command:
        argv: >-
          {{ [aviary_command, 'tenant', 'add', item.key, '--feed' if aviary_tenant.feed | default(false) else '--no-feed']
             + aviary_options | map('replace', '_', '-') | map('regex_replace', '^', '--')
               | zip(aviary_options | map('extract', aviary_tenant)) | map('join', '=') | list + aviary_login }}
      vars:
        aviary_tenant: "{{ dict(aviary_limits | product([0])) | combine(item.value or {}) }}"
        aviary_options: >-
          {{ aviary_tenant | reject('in', ['feed'] + (['state'] if aviary_tenant.state | default('') == 'present' else [])) | list }}
      loop: "{{ aviary_tenants | dict2items }}"
      loop_control:
        label: "{{ item.key }}"
      register: aviary_result
      changed_when: aviary_result.rc == 0 and (aviary_result.stdout | from_json).changed
      when: aviary_tenant.state | default('present') != 'absent'
