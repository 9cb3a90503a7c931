"""
The ACL calls of Consul's clients for Python, with a management token. Prints one line of JSON for
each step.
"""

import json
import sys

import consul

host, root = sys.argv[1:]
client = consul.Consul(host=host, token=root)


def step(name, work):
    try:
        got = work()
    except Exception as error:  # The other server has to fail in the same way.
        got = f"{type(error).__name__}: {error}"
    print(json.dumps({"step": name, "got": got}, default=repr), flush=True)


def refusal(work):
    try:
        return work()
    except consul.ConsulException as error:
        return f"{type(error).__name__}: {error}"


def calls(token):
    """Calls with the right to write "shop/" and the service "web"."""
    mine = consul.Consul(host=host, token=token)
    return [
        mine.kv.put("shop/a", "1"),
        refusal(lambda: mine.kv.put("other", "1")),
        refusal(lambda: mine.kv.get("other")[1]),
        mine.kv.get("", keys=True)[1],
        mine.agent.service.register("web", service_id="web1"),
        refusal(lambda: mine.agent.service.register("db")),
        sorted(mine.agent.services()),
        mine.agent.service.deregister("web1"),
        [one["Node"] for one in mine.catalog.nodes()[1]],
        refusal(lambda: mine.session.create()),
        refusal(lambda: mine.acl.tokens.list()),
    ]


def tokens():
    acl = client.acl
    rules = {"key_prefix": {"shop/": {"policy": "write"}}}
    policy = acl.policy.create("py-shop", rules=rules)
    acl.role.create("py-staff", policies_name=["py-shop"])
    identity = [{"ServiceName": "web"}]
    token = acl.token.create(roles_name=["py-staff"], service_identities=identity)
    done = calls(token["SecretID"])
    copy = acl.token.clone(token["AccessorID"], description="copy")
    self = acl.token.read_self(token=copy["SecretID"])
    rules = {"key_prefix": {"": {"policy": "read"}}}
    acl.policy.update(policy["ID"], "py-shop", rules=rules)
    reads = consul.Consul(host=host, token=copy["SecretID"]).kv.get("shop/a")[1]["Value"]
    roles = [one["Name"] for one in self["Roles"]]
    ended = [acl.token.delete(one["AccessorID"]) for one in (token, copy)]
    gone = refusal(lambda: acl.token.read_self(token=copy["SecretID"]))
    return [done, self["Description"], roles, reads, ended, gone]


step("without a token", lambda: consul.Consul(host=host).agent.self())
step("an unknown token", lambda: consul.Consul(host=host, token="unknown").agent.self())
step("tokens", tokens)
