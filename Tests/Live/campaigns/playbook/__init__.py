"""The Ansible playbook on machines in namespaces, behind `Scripts/campaign playbook`."""
