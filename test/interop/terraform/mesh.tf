resource "consul_config_entry" "proxies" {
  kind = "proxy-defaults"
  name = "global"
  config_json = jsonencode({
    Config           = { protocol = "http" }
    MeshGateway      = { Mode = "local" }
    AccessLogs       = {}
    Expose           = {}
    TransparentProxy = {}
  })
}

resource "consul_config_entry" "mesh" {
  kind = "mesh"
  name = "mesh"
  config_json = jsonencode({
    AllowEnablingPermissiveMutualTLS = true
    TransparentProxy                 = { MeshDestinationsOnly = true }
    TLS                              = { Incoming = { TLSMinVersion = "TLSv1_2" } }
    Peering                          = {}
  })
}

resource "consul_config_entry_service_defaults" "api" {
  name                        = "api"
  protocol                    = "http"
  mode                        = "direct"
  mutual_tls_mode             = "strict"
  max_inbound_connections     = 100
  local_request_timeout_ms    = 30000
  balance_inbound_connections = "exact_balance"
  meta                        = { round = var.round }

  mesh_gateway { mode = "remote" }
  transparent_proxy {
    outbound_listener_port = 15001
    dialed_directly        = true
  }
  expose {
    checks = true
    paths {
      path            = "/metrics"
      local_path_port = 8080
      listener_port   = 21500
      protocol        = "http"
    }
  }
  upstream_config {
    defaults {
      connect_timeout_ms = 500
      mesh_gateway { mode = "local" }
      limits {
        max_connections         = 10
        max_pending_requests    = 20
        max_concurrent_requests = 30
      }
      passive_health_check {
        interval                  = "10s"
        max_failures              = 3
        enforcing_consecutive_5xx = 100
        max_ejection_percent      = 50
        base_ejection_time        = "30s"
      }
    }
  }
}

resource "consul_config_entry_service_resolver" "api" {
  name            = consul_config_entry_service_defaults.api.name
  default_subset  = "v1"
  connect_timeout = "3s"
  request_timeout = "2m0s"
  depends_on      = [consul_config_entry.proxies]

  subsets {
    name         = "v1"
    filter       = "Service.Meta.version == v1"
    only_passing = true
  }
  subsets {
    name         = "v2"
    filter       = "Service.Meta.version == v2"
    only_passing = true
  }
  failover {
    subset_name = "*"
    targets { service = "api-old" }
    targets { datacenter = "dc2" }
  }
}

resource "consul_config_entry_service_splitter" "api" {
  name = consul_config_entry_service_resolver.api.name

  splits {
    weight         = var.round == "first" ? 90 : 50
    service        = "api"
    service_subset = "v1"
    request_headers { set = { x-version = "v1" } }
    response_headers { remove = ["server"] }
  }
  splits {
    weight         = var.round == "first" ? 10 : 50
    service        = "api"
    service_subset = "v2"
  }
}

resource "consul_config_entry_service_router" "api" {
  name = consul_config_entry_service_splitter.api.name
  meta = { round = var.round }

  routes {
    match {
      http {
        path_prefix = "/admin"
        methods     = ["GET"]
        header {
          name  = "x-debug"
          exact = "1"
        }
      }
    }
    destination {
      service               = "admin"
      prefix_rewrite        = "/"
      request_timeout       = "30s"
      idle_timeout          = "10m0s"
      num_retries           = 2
      retry_on              = ["reset"]
      retry_on_status_codes = [503]
      # The provider (2.23) does not read response_headers back.
      request_headers { add = { x-from = "api" } }
    }
  }
}

resource "consul_config_entry_service_intentions" "api" {
  name       = consul_config_entry_service_defaults.api.name
  depends_on = [consul_config_entry_service_router.api]

  sources {
    name       = "web"
    type       = "consul"
    precedence = 9
    permissions {
      action = "allow"
      # The provider (2.23) drops a path_prefix here.
      http { path_exact = "/${var.round}" }
    }
  }
}

resource "consul_intention" "old" {
  source_name      = "api"
  destination_name = "db"
  action           = "allow"
  description      = var.round
}

resource "consul_config_entry" "ingress" {
  kind       = "ingress-gateway"
  name       = "ingress"
  depends_on = [consul_config_entry_service_router.api]
  config_json = jsonencode({
    TLS      = { Enabled = true, TLSMinVersion = "TLSv1_2" }
    Defaults = { MaxConnections = 100, MaxPendingRequests = 50, MaxConcurrentRequests = 20 }
    Listeners = [{
      Port     = 8080
      Protocol = "http"
      Services = [{ Name = "api", Hosts = ["api.example"], RequestHeaders = { Set = { x-edge = "1" } } }]
    }]
  })
}

resource "consul_config_entry" "terminating" {
  kind        = "terminating-gateway"
  name        = "terminating"
  config_json = jsonencode({ Services = [{ Name = "billing", DisableAutoHostRewrite = true }] })
}

data "consul_config_entry" "mesh" {
  kind = consul_config_entry.mesh.kind
  name = consul_config_entry.mesh.name
}
