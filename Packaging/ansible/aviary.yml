---
# Takes a site's machines to the state that its inventory describes; docs/ansible.md shows how to use it.
- name: Deploy Aviary
  # The name of an optional group would cause a warning if it is missing.
  hosts: [aviary, "~aviary(_backup|_retired)?$"]
  become: true
  gather_facts: false
  # A later step may rely on the quorum that a failed one has left.
  any_errors_fatal: true
  roles:
    - aviary
