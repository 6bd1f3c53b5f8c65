# Proposes updates of the pinned dependencies. CONTRIBUTING.md says how to review them.
version: 2

updates:
  - package-ecosystem: npm
    directory: /
    schedule:
      interval: weekly
    # Most compromised releases are withdrawn within days.
    cooldown:
      default-days: 7
    commit-message:
      prefix: dependencies
    groups:
      compatible:
        update-types: [minor, patch]
        # Each of these gets its own pull request, because its output is stored or replicated.
        exclude-patterns: [msgpackr, multilingual-stemmer, porter2, wasmoon-lua5.1]
    ignore:
      # Version 5 of each needs Node.js 22.12, and the tests must run on Node.js 20.19.
      - dependency-name: vitest
        versions: [">=5"]
      - dependency-name: fast-check
        versions: [">=5"]
      # These types describe the oldest supported Node.js.
      - dependency-name: "@types/node"
        update-types: ["version-update:semver-major"]
      # Version 2.1.4 changed the bytes of dates from 2106 to 2514, which collections store.
      - dependency-name: msgpackr
        versions: [">=2.1.4"]

  # The packages that only tests, benchmarks and the API reference need.
  - package-ecosystem: npm
    directories:
      - /test/packages/*
      - /bench/packages/*
      - /tools/api
    schedule:
      interval: monthly
    cooldown:
      default-days: 7
    commit-message:
      prefix: dependencies
    groups:
      tests:
        patterns: ["*"]
        # The tests in Firefox ESR need an older version than those in Chromium.
        exclude-patterns: [playwright-core]
    ignore:
      # Many folders test an earlier major version on purpose.
      - dependency-name: "*"
        update-types: ["version-update:semver-major"]
      - dependency-name: typescript-oldest
      - dependency-name: typescript-7.0

  - package-ecosystem: github-actions
    directory: /
    schedule:
      interval: monthly
    cooldown:
      default-days: 7
    commit-message:
      prefix: ci
    groups:
      actions:
        patterns: ["*"]
