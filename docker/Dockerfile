# OrreryDB in a container, by the names that the `postgres` image has made usual. `./dev image` builds it: the context holds
# the Debian package as orrery.deb.
FROM debian:12-slim AS unpacked
COPY orrery.deb /tmp/
# psql and pg_isready alone: their package would bring Perl.
RUN apt-get update && apt-get install -y --no-install-recommends --download-only postgresql-client-15 \
 && dpkg -x /tmp/orrery.deb /tree \
 && dpkg -x /var/cache/apt/archives/postgresql-client-15_*.deb /client \
 && install -D -t /tree/usr/bin /client/usr/lib/postgresql/15/bin/psql /client/usr/lib/postgresql/15/bin/pg_isready \
 && rm -rf /tree/lib/systemd /tree/usr/lib/sysusers.d /tree/usr/share/doc/orrery/guide

FROM debian:12-slim
RUN apt-get update && apt-get install -y --no-install-recommends ca-certificates libcurl4 libexpat1 libpq5 \
    libreadline8 libssl3 libxml2 tini tzdata xz-utils zstd \
 && rm -rf /var/lib/apt/lists/* /var/cache/apt/* \
 && useradd --system --uid 999 --user-group --home-dir /var/lib/orrery --shell /usr/sbin/nologin orrery \
 && install -d -o orrery -g orrery -m 0750 /var/lib/orrery /run/orrery && install -d /docker-entrypoint-initdb.d
COPY --from=unpacked /tree/usr /usr
COPY entrypoint.sh /usr/local/bin/
ENV ORRERY_STORE=/var/lib/orrery/store \
    ORRERY_SQL_ADDR=0.0.0.0:5432 ORRERY_RPC_ADDR=0.0.0.0:15532 ORRERY_HTTP_ADDR=0.0.0.0:15632
# For psql and pg_isready inside the container: the node has no Unix socket. entrypoint.sh writes the password file.
ENV PGHOST=127.0.0.1 PGPASSFILE=/run/orrery/pgpass
VOLUME /var/lib/orrery
EXPOSE 5432 15532 15632
HEALTHCHECK --interval=5s --timeout=5s --start-period=60s --retries=3 CMD ["entrypoint.sh", "is-healthy"]
ENTRYPOINT ["tini", "--", "entrypoint.sh"]
CMD ["dbserver", "start"]
