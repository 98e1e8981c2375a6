---
# Asking once is much faster than letting `copy` find out for each file that it has nothing to do.
- name: List the files in {{ aviary_target }}
  ansible.builtin.find:
    paths: "{{ aviary_target }}"
    recurse: true
    get_checksum: true
  register: aviary_found

- name: Copy the certificates and secrets that differ
  ansible.builtin.copy:
    src: "{{ aviary_source }}/{{ item }}"
    dest: "{{ aviary_target }}/{{ item }}"
    owner: aviary
    group: aviary
    mode: "0600"
  diff: false
  loop: "{{ query('fileglob', *[aviary_source] | product(aviary_patterns) | map('join', '/')) | map('relpath', aviary_source) | sort }}"
  when: >-
    aviary_found.files | selectattr('path', 'eq', aviary_target ~ '/' ~ item)
    | selectattr('checksum', 'eq', lookup('file', aviary_source ~ '/' ~ item, rstrip=false) | hash('sha1'))
    | selectattr('pw_name', 'eq', 'aviary') | selectattr('mode', 'eq', '0600') | list == []
