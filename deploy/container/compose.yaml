# One node in a container, for the Asterisk on this machine:
#
#   podman-compose -f deploy/container/compose.yaml up -d        (or: docker compose -f ... up -d)
#
# To get tally.conf and Asterisk's include file, extensions_tally.conf: podman cp CONTAINER:/etc/tally /etc/
name: tally
services:
  tally:
    image: tally
    build:
      context: ../..
      dockerfile: deploy/container/Containerfile
    # The node's name.
    hostname: tally
    # podman starts it again at a boot only with this policy.
    restart: always
    # A stop takes up to 60 s plus drain-time and answer-time of tally.conf, 100 s by default, and a checkpoint. An old
    # podman-compose does not know this setting: there, stop with `podman-compose ... down -t 120`.
    stop_grace_period: 120s
    ports:
      # FastAGI has neither passwords nor encryption: publish it to other machines only behind a firewall.
      # On a FreePBX machine, write "127.0.0.1:4673:4573".
      - "127.0.0.1:4573:4573"
      # The console, at this machine's LAN address.
      #- "192.0.2.10:8443:8443"
    volumes:
      - state:/var/lib/tally
      # Your own configuration, copied from the container as deployments.md shows. Mount the directory: a mount of the file
      # alone keeps its old contents after an editor replaces it.
      #- /etc/tally:/etc/tally:ro
      # Backups. The directory must belong to user 4573.
      #- /var/backups/tally:/var/backups/tally
    environment:
      # Daily counters and quotas reset at midnight in this time zone, such as Europe/Berlin.
      TZ: UTC
    read_only: true
    cap_drop: [ALL]
    security_opt: ["no-new-privileges"]
volumes:
  state:
