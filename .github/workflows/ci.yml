name: CI

on:
  push:
    branches: [main]
  pull_request:
  # These two run all tests.
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.event_name }}-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  test:
    runs-on: ubuntu-24.04
    timeout-minutes: 180
    # The tests compare with Debian 12's programs, and create namespaces, mounts and loop devices.
    container:
      image: node:20-bookworm
      options: --privileged --init --shm-size 1g
      volumes:
        - /dev:/dev
        - /lib/modules:/lib/modules:ro
    steps:
      - uses: actions/checkout@v5
        with:
          # Earlier releases are built from the history.
          fetch-depth: 0
          persist-credentials: false

      - name: Give the checkout to the container's user
        run: chown -R root:root . "$HOME"

      - uses: actions/cache@v5
        with:
          path: ~/.cache/systole
          key: releases-${{ runner.arch }}-${{ hashFiles('test/releases.ts') }}

      # For the programs that Debian 12 lacks: the package's Node.js, actionlint, moto, and a second release of PostgreSQL.
      - uses: mamba-org/setup-micromamba@v2
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none

      - run: bash .ci/run ${{ (github.event_name == 'schedule' || github.event_name == 'workflow_dispatch') && '--full' || '' }}

      - uses: actions/upload-artifact@v6
        if: ${{ !cancelled() }}
        with:
          name: test-results
          path: test-results
