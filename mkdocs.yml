# The manual as a site. Scripts/site builds it.
site_name: Aviary
site_dir: .build/site
use_directory_urls: false
hooks: [Scripts/support/site_hooks.py]
exclude_docs: /benchmarks/*.json
not_in_nav: /decisions/0*.md

theme:
  name: material
  font: false
  features: [content.code.copy, navigation.sections, search.highlight]

validation:
  omitted_files: warn
  unrecognized_links: warn
  anchors: warn

markdown_extensions:
  - toc:
      permalink: true
  - pymdownx.superfences:
      custom_fences:
        - name: mermaid
          class: mermaid
          format: !!python/name:pymdownx.superfences.fence_code_format

nav:
  - README.md
  - Concepts:
      - concepts/znodes.md
      - concepts/sessions.md
      - concepts/watches.md
      - concepts/versions.md
      - concepts/acls.md
      - guarantees.md
      - failover.md
      - placement.md
      - threat-model.md
      - tutorial.md
  - Operating:
      - operate.md
      - sizing.md
      - install.md
      - kubernetes.md
      - ensemble.md
      - security.md
      - kerberos.md
      - administrators.md
      - applications.md
      - kafka.md
      - clickhouse.md
      - top.md
      - tenants.md
      - monitor.md
      - console.md
      - audit.md
      - backup.md
      - continuous-backup.md
      - changes.md
      - migrate.md
      - upgrade.md
      - crashes.md
      - load-testing.md
  - Reference:
      - configuration.md
      - members.md
      - metrics.md
      - doctor.md
      - shell.md
      - locks.md
      - tools.md
      - data-directory.md
      - client.md
      - test-servers.md
      - compatibility.md
      - support.md
      - benchmarks.md
      - benchmarks/tables.md
  - Internals:
      - protocol.md
      - performance.md
      - decisions/index.md
      - simulation.md
      - conformance/README.md
      - conformance/c-client.md
      - conformance/pitfalls.md
