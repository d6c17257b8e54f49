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
  parts:
    uses: ./.github/workflows/parts.yml

  image:
    runs-on: ${{ matrix.os }}
    timeout-minutes: 20
    strategy:
      matrix:
        os: [ubuntu-24.04, ubuntu-24.04-arm]
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-node@v5
        with:
          node-version: 26
      # With the committed results, the parts would not run, and would leave no image to publish.
      - run: truncate -s 0 scripts/release/results.jsonl
      - run: npm run release -- version
        if: github.ref_type == 'tag' || inputs.publish
        env:
          RELEASE_REF: ${{ github.ref }}
      - run: npm run release -- packages/image
      - uses: actions/upload-artifact@v7
        if: always()
        with:
          name: results-${{ matrix.os }}
          path: |
            scripts/release/results.jsonl
            build/release
      - uses: actions/upload-artifact@v7
        with:
          name: files-${{ matrix.os }}
          path: build/image

  # This job publishes the files that were checked, and runs no code of the repository.
  publish:
    if: inputs.publish
    needs: [parts, image]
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
          pattern: files-*
          merge-multiple: true
      - run: mv npm/* packages/* oci/* .
      - uses: actions/setup-node@v5
        with:
          node-version: 26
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
