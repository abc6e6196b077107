# Three nodes with etcd on one machine, to try a cluster: each number is FINAL, so nobody else hears it.
#
#   podman-compose -f deploy/container/cluster.yaml up -d        (or: docker compose -f ... up -d)
#
# They take calls on ports 4573, 4575 and 4577 of this machine. For separate machines, see deploy/docs/cluster.md.
name: tally-cluster
x-node: &node
  image: tally
  pull_policy: never
  command: ["sh", "/join.sh", "node-1", "node-2", "node-3"]
  restart: always
  stop_grace_period: 120s
  environment:
    # Daily counters and quotas reset at midnight in this time zone, such as Europe/Berlin.
    TZ: UTC
  cap_drop: [ALL]
  security_opt: ["no-new-privileges"]
services:
  etcd:
    image: tally-etcd
    build:
      context: ../..
      dockerfile: deploy/container/Containerfile
      target: etcd
    restart: always
    volumes: ["etcd:/var/lib/etcd"]
  node-1:
    <<: *node
    # Only this service builds the nodes' image. Docker Compose builds in parallel, and builds of one tag can collide.
    build:
      context: ../..
      dockerfile: deploy/container/Containerfile
    hostname: node-1
    ports: ["127.0.0.1:4573:4573"]
    volumes: ["./join.sh:/join.sh:ro,z", "keys:/run/tally", "state-1:/var/lib/tally"]
  node-2:
    <<: *node
    hostname: node-2
    ports: ["127.0.0.1:4575:4573"]
    volumes: ["./join.sh:/join.sh:ro,z", "keys:/run/tally", "state-2:/var/lib/tally"]
  node-3:
    <<: *node
    hostname: node-3
    ports: ["127.0.0.1:4577:4573"]
    volumes: ["./join.sh:/join.sh:ro,z", "keys:/run/tally", "state-3:/var/lib/tally"]
volumes:
  etcd:
  keys:
  state-1:
  state-2:
  state-3:
