# The image of patroni.yaml: Debian's packages, unchanged.
FROM debian:bookworm-slim
RUN apt-get update && apt-get install -y --no-install-recommends patroni python3-etcd postgresql-15 && \
    rm -rf /var/lib/apt/lists/* && useradd --uid 65532 patroni
USER 65532
