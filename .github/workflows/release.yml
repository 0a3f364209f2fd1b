# Makes a draft release of a tag that scripts/release.sh has created. See "Releases" in CONTRIBUTING.md.
name: Release

on:
  push:
    tags: ['v[0-9]+.[0-9]+.[0-9]+'] # there are no pre-releases

permissions:
  contents: read

jobs:
  test:
    uses: ./.github/workflows/ci.yml

  release:
    needs: test
    runs-on: ubuntu-latest
    timeout-minutes: 90
    permissions:
      contents: write
      id-token: write # to sign attestations
      attestations: write
    env:
      IMAGE: ${{ vars.IMAGE }}
      # A private repository can attest only on GitHub Enterprise Cloud: https://github.com/actions/attest
      ATTEST: ${{ vars.ATTEST || !github.event.repository.private }}
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # with all tags
          persist-credentials: false
      - run: scripts/release.sh --check "$GITHUB_REF_NAME"
      - uses: actions/setup-go@v6
        with:
          go-version: '1.27' # its newest patch. go.mod names the oldest
          check-latest: true
          cache: false
      - uses: actions/setup-node@v5
        with:
          node-version: 26
          package-manager-cache: false
      - uses: actions/setup-python@v6
        with:
          python-version: '3.15'
      - uses: azure/setup-helm@v5
        with:
          version: v3.19.0
      - uses: anchore/sbom-action/download-syft@v0
      - name: Log in to the image's registry
        run: |
          : "${IMAGE:?set the repository variable IMAGE, such as registry.example/postrider}"
          printenv REGISTRY_PASSWORD | docker login "${IMAGE%%/*}" --username "$REGISTRY_USER" --password-stdin
        env:
          REGISTRY_USER: ${{ vars.REGISTRY_USER }}
          REGISTRY_PASSWORD: ${{ secrets.REGISTRY_PASSWORD }}
      - uses: goreleaser/goreleaser-action@v7
        with:
          version: v2.11.2
          args: release --clean --timeout 80m
        env:
          GITHUB_TOKEN: ${{ github.token }}
          GORELEASER_CURRENT_TAG: ${{ github.ref_name }} # the commit also has the tag of clients/go
      - name: Attest the files
        if: env.ATTEST == 'true'
        uses: actions/attest@v4
        with:
          subject-checksums: dist/checksums.txt
      - name: Read the image's digest
        id: image
        run: |
          digest=$(jq --exit-status --raw-output '.[] | select(.type == "Docker Manifest") | .extra.Digest' dist/artifacts.json)
          echo "digest=$digest" >>"$GITHUB_OUTPUT"
      - name: Attest the image
        if: env.ATTEST == 'true'
        uses: actions/attest@v4
        with:
          subject-name: ${{ env.IMAGE }}
          subject-digest: ${{ steps.image.outputs.digest }}
