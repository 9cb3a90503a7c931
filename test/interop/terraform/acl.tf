resource "consul_acl_policy" "read" {
  name        = "read"
  description = var.round
  datacenters = ["dc1"]
  rules       = "node_prefix \"\" { policy = \"read\" }"
}

data "consul_acl_policy" "read_only" { name = "builtin/global-read-only" }

resource "consul_acl_role" "web" {
  name        = "web"
  description = var.round
  policies    = [consul_acl_policy.read.id, data.consul_acl_policy.read_only.id]

  service_identities { service_name = "web" }
  node_identities {
    node_name  = "one"
    datacenter = "dc1"
  }
  templated_policies { template_name = "builtin/dns" }
}

resource "consul_acl_token" "web" {
  description = var.round
  policies    = [consul_acl_policy.read.name]
  roles       = [consul_acl_role.web.name]
  local       = true

  service_identities { service_name = "web" }
  templated_policies {
    template_name = "builtin/service"
    datacenters   = ["dc1"]
    template_variables { name = "api" }
  }
}

resource "consul_acl_token" "bare" {
  lifecycle { ignore_changes = [policies, roles] }
}

resource "consul_acl_role" "bare" {
  name = "bare"
  lifecycle { ignore_changes = [policies] }
}

resource "consul_acl_token_policy_attachment" "read" {
  token_id = consul_acl_token.bare.id
  policy   = consul_acl_policy.read.name
}

# Both attachments write the whole token, so they must not run at the same time.
resource "consul_acl_token_role_attachment" "web" {
  token_id = consul_acl_token_policy_attachment.read.token_id
  role     = consul_acl_role.web.name
}

resource "consul_acl_role_policy_attachment" "read" {
  role_id = consul_acl_role.bare.id
  policy  = consul_acl_policy.read.name
}

resource "consul_acl_auth_method" "nomad" {
  name          = "nomad"
  type          = "jwt"
  description   = var.round
  max_token_ttl = "5m0s"
  config_json = jsonencode({
    JWTValidationPubKeys = [file("jwt.pem")]
    ClaimMappings        = { nomad_service = "service" }
  })
}

resource "consul_acl_binding_rule" "service" {
  auth_method = consul_acl_auth_method.nomad.name
  selector    = "value.service != \"\""
  bind_type   = "service"
  bind_name   = "$${value.service}"
}

resource "consul_acl_binding_rule" "templated" {
  auth_method = consul_acl_auth_method.nomad.name
  bind_type   = "templated-policy"
  bind_name   = "builtin/service"
  bind_vars { name = "$${value.service}" }
}

data "consul_acl_auth_method" "nomad" { name = consul_acl_auth_method.nomad.name }
data "consul_acl_role" "web" { name = consul_acl_role.web.name }
data "consul_acl_token" "web" { accessor_id = consul_acl_token.web.id }
data "consul_acl_token_secret_id" "web" { accessor_id = consul_acl_token.web.id }
