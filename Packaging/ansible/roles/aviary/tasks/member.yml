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
  ansible.builtin.import_tasks: secrets.yml
  vars:
    aviary_source: "{{ aviary_folder }}"
    aviary_target: /etc/aviary
    aviary_patterns: ["*.pem", "*secret*", data/myid]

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
    # Status 1 is for warnings, such as the even number of voters in a joining server's file.
    validate: sh -c 'aviary config check "$0" || test $? = 1' %s
  # It has the hash of the superuser's password.
  diff: false

- name: Start the server
  ansible.builtin.systemd:
    name: aviary
    state: started
    enabled: true
