# The manual as a site. Scripts/site builds it.
site_name: Aviary
site_description: A ZooKeeper server, client and toolbox written in Swift
site_dir: .build/site
use_directory_urls: false
hooks: [Scripts/support/site_hooks.py]
exclude_docs: /benchmarks/*.json
extra_css: [assets/site.css]
extra_javascript: [assets/site.js]
not_in_nav: |
  /repository/Design/0*.md

theme:
  name: material
  font: false
  features: [content.code.copy, navigation.sections, search.highlight]

validation:
  omitted_files: warn
  unrecognized_links: warn
  anchors: warn

markdown_extensions:
  - def_list
  - toc:
      permalink: true
  - pymdownx.superfences:
      custom_fences:
        - name: mermaid
          class: mermaid
          format: !!python/name:pymdownx.superfences.fence_code_format

# The hooks add the pages below repository/, and replace the entry Commands with a page for each command.
nav:
  - README.md
  - Overview: repository/README.md
  - tutorial.md
  - Concepts:
      - concepts/znodes.md
      - concepts/sessions.md
      - concepts/watches.md
      - concepts/versions.md
      - concepts/acls.md
      - guarantees.md
      - concepts/glossary.md
  - Operating:
      - sizing.md
      - install.md
      - ensemble.md
      - ansible.md
      - kubernetes.md
      - security.md
      - access.md
      - tenants.md
      - applications.md
      - monitor.md
      - backup.md
      - migrate.md
      - upgrade.md
      - operate.md
  - Reference:
      - configuration.md
      - metrics.md
      - checks.md
      - shell.md
      - locks.md
      - changes.md
      - data-directory.md
      - client.md
      - compatibility.md
      - support.md
      - benchmarks.md
      - benchmarks/tables.md
      - repository/Benchmarks/README.md
      - repository/Benchmarks/Features.md
      - repository/CHANGELOG.md
      - Security policy: repository/SECURITY.md
  - Commands: commands/index.md
  - Swift libraries:
      - Client:
          - repository/Sources/AviaryClient/AviaryClient.docc/AviaryClient.md
          - repository/Sources/AviaryClient/AviaryClient.docc/GettingStarted.md
          - repository/Sources/AviaryClient/AviaryClient.docc/SessionsAndErrors.md
          - repository/Sources/AviaryClient/AviaryClient.docc/HoldingByASession.md
          - repository/Sources/AviaryClient/AviaryClient.docc/LoggingInWithKerberos.md
          - repository/Sources/AviaryClient/AviaryClient.docc/ComingFromCuratorOrKazoo.md
      - Recipes:
          - repository/Sources/AviaryRecipes/AviaryRecipes.docc/AviaryRecipes.md
          - repository/Sources/AviaryRecipes/AviaryRecipes.docc/ChoosingARecipe.md
          - repository/Sources/AviaryRecipes/AviaryRecipes.docc/Services.md
          - repository/Sources/AviaryRecipes/AviaryRecipes.docc/Locks.md
          - repository/Sources/AviaryRecipes/AviaryRecipes.docc/Leaders.md
          - repository/Sources/AviaryRecipes/AviaryRecipes.docc/GroupsAndDiscovery.md
          - repository/Sources/AviaryRecipes/AviaryRecipes.docc/ConfigurationAndCaches.md
          - repository/Sources/AviaryRecipes/AviaryRecipes.docc/BarriersQueuesAndCounters.md
          - repository/Sources/AviaryRecipes/AviaryRecipes.docc/Stores.md
          - repository/Sources/AviaryRecipes/AviaryRecipes.docc/StoredObjects.md
          - repository/Sources/AviaryRecipes/AviaryRecipes.docc/Recovery.md
          - repository/Sources/AviaryRecipes/AviaryRecipes.docc/FromCuratorOrKazoo.md
      - Examples:
          - repository/Examples/README.md
          - repository/Examples/OpenNetVM/README.md
          - repository/Examples/OpenNetVM/Frames.md
          - repository/Examples/MidoNet/README.md
          - repository/Examples/MidoNet/Packets.md
          - repository/Examples/Helix/README.md
          - repository/Examples/Broker/README.md
          - repository/Examples/Fetcher/README.md
          - repository/Examples/Indexer/README.md
          - repository/Examples/Services/Gateway/README.md
          - repository/Examples/Services/KeyStore/README.md
          - repository/Examples/Services/MasterWorker/README.md
          - repository/Examples/Services/MetadataServers/README.md
          - repository/Examples/Services/NameServer/README.md
          - repository/Examples/Services/PIDFile/README.md
  - Internals:
      - repository/ARCHITECTURE.md
      - repository/Sources/Zab/protocol.md
      - repository/Benchmarks/Costs.md
      - repository/Design/index.md
      - repository/Tests/simulation.md
      - repository/Tests/Conformance/README.md
      - repository/Tests/Pitfalls.md
      - repository/CONTRIBUTING.md
      - repository/STYLE.md
      - repository/Scripts/README.md
      - repository/Tests/README.md
      - repository/Tests/Live/README.md
      - Seeds that miss a time limit: repository/Tests/missed-time-limits.md
      - The tests of the memory rules: repository/Tests/memory-rules.md
      - repository/Packaging/README.md
