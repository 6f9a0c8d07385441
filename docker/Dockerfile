# OrreryDB in a container, by the names that the `postgres` image has made usual. `./dev image` builds it: the context holds
# the Debian package as orrery.deb.
FROM debian:12-slim AS unpacked
COPY orrery.deb /tmp/
# The client programs alone: their package would bring Perl.
RUN apt-get update && apt-get install -y --no-install-recommends --download-only postgresql-client-15 \
 && dpkg -x /tmp/orrery.deb /tree \
 && dpkg -x /var/cache/apt/archives/postgresql-client-15_*.deb /client \
 && cd /client/usr/lib/postgresql/15/bin \
 && install -D -t /tree/usr/bin psql pg_isready pg_dump pg_dumpall pg_restore createdb dropdb createuser dropuser \
 && rm -rf /tree/lib/systemd /tree/usr/lib/sysusers.d /tree/usr/share/doc/orrery/guide

FROM debian:12-slim
# `postgres` is a second name of the account. The volumes are writable for any --user.
RUN apt-get update && apt-get install -y --no-install-recommends ca-certificates libcurl4 libexpat1 libpq5 \
    libreadline8 libssl3 libxml2 tini tzdata xz-utils zstd \
 && rm -rf /var/lib/apt/lists/* /var/cache/apt/* \
 && useradd --system --uid 999 --user-group --home-dir /var/lib/orrery --shell /usr/sbin/nologin orrery \
 && useradd --system --uid 999 --non-unique --gid orrery --home-dir /var/lib/orrery --shell /bin/bash postgres \
 && install -d -o orrery -g orrery -m 1777 /var/lib/orrery /var/backups/orrery \
    /var/lib/postgresql /var/lib/postgresql/data \
 && install -d /docker-entrypoint-initdb.d \
 && ln -s entrypoint.sh /usr/local/bin/docker-entrypoint.sh \
 && printf '#!/bin/sh\nexec entrypoint.sh as-administrator /usr/bin/dbctl "$@"\n' >/usr/local/bin/dbctl \
 && printf '#!/bin/sh\nexec entrypoint.sh postgres "$@"\n' >/usr/local/bin/postgres \
 && chmod 755 /usr/local/bin/dbctl /usr/local/bin/postgres
COPY --from=unpacked /tree/usr /usr
COPY entrypoint.sh /usr/local/bin/
ENV ORRERY_STORE=/var/lib/orrery/store \
    ORRERY_SQL_ADDR=0.0.0.0:5432 ORRERY_RPC_ADDR=0.0.0.0:15532 ORRERY_HTTP_ADDR=0.0.0.0:15632
# For psql and pg_isready inside the container: the node has no Unix socket. entrypoint.sh writes the password file.
ENV PGHOST=127.0.0.1 PGUSER=postgres PGPASSFILE=/dev/shm/orrery/pgpass
VOLUME /var/lib/orrery
EXPOSE 5432 15532 15632
HEALTHCHECK --interval=5s --timeout=5s --start-period=60s --retries=3 CMD ["entrypoint.sh", "is-healthy"]
ENTRYPOINT ["tini", "--", "entrypoint.sh"]
CMD ["dbserver", "start"]
