# A tag such as v0.1.0 builds, tests and publishes the Debian package, the tarball and the image. The repository needs the
# variables IMAGE (with its registry) and REGISTRY_USER, and the secret REGISTRY_TOKEN.
name: release
on:
  push:
    tags: ["v*"]
permissions:
  contents: read
jobs:
  build:
    runs-on: ubuntu-latest
    timeout-minutes: 300
    container:
      image: mambaorg/micromamba:debian12-slim
      options: --user root --init --privileged  # the tests create namespaces and mount small disks
    steps:
      - run: apt-get update && apt-get install -y git ca-certificates
      - uses: actions/checkout@v4
        with: {fetch-depth: 0}
      - run: git config --global --add safe.directory "$PWD"
      - run: ./dev test
        env: {ORRERY_PRESET: release}
      - run: ./dev package && ./dev package --tarball
      - uses: actions/upload-artifact@v4
        with: {name: packages, path: "build/release/orrery[-_][0-9]*", if-no-files-found: error}
  publish:
    needs: build
    runs-on: ubuntu-latest
    permissions:
      contents: write
    env:
      IMAGE: ${{ vars.IMAGE }}:${{ github.ref_name }}
    steps:
      - uses: actions/checkout@v4
      - uses: actions/download-artifact@v4
        with: {name: packages, path: packages}
      - name: Build and test the image
        run: |
          helm lint --strict kubernetes/chart
          cp packages/*.deb docker/orrery.deb
          docker build --tag orrerydb --tag "$IMAGE" docker
          docker compose -f docker/docker-compose.yml up -d --wait node1 node2 node3
          docker compose -f docker/docker-compose.yml exec -T node2 psql -c 'CREATE TABLE t AS SELECT 1'
      - name: Publish
        env:
          GH_TOKEN: ${{ github.token }}
          REGISTRY_USER: ${{ vars.REGISTRY_USER }}
          REGISTRY_TOKEN: ${{ secrets.REGISTRY_TOKEN }}
        run: |
          docker login "${IMAGE%%/*}" --username "$REGISTRY_USER" --password-stdin <<<"$REGISTRY_TOKEN"
          docker push "$IMAGE"
          gh release create "$GITHUB_REF_NAME" --generate-notes packages/*
