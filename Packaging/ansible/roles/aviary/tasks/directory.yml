---
- name: Start a member that was left stopped
  ansible.builtin.systemd:
    name: aviary
    state: started
  # Its files may be wrong, and a later task replaces them.
  failed_when: false
  when: aviary_is_member and aviary_data.stat.exists and aviary_folder is directory

- name: Read the id that belongs to the data
  ansible.builtin.slurp:
    src: "{{ aviary_data_dir }}/myid"
  register: aviary_myid
  failed_when: false
  when: aviary_is_member and aviary_data.stat.exists

- name: Refuse data that the directory does not know
  ansible.builtin.assert:
    quiet: true
    that: >-
      aviary_folder is directory and
      aviary_myid.content | default('') | b64decode | trim == lookup('file', aviary_folder ~ '/data/myid')
    fail_msg: >-
      {{ inventory_hostname }} has data, but not that of the server in {{ aviary_folder }}. If that directory is lost, put
      its backup in place. If the data is not needed, stop the server, and run aviary data set-aside {{ aviary_data_dir }}.
  when: aviary_is_member and aviary_data.stat.exists

- name: Work on the control machine
  run_once: true  # noqa: run-once[task]
  delegate_to: localhost
  become: false
  vars:
    aviary_has_data: "{{ aviary_reached | map('extract', hostvars, ['aviary_data', 'stat', 'exists']) | select | list != [] }}"
  block:
    # Files from another directory would lock everybody out, so a server must accept this one first.
    - name: Ask the ensemble for its members
      ansible.builtin.command:
        argv: "{{ aviary_status_command }}"
      register: aviary_survey
      check_mode: false
      changed_when: false
      failed_when: aviary_survey.stdout == ''
      until: aviary_survey.stdout != ''
      retries: 5
      delay: 2
      when: aviary_has_data

    - name: Refuse to start an empty ensemble while a machine may have the data
      ansible.builtin.assert:
        quiet: true
        that: aviary_has_data or aviary_reached == aviary_members

    - name: Issue the certificates of new machines
      ansible.builtin.command:
        argv: >-
          {{ [aviary_command, 'init', aviary_orders, '--json', '--at', '/etc/aviary', '--data-dir', aviary_data_dir,
              '--servers', aviary_members | zip(aviary_addresses) | map('select') | map('join', '=') | join(',')]
             + (['--log-dir', aviary_log_dir] if aviary_log_dir else []) + (['--clients', 'backup'] if aviary_keepers else []) }}
      vars:
        aviary_addresses: "{{ aviary_members | map('extract', hostvars) | map(attribute='aviary_address', default='') | list }}"
      register: aviary_result
      changed_when: aviary_result.rc == 0 and (aviary_result.stdout | from_json).changed

    - name: List the servers of the directory
      ansible.builtin.command:
        argv: ["{{ aviary_command }}", certificates, list, "{{ aviary_orders }}", --offline, --json]
      register: aviary_listing
      check_mode: false
      changed_when: false
      when: aviary_orders is directory

    - name: Renew the certificates that are due, and those of machines that return
      ansible.builtin.command:
        argv: "{{ [aviary_command, 'certificates', 'renew', aviary_orders, '--json'] + item }}"
      vars:
        aviary_returning: >-
          {{ aviary_folders | selectattr('revoked') | map(attribute='folder') | select('in', aviary_members)
             | map('regex_replace', '^', './') | list }}
      loop: >-
        {{ [['--issued-before', aviary_renew_before | string] if aviary_renew_before else []]
           + ([aviary_returning] if aviary_returning else []) }}
      register: aviary_result
      changed_when: aviary_result.rc == 0 and (aviary_result.stdout | from_json).changed
