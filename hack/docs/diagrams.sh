#!/usr/bin/env bash
# Draws each docs/images/*.dot as an SVG file beside it. Those are committed, so that the repository's pages show them too.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../../docs/images"
command -v dot >/dev/null || { echo "the diagrams need Graphviz: install it, so that dot is on PATH" >&2; exit 1; }
for source in *.dot; do
  dot -Tsvg -o "${source%.dot}.svg" -{G,N,E}fontname=Helvetica -{G,N}fontsize=12 -Efontsize=11 \
    -Gpad=0.15 -Granksep=0.3 -Gstyle=rounded -Glabeljust=l -Gcolor='#94a3b8' -Ecolor='#475569' -Earrowsize=0.7 \
    -Nshape=box -Nstyle=rounded,filled -Nheight=0.4 -Ncolor='#3f51b5' -Nfillcolor='#eef2ff' "$source"
done
