/** Access control. */

import {
  atStart,
  bool,
  choice,
  DROPPED,
  duration,
  ENTERPRISE,
  lacks,
  live,
  NONE,
  opaque,
  renamed,
  since,
  text,
} from './description.ts';

const ACLS = 'actors/agent/acls.ts';
const ROUTE_ACLS = 'actors/agent/route-acls.ts';
const TOKENS = 'actors/agent/own-tokens.ts';
const RECOVERY = 'gives `agent:write` and `node:read` on this agent, also with all servers gone';
const FIXED = 'the program sets it itself, as in Consul';
const MANAGEMENT = 'a token with all rights, made by the first leader of the primary datacenter';

export const ACL_KEYS = {
  'acl.enabled': bool(false, atStart(ACLS, 'turns access control on; set it on all agents'), {
    plan: 'acls.enabled',
    debug: 'ACLsEnabled',
  }),
  'acl.default_policy': choice('allow', atStart(ACLS, '`allow` or `deny` where no rule decides'), {
    values: ['allow', 'deny'],
    refusal: (value) => `unexpected ACL default policy value of ${JSON.stringify(value)}`,
    plan: 'acls.defaultPolicy',
    debug: 'ACLDefaultPolicy',
  }),
  'acl.down_policy': choice(
    'extend-cache',
    atStart(ROUTE_ACLS, 'what tokens may do on client agents while no server can be asked'),
    {
      values: ['allow', 'deny', 'extend-cache', 'async-cache'],
      refusal: (value) => `invalid ACL down policy ${JSON.stringify(value)}`,
      plan: 'acls.downPolicy',
      debug: 'ACLDownPolicy',
    },
  ),
  'acl.token_ttl': duration('30s', atStart(ROUTE_ACLS, 'how long client agents cache a token'), {
    plan: 'acls.tokenTtlMs',
    debug: 'ACLTokenTTL',
    defaultIf: 'zero',
  }),
  'acl.policy_ttl': duration('30s', atStart(ROUTE_ACLS, 'how long client agents cache a policy'), {
    plan: 'acls.policyTtlMs',
    debug: 'ACLPolicyTTL',
    defaultIf: 'zero',
  }),
  'acl.role_ttl': duration(
    '30s',
    atStart(ROUTE_ACLS, 'how long client agents cache a role; 0: 30 s'),
    {
      plan: 'acls.roleTtlMs',
      debug: 'ACLRoleTTL',
      defaultIf: 'zero',
    },
  ),
  'acl.disabled_ttl': duration('2m', lacks(FIXED, '2m', '120s'), { debug: 'ACLDisabledTTL' }),
  'acl.enable_token_replication': bool(
    false,
    atStart(
      'src/federation/charter/role.ts',
      'a secondary datacenter replicates global tokens, and may have local ones',
    ),
    { plan: 'acls.tokenReplication', debug: 'ACLTokenReplication' },
  ),
  'acl.fetch_dns_token': bool(
    false,
    atStart(
      'actors/agent/dns-token.ts',
      'under `start`: DNS answers with a token that reads all services and nodes (`start -dns`)',
    ),
    { plan: 'acls.fetchesDnsToken' },
  ),
  'acl.enable_token_persistence': bool(
    false,
    atStart(
      TOKENS,
      'tokens that were set by the API are kept over a restart, and replace those of the files',
    ),
    { plan: 'acls.tokenPersistence', debug: 'ACLTokens.EnablePersistence' },
  ),
  'acl.enable_key_list_policy': bool(false, atStart(ACLS, 'lists of keys need `key:list`'), {
    plan: 'acls.keyListPolicy',
    debug: 'ACLEnableKeyListPolicy',
  }),
  'acl.msp_disable_bootstrap': bool(false, ENTERPRISE),
  'acl.tokens.default': text('', live(TOKENS, 'token for requests that have none'), {
    plan: 'acls.tokens.default',
  }),
  'acl.tokens.agent': text(
    '',
    live(TOKENS, 'token for the calls of the agent itself; `default` if empty'),
    { plan: 'acls.tokens.agent' },
  ),
  'acl.tokens.replication': text(
    '',
    live(TOKENS, 'token with which a secondary datacenter replicates from the primary'),
    { plan: 'acls.tokens.replication' },
  ),
  'acl.tokens.managed_service_provider': opaque(ENTERPRISE),
  'acl.tokens.master': text('', atStart(ACLS, MANAGEMENT)),
  'acl.tokens.agent_master': text('', live(TOKENS, RECOVERY)),
  acl_datacenter: text('', renamed('primary_datacenter')),
  acl_default_policy: text('', renamed('acl.default_policy')),
  acl_down_policy: text('', renamed('acl.down_policy')),
  acl_ttl: duration(NONE, renamed('acl.token_ttl')),
  acl_disabled_ttl: duration(NONE, renamed('acl.disabled_ttl')),
  acl_enable_key_list_policy: bool(NONE, renamed('acl.enable_key_list_policy')),
  enable_acl_replication: bool(NONE, renamed('acl.enable_token_replication')),
  acl_master_token: text('', renamed('acl.tokens.master')),
  acl_agent_master_token: text('', renamed('acl.tokens.agent_master')),
  acl_agent_token: text('', renamed('acl.tokens.agent')),
  acl_replication_token: text('', renamed('acl.tokens.replication')),
  acl_token: text('', renamed('acl.tokens.default')),
  acl_enforce_version_8: opaque(DROPPED),
  ...since('1.11', {
    'acl.tokens.initial_management': text('', atStart(ACLS, MANAGEMENT)),
    'acl.tokens.agent_recovery': text('', live(TOKENS, RECOVERY)),
  }),
  ...since('1.15', {
    'acl.tokens.config_file_service_registration': text(
      '',
      live(TOKENS, 'token that registers services and checks of files, unless they have their own'),
      { plan: 'acls.tokens.registration' },
    ),
  }),
  ...since('1.17', {
    'acl.tokens.dns': text('', live(TOKENS, 'token for DNS queries; `default` if empty'), {
      plan: 'acls.tokens.dns',
    }),
  }),
};
