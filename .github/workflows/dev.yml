# Runs one command of ./dev as root on Debian, for the jobs of ci.yml.
name: dev

on:
  workflow_call:
    inputs:
      command:
        description: the arguments of ./dev
        type: string
        required: true

permissions:
  contents: read

jobs:
  dev:
    name: ./dev ${{ inputs.command }}
    runs-on: ubuntu-24.04
    timeout-minutes: ${{ inputs.command == 'test' && 90 || 360 }}
    container:
      image: debian:13
      # Tests create namespaces, mounts and cgroups. The root of a private cgroup namespace contains processes, so it could not
      # pass controllers on to tasks. --init reaps the orphans of killed daemons.
      options: --init ${{ (startsWith(inputs.command, 'test') || inputs.command == 'mutants') && '--privileged --cgroupns=host' || '' }}
      # Tasks have their overlayfs here, and its upper layer cannot be on the container's own overlayfs.
      volumes:
        - /tmp
        - /var/tmp
    env:
      CCACHE_MAXSIZE: 2G # all caches of a repository share 10 GB
    steps:
      # Without git, the checkout would be an archive without commit and tags.
      - name: Install git
        run: |
          apt-get -q update
          apt-get -q upgrade -y
          apt-get -q install -y --no-install-recommends bzip2 ca-certificates git zstd
          git config --system --add safe.directory "$GITHUB_WORKSPACE" # it belongs to the runner's user, not to root

      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # the version depends on the last tag
          persist-credentials: false

      # conda-forge has zig, MkDocs, and some programs of the tests.
      - uses: mamba-org/setup-micromamba@v2
        if: inputs.command != 'test'

      # Only tests use a cache: a release is compiled from its sources alone.
      - uses: actions/cache/restore@v5
        id: ccache
        if: startsWith(inputs.command, 'test')
        with:
          path: |
            ~/.cache/ccache
            ~/.cache/edgeswarm/lint
            ~/.cache/edgeswarm/previous
          key: ccache-${{ inputs.command }}-${{ github.run_id }}-${{ github.run_attempt }}
          restore-keys: ccache-${{ inputs.command }}-

      - name: Run ./dev ${{ inputs.command }}
        run: echo "$COMMAND" | xargs ./dev
        env:
          COMMAND: ${{ inputs.command }}
          ES_NO_SKIPS: 1 # A skip fails the job, unless tests/allowed_skips.txt lists it.
          ES_SOURCE_URL: ${{ github.server_url }}/${{ github.repository }}/blob/${{ github.sha }}
          ES_RELEASE_URL: ${{ inputs.command == 'release' && format('{0}/{1}/releases', github.server_url, github.repository) || '' }}

      # The GPL asks for these beside the images, and Debian's mirrors drop them with the next update.
      - name: Add the sources of the card images
        if: inputs.command == 'release'
        run: |
          ./dev image-sources
          archive=edgeswarm-$(cat VERSION.txt)-image-sources.tar
          cd build/release
          tar --create --file="$archive" --directory=.. --remove-files image-sources
          sha256sum "$archive" >>SHA256SUMS

      - uses: actions/cache/save@v5
        if: ${{ !cancelled() && steps.ccache.outcome == 'success' }}
        with:
          path: |
            ~/.cache/ccache
            ~/.cache/edgeswarm/lint
            ~/.cache/edgeswarm/previous
          key: ${{ steps.ccache.outputs.cache-primary-key }}

      - uses: actions/upload-artifact@v6
        if: failure() && startsWith(inputs.command, 'test')
        with:
          name: logs of ${{ inputs.command }}
          path: build/test-logs

      - uses: actions/upload-artifact@v6
        if: inputs.command == 'build client-macos-arm64'
        with:
          name: client
          path: build/client-macos-arm64/edgeswarm
          if-no-files-found: error

      - uses: actions/upload-artifact@v6
        if: inputs.command == 'release'
        with:
          name: release
          path: build/release
          if-no-files-found: error
          compression-level: 0

      - uses: actions/upload-pages-artifact@v4
        if: inputs.command == 'guide'
        with:
          path: build/guide
