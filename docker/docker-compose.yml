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

services:
  # Once: what the nodes know each other by, and the password of `postgres` (POSTGRES_PASSWORD, or one by chance).
  secrets:
    image: orrerydb
    command: [make-secrets, /secrets, node1, node2, node3]
    environment: {POSTGRES_PASSWORD: "${POSTGRES_PASSWORD:-}"}
    volumes: ["secrets:/secrets"]
    healthcheck: {disable: true}

  node1:
    <<: *node
    environment: {<<: *settings, ORRERY_ADVERTISE_ADDR: node1, ORRERY_CERTS: /secrets/node1, ORRERY_LOCALITY: zone=a}
    ports: ["${NODE1_PORT:-5432}:5432"]
    volumes: ["data1:/var/lib/orrery", "secrets:/secrets:ro", "./initdb.d:/docker-entrypoint-initdb.d:ro"]
  node2:
    <<: *node
    environment: {<<: *settings, ORRERY_ADVERTISE_ADDR: node2, ORRERY_CERTS: /secrets/node2, ORRERY_LOCALITY: zone=b}
    ports: ["${NODE2_PORT:-5433}:5432"]
    volumes: ["data2:/var/lib/orrery", "secrets:/secrets:ro"]
  node3:
    <<: *node
    environment: {<<: *settings, ORRERY_ADVERTISE_ADDR: node3, ORRERY_CERTS: /secrets/node3, ORRERY_LOCALITY: zone=c}
    ports: ["${NODE3_PORT:-5434}:5432"]
    volumes: ["data3:/var/lib/orrery", "secrets:/secrets:ro"]

  prometheus:
    image: prom/prometheus
    restart: unless-stopped
    ports: ["127.0.0.1:9090:9090"]
    volumes: ["./prometheus.yml:/etc/prometheus/prometheus.yml:ro", "./alerts.yml:/etc/prometheus/alerts.yml:ro", "secrets:/secrets:ro", "prometheus:/prometheus"]

volumes: {secrets: , data1: , data2: , data3: , prometheus: }
