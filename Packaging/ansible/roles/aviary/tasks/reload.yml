---
- name: Find the members that need a restart
  when: aviary_is_member
  block:
    - name: Reload zoo.cfg
      delegate_to: localhost
      become: false
      ansible.builtin.command:
        argv: "{{ [aviary_command, 'reload', aviary_own.connect] + aviary_login }}"
      register: aviary_reloaded
      changed_when: aviary_reloaded.rc == 0 and (aviary_reloaded.stdout | from_json).changed | bool

    - name: Show the warnings about zoo.cfg
      ansible.builtin.debug:
        msg: "{{ (aviary_reloaded.stdout | from_json).warnings }}"
      when: (aviary_reloaded.stdout | from_json).warnings != []

    - name: Compare the running program with the installed one
      ansible.builtin.shell: test "/proc/$(systemctl show --property MainPID --value aviary)/exe" -ef "$(command -v aviary)"
      register: aviary_program
      changed_when: false
      failed_when: false

    - name: Note whether it needs one
      ansible.builtin.set_fact:
        aviary_is_outdated: "{{ aviary_program.rc != 0 or (aviary_reloaded.stdout | from_json).restartKeys != [] }}"
        aviary_leads: "{{ aviary_own.id in aviary_voters | selectattr('mode', 'eq', 'leader') | map(attribute='id') }}"
        aviary_connect: "{{ aviary_own.connect }}"

- name: Restart them one at a time, the leader last
  run_once: true  # noqa: run-once[task]
  ansible.builtin.include_tasks: restart.yml
  loop: >-
    {{ aviary_reached | map('extract', hostvars) | selectattr('aviary_is_outdated') | sort(attribute='aviary_leads')
       | map(attribute='inventory_hostname') | list }}
  loop_control:
    loop_var: aviary_next
