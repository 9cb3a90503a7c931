terraform {
  required_providers {
    consul = { source = "hashicorp/consul" }
  }
}

provider "consul" {
  address = "127.0.0.1:8500"
}

variable "round" { type = string }

resource "consul_keys" "one" {
  key {
    path   = "shop/round"
    value  = var.round
    flags  = 7
    delete = true
  }
}

resource "consul_key_prefix" "many" {
  path_prefix = "settings/"
  subkeys     = { round = var.round, "a/b" = "c" }
}

resource "consul_node" "outside" {
  name    = "outside"
  address = "127.0.0.9"
  meta    = { external-node = "true" }
}

resource "consul_service" "outside" {
  name    = "billing"
  node    = consul_node.outside.name
  port    = 443
  tags    = [var.round]
  meta    = { team = "shop" }
  weights = { passing = 3, warning = 2 }

  check {
    check_id = "billing"
    name     = "billing"
    status   = "passing"
    http     = "http://127.0.0.9/health"
    interval = "5s"
    timeout  = "1s"

    header {
      name  = "x-probe"
      value = ["1"]
    }
  }
}

resource "consul_agent_service" "local" {
  name    = "local"
  address = "127.0.0.1"
  port    = 80
}

resource "consul_catalog_entry" "old" {
  node    = "old"
  address = "127.0.0.10"

  service {
    id   = "old"
    name = "old"
    port = 80
  }
}

resource "consul_prepared_query" "targets" {
  name         = "billing"
  service      = "billing"
  only_passing = true
  tags         = [var.round]

  failover {
    targets { datacenter = "dc2" }
  }
  dns { ttl = "30s" }
}

resource "consul_prepared_query" "template" {
  name    = "near-"
  service = "$${match(1)}"
  near    = "_agent"

  template {
    type   = "name_prefix_match"
    regexp = "^near-(.*)$"
  }
  failover {
    nearest_n   = 2
    datacenters = ["dc2"]
  }
}

resource "consul_autopilot_config" "all" {
  max_trailing_logs = var.round == "first" ? 500 : 600
}

resource "consul_certificate_authority" "mesh" {
  connect_provider = "consul"
  config_json      = jsonencode({ LeafCertTTL = "24h", IntermediateCertTTL = "8760h" })
}

data "consul_agent_config" "agent" {}
data "consul_autopilot_health" "servers" {}
data "consul_datacenters" "all" {}
data "consul_nodes" "all" {}
data "consul_services" "all" {}

data "consul_service" "billing" { name = consul_service.outside.name }
data "consul_service_health" "billing" { name = consul_service.outside.name }
data "consul_key_prefix" "many" { path_prefix = consul_key_prefix.many.path_prefix }
