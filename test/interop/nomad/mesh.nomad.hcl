# Two services with sidecars, and a gateway of each kind. `web` calls `api`, and the external `db`.

variable "envoy" { type = string }
variable "node" { type = string }

locals {
  # Nomad gives sidecars the relative address unix://alloc/tmp/consul_grpc.sock.
  above_alloc = "$${NOMAD_ALLOC_DIR}/.."
  envoy_args = [
    "-c", "$${NOMAD_SECRETS_DIR}/envoy_bootstrap.json",
    "--disable-hot-restart", "--concurrency", "1", "-l", "warn",
  ]
}

job "mesh" {
  group "services" {
    network { mode = "cni/shared" }

    task "api" {
      driver = "raw_exec"
      config {
        command = var.node
        args    = ["-e", "require('http').createServer((_, to) => to.end('api')).listen(9001)"]
      }
      consul {}
      template {
        destination = "local/settings"
        change_mode = "noop"
        data        = <<-END
          {{ key "shop/greeting" }}{{ range service "db" }} db={{ .Port }}{{ end }}
        END
      }
    }

    service {
      name = "api"
      port = "9001"
      connect {
        sidecar_service {}
        sidecar_task {
          driver = "raw_exec"
          config {
            command  = var.envoy
            args     = local.envoy_args
            work_dir = local.above_alloc
          }
        }
      }
    }

    service {
      name = "web"
      port = "9002"
      connect {
        sidecar_service {
          proxy {
            config { envoy_prometheus_bind_addr = "127.0.0.1:9102" }
            upstreams {
              destination_name = "api"
              local_bind_port  = 9191
            }
            upstreams {
              destination_name = "db"
              local_bind_port  = 9192
            }
          }
        }
        sidecar_task {
          driver = "raw_exec"
          config {
            command  = var.envoy
            args     = local.envoy_args
            work_dir = local.above_alloc
          }
        }
      }
    }
  }

  group "ingress" {
    network {
      mode = "host"
      port "inbound" { static = 8080 }
      port "ready" { static = 8081 }
    }
    service {
      name = "ingress"
      port = "ready"
      connect {
        gateway {
          proxy {}
          ingress {
            listener {
              port     = 8080
              protocol = "http"
              service {
                name            = "api"
                hosts           = ["api.example.com"]
                max_connections = 100
                response_headers {
                  set { x-gateway = "ingress" }
                }
              }
            }
          }
        }
        sidecar_task {
          driver = "raw_exec"
          config {
            command = var.envoy
            args    = local.envoy_args
          }
        }
      }
    }
  }

  group "terminating" {
    network {
      mode = "host"
      port "inbound" { static = 8444 }
    }
    service {
      name = "terminating"
      port = "inbound"
      connect {
        gateway {
          proxy {}
          terminating {
            service { name = "db" }
          }
        }
        sidecar_task {
          driver = "raw_exec"
          config {
            command = var.envoy
            args    = local.envoy_args
          }
        }
      }
    }
  }

  group "mesh" {
    network {
      mode = "host"
      port "wan" { static = 8443 }
    }
    service {
      name = "mesh-gateway"
      port = "wan"
      connect {
        gateway {
          proxy {}
          mesh {}
        }
        sidecar_task {
          driver = "raw_exec"
          config {
            command = var.envoy
            args    = local.envoy_args
          }
        }
      }
    }
  }
}
