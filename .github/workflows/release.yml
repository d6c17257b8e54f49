# A tag builds and checks a release. To publish it, run this workflow by hand on the tag.
name: Release

on:
  push:
    tags: ['v*']
  workflow_dispatch:
    inputs:
      publish:
        description: Publish the package, the executables and the image
        type: boolean
        default: false

permissions:
  contents: read

defaults:
  run:
    shell: bash

jobs:
  package:
    runs-on: ubuntu-24.04
    timeout-minutes: 150
    # The tests need Debian's packages, and root for namespaces and mounts.
    container:
      image: node:24-bookworm
      options: --privileged --init
    steps:
      - uses: actions/checkout@v5
        with:
          # The tests build earlier releases from their commits.
          fetch-depth: 0
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - name: The tag is the version, and the changelog has its date
        if: github.ref_type == 'tag' || inputs.publish
        run: |
          version=$(node -p 'require("./package.json").version')
          test "$GITHUB_REF" = "refs/tags/v$version"
          grep -E "^## $version \([0-9-]{10}\)$" CHANGELOG.md
      - run: .ci/run --all
      # Trusted publishing demands that the package names the repository that publishes it.
      - run: npm pkg set repository.type=git "repository.url=git+$GITHUB_SERVER_URL/$GITHUB_REPOSITORY.git"
      - run: npm pack
      - run: npx --yes publint@0.3.25 run --strict quorlite-*.tgz
      # The package has only ES modules, which `require` also loads in every supported Node.
      - run: npx --yes @arethetypeswrong/cli@0.18.5 --profile esm-only quorlite-*.tgz
      - uses: actions/upload-artifact@v7
        with:
          name: package
          path: quorlite-*.tgz

  machine:
    runs-on: ${{ matrix.os }}
    timeout-minutes: 20
    strategy:
      matrix:
        include:
          - { os: ubuntu-24.04, arch: x64 }
          - { os: ubuntu-24.04-arm, arch: arm64 }
    env:
      ARCH: ${{ matrix.arch }}
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-node@v5
        with:
          node-version: 24
      - run: npm ci --no-audit --no-fund && npm run build:packages -- "$ARCH"
      - run: sudo apt-get install --yes ./build/packages/*.deb
      - run: docker build -f deploy/docker/Dockerfile -t "quorlite:$ARCH" .
      - name: The executable and the image each serve a write
        run: |
          timeout 120 quorlite serve --data "$RUNNER_TEMP/data" &
          docker run --detach --network host "quorlite:$ARCH" serve --http 127.0.0.1:4003 --peer 127.0.0.1:4004
          for port in 4001 4003; do
            curl -fsS --retry 30 --retry-delay 1 --retry-all-errors "127.0.0.1:$port/readyz"
            curl -fsS "127.0.0.1:$port/db/execute" --json '["CREATE TABLE t (a)", "INSERT INTO t VALUES (1)"]' | grep '"rows_affected":1'
          done
      - run: |
          mv build/packages/quorlite* .
          docker save --output "image-$ARCH.tar" "quorlite:$ARCH"
      - uses: actions/upload-artifact@v7
        with:
          name: linux-${{ matrix.arch }}
          path: |
            quorlite-linux-*.tar.gz
            quorlite_*.deb
            image-*.tar

  # This job publishes the files that were checked, and runs no code of the repository.
  publish:
    if: inputs.publish
    needs: [package, machine]
    runs-on: ubuntu-24.04
    timeout-minutes: 20
    environment: release
    permissions:
      contents: write
      # npm accepts the identity of this workflow in place of a token.
      id-token: write
    steps:
      - uses: actions/download-artifact@v8
        with:
          merge-multiple: true
      - uses: actions/setup-node@v5
        with:
          node-version: 24
      # This comes first, so that nothing is public if npm refuses. npm accepts each version only
      # once, so a repeated run checks that the published package is this one.
      - name: Publish the package
        run: |
          published=$(npm view "quorlite@${GITHUB_REF_NAME#v}" dist.shasum || true)
          if [ -z "$published" ]; then
            npm publish ./quorlite-*.tgz
          else
            test "$published" = "$(sha1sum quorlite-*.tgz | cut -d ' ' -f 1)"
          fi
      - name: Publish the image
        env:
          # The image's full name, with its registry and without a tag.
          IMAGE: ${{ vars.IMAGE }}
          IMAGE_USER: ${{ vars.IMAGE_USER }}
          IMAGE_TOKEN: ${{ secrets.IMAGE_TOKEN }}
        run: |
          image="$IMAGE:${GITHUB_REF_NAME#v}"
          docker login "${IMAGE%%/*}" --username "$IMAGE_USER" --password-stdin <<< "$IMAGE_TOKEN"
          for arch in x64 arm64; do
            docker load --input "image-$arch.tar"
            docker tag "quorlite:$arch" "$image-$arch"
            docker push "$image-$arch"
          done
          docker buildx imagetools create --tag "$image" "$image-x64" "$image-arm64"
      - name: Publish the executables
        env:
          GH_TOKEN: ${{ github.token }}
          GH_REPO: ${{ github.repository }}
        run: |
          sha256sum quorlite[-_]* > SHA256SUMS
          notes="See [the changelog]($GITHUB_SERVER_URL/$GH_REPO/blob/$GITHUB_REF_NAME/CHANGELOG.md)."
          gh release view "$GITHUB_REF_NAME" || gh release create "$GITHUB_REF_NAME" --verify-tag --notes "$notes"
          gh release upload "$GITHUB_REF_NAME" --clobber quorlite[-_]* SHA256SUMS
