---
- name: Look for the package's unit
  ansible.builtin.stat:
    path: /lib/systemd/system/aviary.service
  register: aviary_unit

- name: Stop the server, and keep its data
  ansible.builtin.systemd:
    name: aviary
    state: stopped
    enabled: false
  when: aviary_unit.stat.exists
