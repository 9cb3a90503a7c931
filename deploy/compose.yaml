# Joins the containers of this project to a federation, as a datacenter that only dials out.
# docs/start/containers.md explains it. Put the invitation beside this file, as mobius.invitation.
services:
  mobius:
    image: mobius:1.1.0
    # On loopback, nothing that the node stores depends on the container's address.
    command: [start, -node=compose-1, -address=127.0.0.1, -join=@/run/secrets/invitation]
    secrets: [invitation]
    volumes:
      - data:/consul/data
    # An init process reaps the orphans of programs that mobius has killed.
    init: true
    restart: unless-stopped
    stop_grace_period: 30s
    read_only: true
    cap_drop: [ALL]
    security_opt: ["no-new-privileges:true"]
    healthcheck:
      test: [CMD-SHELL, "curl -fsS --noproxy '*' http://127.0.0.1:8500/v1/status/leader | grep -q :"]
      interval: 10s
      start_period: 60s

secrets:
  invitation:
    file: ./mobius.invitation

volumes:
  data:
