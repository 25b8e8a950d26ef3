# The manual's site. It loads nothing from other hosts: no fonts, and no repo_url, for which the theme would call GitHub.
site_name: Causeway
docs_dir: ../../docs
site_dir: ../../out/site
exclude_docs: |
  *.go
  *.dot

strict: true
validation:
  omitted_files: warn
  absolute_links: warn
  unrecognized_links: warn
  anchors: warn

theme:
  name: material
  custom_dir: theme
  font: false
  features: [navigation.tabs, navigation.footer, content.code.copy]
extra_css: [assets/site.css]
extra:
  polyfills: [assets/iframe-worker.js]
  # hooks.py reads these two.
  source_url: !ENV [DOCS_SOURCE_URL, "https://github.com/causeway-mesh/causeway/blob/main"]
  search_boost: {concepts: 2, guide: 2, design: 0.3, benchmarks.md: 0.3}

hooks: [hooks.py]
plugins:
  - search:
      separator: '[\s\-,:;=\[\](){}"/.]+'
  - offline
markdown_extensions:
  - pymdownx.highlight
  - pymdownx.superfences
  - toc:
      permalink: true
      # The same anchors as on GitHub.
      slugify: !!python/object/apply:pymdownx.slugs.slugify {kwds: {case: lower}}

nav:
  - Get started:
      - Overview: README.md
      - guide/try.md
      - guide/install.md
      - guide/helm.md
      - guide/gitops.md
      - guide/clouds.md
      - guide/other-meshes.md
      - guide/services.md
      - prerequisites.md
  - Concepts:
      - concepts/calls.md
      - concepts/failures.md
      - concepts/failover.md
      - concepts/store.md
      - concepts/trust.md
      - concepts/fence.md
      - concepts/bound-services.md
      - reference/glossary.md
  - Tasks:
      - guide/routing.md
      - guide/maintenance.md
      - guide/recipes.md
      - guide/brownouts.md
      - guide/migrate.md
      - guide/databases.md
      - guide/applications.md
      - guide/stretched.md
      - guide/requests.md
      - guide/residency.md
      - guide/drills.md
  - Operate:
      - guide/console.md
      - guide/observe.md
      - guide/traces.md
      - guide/troubleshoot.md
      - guide/bypass.md
      - guide/trust.md
      - guide/production.md
      - guide/upgrade.md
      - performance.md
  - Reference:
      - Services:
          - reference/services.md
          - reference/dns.md
          - reference/names.md
          - reference/http.md
          - reference/routes.md
      - Routing:
          - reference/policies.md
          - reference/degraded.md
          - reference/planned-moves.md
          - reference/active.md
          - reference/drills.md
      - Platform:
          - reference/gateway.md
          - reference/networks.md
          - reference/resilience.md
          - reference/policy-store.md
          - reference/recovery.md
          - reference/gitops.md
          - reference/guards.md
      - Diagnosis:
          - reference/diagnosis.md
          - reference/check.md
          - reference/traces.md
      - Security:
          - reference/access.md
          - reference/trust.md
      - Look-up:
          - reference/crds.md
          - reference/cli.md
          - reference/chart-values.md
          - reference/flags.md
          - reference/conditions.md
          - reference/metrics.md
          - reference/api.md
          - reference/limits.md
  - Internals:
      - design/architecture.md
      - design/guarantees.md
      - design/threats.md
      - design/tunnels.md
      - design/routing.md
      - design/services.md
      - design/outlier-detection.md
      - design/admission-control.md
      - design/diagnosis.md
      - design/membership.md
      - design/compatibility.md
      - design/testing.md
      - design/releasing.md
      - benchmarks.md
      - Decisions:
          - design/adr/README.md
          - design/adr/0001-record-decisions.md
          - design/adr/0002-process-clusters.md
          - design/adr/0003-epoch-on-the-lease.md
          - design/adr/0004-status-through-the-api-server.md
          - design/adr/0005-gateways-register-over-the-feed.md
          - design/adr/0006-silent-until-complete.md
          - design/adr/0007-egress-ports.md
          - design/adr/0008-a-users-etcd-in-the-demo.md
          - design/adr/0009-an-address-for-each-gateway.md
          - design/adr/0010-the-chart-is-the-source.md
          - design/adr/0011-versions-and-skew.md
          - design/adr/0012-signed-health.md
          - design/adr/0013-one-policy-for-all.md
          - design/adr/0014-cold-paths-keep-no-tunnels.md
          - design/adr/0016-routing-that-explains-itself.md
          - design/adr/0017-connections-of-our-own.md
          - design/adr/0019-large-federations-say-less.md
          - design/adr/0020-memory-is-granted-ahead.md
          - design/adr/0021-classes-are-priorities.md
          - design/adr/0022-pods-travel-through-the-store.md
          - design/adr/0023-streams-share-tunnels.md
          - design/adr/0024-requests-are-streams.md
          - design/adr/0025-admissions-and-trust-domains.md
          - design/adr/0026-the-founder-holds-the-stores-keys.md
          - design/adr/0027-the-exporter-decides-who-may-call.md
          - design/adr/0028-keys-are-replaced-by-signed-updates.md
          - design/adr/0029-removals-are-final.md
          - design/adr/0030-authors-are-equals.md
          - design/adr/0031-a-service-may-stand-for-an-import.md
          - design/adr/0032-suspect-early-give-up-late.md
          - design/adr/0033-one-active-cluster.md
          - design/adr/0034-degraded-by-comparison.md
          - design/adr/0035-promotions-are-numbered.md
          - design/adr/0036-a-relay-is-a-wire.md
          - design/adr/0037-a-route-picks-an-import.md
          - design/adr/0038-a-verdict-names-its-evidence.md
          - design/adr/0039-a-federation-is-founded-once.md
          - design/adr/0040-moves-and-holds-travel-in-the-presence.md
          - design/adr/0041-calls-start-in-rounds.md
          - design/adr/0042-a-symptom-is-shown-with-its-cause.md
          - design/adr/0043-nearness-orders-targets.md
          - design/adr/0044-a-policy-changes-only-what-it-sets.md
          - design/adr/0045-a-federation-lives-while-one-member-does.md
