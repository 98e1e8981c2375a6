---
- name: Wait until the quorum can spare {{ aviary_next }}
  delegate_to: localhost
  become: false
  ansible.builtin.command:
    argv: "{{ aviary_status_command }}"
  register: aviary_result
  changed_when: false
  until: aviary_result.rc == 0 and (aviary_result.stdout | from_json).mayFail > 0
  retries: 10
  delay: 2

- name: Restart {{ aviary_next }}
  delegate_to: "{{ aviary_next }}"
  ansible.builtin.systemd:
    name: aviary
    state: restarted

- name: Wait for the return of {{ aviary_next }}
  delegate_to: localhost
  become: false
  ansible.builtin.command:
    argv: "{{ [aviary_command, 'status', '--server', hostvars[aviary_next].aviary_connect] + aviary_login }}"
  register: aviary_result
  changed_when: false
  until: aviary_result.rc == 0
  retries: "{{ aviary_catch_up_seconds }}"
  delay: 1
