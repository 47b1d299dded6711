name: CI

on:
  push:
  pull_request:
  schedule:
    - cron: '17 2 * * *'
  workflow_dispatch: # the nightly jobs, on demand

permissions:
  contents: read

jobs:
  test:
    if: github.event_name == 'push' || github.event_name == 'pull_request'
    uses: ./.github/workflows/dev.yml
    with:
      command: test

  lint:
    if: github.event_name == 'push' || github.event_name == 'pull_request'
    uses: ./.github/workflows/dev.yml
    with:
      command: test lint

  arm:
    needs: test
    uses: ./.github/workflows/dev.yml
    with:
      command: test arm

  full:
    if: github.event_name == 'schedule' || github.event_name == 'workflow_dispatch' || startsWith(github.ref, 'refs/tags/v')
    uses: ./.github/workflows/dev.yml
    with:
      command: test full

  release-tier:
    if: github.event_name == 'schedule' || github.event_name == 'workflow_dispatch'
    strategy:
      fail-fast: false
      matrix:
        part: [asan, tsan, fuzz, mutants, tidy, separate, products, toolchain, series, bare, systems, boards, features, image, alone, update]
    uses: ./.github/workflows/dev.yml
    with:
      command: test release ${{ matrix.part }}

  clients:
    if: github.event_name == 'schedule' || github.event_name == 'workflow_dispatch'
    uses: ./.github/workflows/dev.yml
    with:
      command: build client-macos-arm64

  macos:
    needs: clients
    runs-on: macos-15
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/download-artifact@v7
        with:
          name: client
      - run: chmod +x edgeswarm && tests/toolchain/client_smoke.sh "$PWD/edgeswarm"

  mutants:
    if: github.event_name == 'schedule' || github.event_name == 'workflow_dispatch'
    uses: ./.github/workflows/dev.yml
    with:
      command: mutants

  audit:
    if: github.event_name == 'schedule' || github.event_name == 'workflow_dispatch'
    uses: ./.github/workflows/dev.yml
    with:
      command: audit

  guide:
    if: github.event_name == 'push' && github.ref == 'refs/heads/main'
    uses: ./.github/workflows/dev.yml
    with:
      command: guide

  pages:
    needs: guide
    runs-on: ubuntu-24.04
    concurrency: pages
    permissions:
      pages: write
      id-token: write
    environment:
      name: github-pages
      url: ${{ steps.deployment.outputs.page_url }}
    steps:
      - uses: actions/deploy-pages@v4
        id: deployment

  release:
    if: github.event_name == 'push' && startsWith(github.ref, 'refs/tags/v')
    needs: [arm, full]
    uses: ./.github/workflows/dev.yml
    with:
      command: release

  # The only job that may write to the repository. It runs none of its code. The workflow has no release key: the owner
  # signs and publishes the draft with `./dev sign`.
  draft:
    needs: release
    runs-on: ubuntu-24.04
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@v7
        with:
          name: release
      # The links of the changelog are relative to the repository, not to the page of a release.
      - run: |
          sed -E "s|\]\(([^):]+)\)|]($GITHUB_SERVER_URL/$GITHUB_REPOSITORY/blob/$GITHUB_REF_NAME/\1)|g" NOTES.md >"$RUNNER_TEMP/notes"
          gh release create "$GITHUB_REF_NAME" --repo "$GITHUB_REPOSITORY" --draft --verify-tag --notes-file "$RUNNER_TEMP/notes" ./*
        env:
          GH_TOKEN: ${{ github.token }}
