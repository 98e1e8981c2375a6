---
- name: Copy the package
  ansible.builtin.copy:
    src: "{{ aviary_package }}"
    dest: /var/cache/aviary.deb
    mode: "0644"
  diff: false
  register: aviary_copied

- name: Install the package, and keep it from starting or restarting the server
  ansible.builtin.apt:
    deb: /var/cache/aviary.deb
    allow_downgrade: true
    policy_rc_d: 101
  register: aviary_installed
  when: not (ansible_check_mode and aviary_copied is changed)
