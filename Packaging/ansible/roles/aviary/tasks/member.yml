---
- name: Make the directories
  ansible.builtin.file:
    path: "{{ item }}"
    state: directory
    owner: aviary
    group: aviary
    mode: "0750"
  loop: "{{ lookup('file', aviary_folder ~ '/zoo.cfg') | regex_findall('(?m)^data(?:Log)?Dir=(.*)$') + ['/etc/aviary/data'] }}"

- name: Copy the id, the certificates and the session secret
  ansible.builtin.copy:
    src: "{{ item }}"
    dest: /etc/aviary/{{ item | relpath(aviary_folder) }}
    owner: aviary
    group: aviary
    mode: "0600"
  diff: false
  loop: "{{ query('fileglob', aviary_folder ~ '/*.pem', aviary_folder ~ '/*secret*', aviary_folder ~ '/data/myid') | sort }}"

- name: Give the data directory its id
  ansible.builtin.copy:
    src: "{{ aviary_folder }}/data/myid"
    dest: "{{ aviary_data_dir }}/myid"
    mode: "0644"

- name: Write zoo.cfg
  ansible.builtin.template:
    src: zoo.cfg.j2
    dest: /etc/aviary/zoo.cfg
    owner: aviary
    group: aviary
    mode: "0640"
    validate: aviary config check %s
  # It has the hash of the superuser's password.
  diff: false

- name: Start the server
  ansible.builtin.systemd:
    name: aviary
    state: started
    enabled: true
