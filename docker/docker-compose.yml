# Three nodes on this machine, with certificates and a password of their own: `docker compose up -d`. `./dev image` makes
# the image. docs/guide/deploy.md has the rest.
x-node: &node
  image: orrerydb
  restart: unless-stopped
  stop_grace_period: 60s
  depends_on:
    secrets: {condition: service_completed_successfully}
x-settings: &settings
  ORRERY_CLUSTER: compose
  ORRERY_JOIN: node1:15532,node2:15532,node3:15532
  ORRERY_MAX_MEMORY: ${MAX_MEMORY_MIB:-1024}
  # Empty: true for new volumes, while those of earlier releases keep their rules (entrypoint.sh).
  ORRERY_REQUIRE_LOGIN: ${REQUIRE_LOGIN:-}
  POSTGRES_PASSWORD_FILE: /secrets/password
  ORRERY_RESP_ADDR: 0.0.0.0:6379
  ORRERY_DRAIN_WAIT: "45"
  # The keys of the profile s3, whose server is not published.
  AWS_ACCESS_KEY_ID: ${S3_ACCESS_KEY-orrery}
  AWS_SECRET_ACCESS_KEY: ${S3_SECRET_KEY-orrery-local}

services:
  # Once: what the nodes know each other by, and the password of `postgres` (POSTGRES_PASSWORD, or one by chance).
  secrets:
    image: orrerydb
    command: [make-secrets, /secrets, node1, node2, node3]
    environment: {POSTGRES_PASSWORD: "${POSTGRES_PASSWORD:-}", SHARES: /shares}
    volumes: ["secrets:/secrets", "secrets1:/shares/node1", "secrets2:/shares/node2", "secrets3:/shares/node3", "public:/shares/public"]
    healthcheck: {disable: true}

  node1:
    <<: *node
    environment: {<<: *settings, ORRERY_ADVERTISE_ADDR: node1, ORRERY_CERTS: /secrets/node1, ORRERY_LOCALITY: zone=a}
    ports: ["${NODE1_PORT:-5432}:5432", "127.0.0.1:${NODE1_HTTP_PORT:-15632}:15632", "127.0.0.1:${NODE1_REDIS_PORT:-15732}:6379"]
    volumes: ["data1:/var/lib/orrery", "secrets1:/secrets:ro", "backups:/var/backups/orrery", "./initdb.d:/docker-entrypoint-initdb.d:ro"]
  node2:
    <<: *node
    environment: {<<: *settings, ORRERY_ADVERTISE_ADDR: node2, ORRERY_CERTS: /secrets/node2, ORRERY_LOCALITY: zone=b}
    ports: ["${NODE2_PORT:-5433}:5432", "127.0.0.1:${NODE2_HTTP_PORT:-15633}:15632", "127.0.0.1:${NODE2_REDIS_PORT:-15733}:6379"]
    volumes: ["data2:/var/lib/orrery", "secrets2:/secrets:ro", "backups:/var/backups/orrery"]
  node3:
    <<: *node
    environment: {<<: *settings, ORRERY_ADVERTISE_ADDR: node3, ORRERY_CERTS: /secrets/node3, ORRERY_LOCALITY: zone=c}
    ports: ["${NODE3_PORT:-5434}:5432", "127.0.0.1:${NODE3_HTTP_PORT:-15634}:15632", "127.0.0.1:${NODE3_REDIS_PORT:-15734}:6379"]
    volumes: ["data3:/var/lib/orrery", "secrets3:/secrets:ro", "backups:/var/backups/orrery"]

  prometheus:
    image: prom/prometheus
    restart: unless-stopped
    ports: ["127.0.0.1:9090:9090"]
    volumes: ["./prometheus.yml:/etc/prometheus/prometheus.yml:ro", "./alerts.yml:/etc/prometheus/alerts.yml:ro", "public:/secrets:ro", "prometheus:/prometheus"]

  s3:
    profiles: [s3]
    image: rclone/rclone:1
    restart: unless-stopped
    command: [serve, s3, /data, --addr, "0.0.0.0:9000", --auth-key, "${S3_ACCESS_KEY-orrery},${S3_SECRET_KEY-orrery-local}"]
    volumes: ["bucket:/data/backups"]
  # Once: starts the archive, and takes the backup that a restore begins with.
  archive:
    profiles: [s3]
    image: orrerydb
    restart: on-failure:10
    depends_on:
      s3: {condition: service_started}
      node1: {condition: service_healthy}
      node2: {condition: service_healthy}
      node3: {condition: service_healthy}
    environment:
      ORRERY_HOST: node1:15532
      ORRERY_CERTS: /secrets/node1
      POSTGRES_PASSWORD_FILE: /secrets/password
      LOCATION: s3://backups/compose?endpoint=http://s3:9000
    # It stays, because `up --wait` fails if a container exits.
    command:
      - as-administrator
      - sh
      - -c
      - >-
        dbctl archive start "$$LOCATION" && dbctl backup create --incremental "$$LOCATION" &&
        echo ready to restore | tee "$$HOME/ready" && exec sleep infinity
    volumes: ["secrets1:/secrets:ro"]
    healthcheck: {test: 'test -e "$$HOME/ready"'}

  balancer:
    profiles: [balancer]
    image: haproxy:lts
    restart: unless-stopped
    depends_on: [node1, node2, node3]
    ports: ["127.0.0.1:${BALANCER_PORT:-5430}:5432"]
    volumes: ["./haproxy.cfg:/usr/local/etc/haproxy/haproxy.cfg:ro", "public:/secrets:ro"]

volumes: {secrets: , secrets1: , secrets2: , secrets3: , public: , data1: , data2: , data3: , backups: , bucket: , prometheus: }
