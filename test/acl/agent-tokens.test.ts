/** Goal: which of its own tokens an agent uses, and which of them outlast a restart. */

import { describe, expect, it } from 'vitest';
import { type AgentTokenName, AgentTokens, agentTokenName } from '../../src/acl/agent-tokens.ts';
import { KEPT_TOKENS_FILE, keptTokensFields, readKeptTokens } from '../../src/acl/kept-tokens.ts';

type Secrets = Partial<Record<AgentTokenName, string>>;

const NONE = { default: '', agent: '', recovery: '', replication: '', registration: '', dns: '' };

const mapOf = (secrets: Secrets) => new Map(Object.entries(secrets) as [AgentTokenName, string][]);

function configured(secrets: Secrets, byDefault: 'allow' | 'deny' = 'deny'): AgentTokens {
  const tokens = new AgentTokens('n1', byDefault);
  tokens.configure({ ...NONE, ...secrets });
  return tokens;
}

function persistent(kept: Secrets = {}) {
  const seen = { files: [] as Secrets[], changes: 0, isFull: false };
  const keep = async (tokens: ReadonlyMap<AgentTokenName, string>) => {
    if (seen.isFull) throw new Error('disk full');
    seen.files.push(Object.fromEntries(tokens));
  };
  const tokens = new AgentTokens('n1', 'deny', keep, mapOf(kept), () => {
    seen.changes += 1;
  });
  return { tokens, seen };
}

it.each([
  ['default', 'default'],
  ['acl_token', 'default'],
  ['agent', 'agent'],
  ['acl_agent_token', 'agent'],
  ['agent_master', 'recovery'],
  ['acl_agent_master_token', 'recovery'],
  ['agent_recovery', 'recovery'],
  ['replication', 'replication'],
  ['acl_replication_token', 'replication'],
  ['config_file_service_registration', 'registration'],
  ['dns', 'dns'],
  ['recovery', undefined],
  ['constructor', undefined],
])('the name %s in the API means the token %s', (name, token) => {
  expect(agentTokenName(name)).toBe(token);
});

describe('the choice of a token', () => {
  it('falls back to the default token', () => {
    const tokens = configured({ default: 'd' });
    const chosen = [tokens.own(), tokens.forDns(), tokens.forDefinition('file')];
    expect(chosen).toEqual(['d', 'd', 'd']);
    expect(new AgentTokens('n1', 'deny').own()).toBe('');
  });

  it('prefers the token that was set for the purpose', () => {
    const tokens = configured({ default: 'd', agent: 'a', dns: 'n', registration: 'r' });
    const chosen = [tokens.own(), tokens.forDns('fetched'), tokens.forDefinition('file')];
    expect(chosen).toEqual(['a', 'n', 'r']);
  });

  it('prefers the DNS token of the servers to the default token', () => {
    expect(configured({ default: 'd' }).forDns('fetched')).toBe('fetched');
  });

  it('never lends the registration token to a client', () => {
    expect(configured({ default: 'd', registration: 'r' }).forDefinition('client')).toBe('d');
  });
});

describe('a token that is set through the API', () => {
  it('outlasts a reload, until the configured one changes', async () => {
    const tokens = configured({ agent: 'file' });
    await tokens.change('agent', 'api');
    tokens.configure({ ...NONE, agent: 'file' });
    expect(tokens.own()).toBe('api');
    tokens.configure({ ...NONE, agent: 'edited' });
    expect(tokens.own()).toBe('edited');
  });

  it('takes precedence over the configuration if it is saved', async () => {
    const { tokens } = persistent({ agent: 'kept' });
    await tokens.change('dns', 'api');
    tokens.configure({ ...NONE, agent: 'file', dns: 'file', default: 'file' });
    expect([tokens.own(), tokens.forDns(), tokens.secret('default')]).toEqual([
      'kept',
      'api',
      'file',
    ]);
  });

  it('is saved with the others, and removed from the file when it is emptied', async () => {
    const { tokens, seen } = persistent({ agent: 'kept' });
    await tokens.change('dns', 'api');
    await tokens.change('agent', '');
    expect(seen.files).toEqual([{ agent: 'kept', dns: 'api' }, { dns: 'api' }]);
    tokens.configure({ ...NONE, agent: 'file' });
    expect(tokens.own()).toBe('file');
  });

  it('is saved although another one is set at the same time', async () => {
    const { tokens, seen } = persistent();
    await Promise.all([tokens.change('agent', 'a'), tokens.change('dns', 'n')]);
    expect(seen.files).toEqual([{ agent: 'a' }, { agent: 'a', dns: 'n' }]);
  });

  it('applies, but is not confirmed, if it cannot be saved', async () => {
    const { tokens, seen } = persistent({ agent: 'kept' });
    seen.isFull = true;
    await expect(tokens.change('agent', 'new')).rejects.toThrow('disk full');
    expect(tokens.own()).toBe('new');
    seen.isFull = false;
    await tokens.change('dns', 'n');
    expect(seen.files).toEqual([{ agent: 'new', dns: 'n' }]);
  });

  it('is reported only if the secret differs', async () => {
    const { tokens, seen } = persistent({ agent: 'kept' });
    await tokens.change('agent', 'kept');
    expect(seen.changes).toBe(0);
    await tokens.change('agent', 'new');
    expect(seen.changes).toBe(1);
  });

  it('is replaced by a rotation also if nothing can be saved', async () => {
    const tokens = new AgentTokens('n1', 'deny', null, mapOf({ agent: 'kept' }));
    await tokens.replace('agent', 'rotated');
    expect(tokens.own()).toBe('rotated');
  });

  it('is removed from the file when a rotation replaces it', async () => {
    const { tokens, seen } = persistent({ agent: 'kept', dns: 'n' });
    await tokens.replace('agent', 'rotated');
    await tokens.replace('agent', 'rotated again');
    expect([tokens.own(), seen.files]).toEqual(['rotated again', [{ dns: 'n' }]]);
  });
});

describe('the recovery token', () => {
  it('writes this agent and reads all nodes, and nothing else', () => {
    const may = configured({ recovery: 'secret' }).recovery('secret');
    expect([may?.allows('agent:write', 'n1'), may?.allows('node:read-all')]).toEqual([true, true]);
    expect([may?.allows('agent:read', 'n10'), may?.allows('node:write', 'n1')]).toEqual([
      false,
      false,
    ]);
  });

  it('has what the default policy allows', () => {
    const may = configured({ recovery: 'secret' }, 'allow').recovery('secret');
    expect(may?.allows('key:write', 'k')).toBe(true);
  });

  it.each(['secreT', 'secret2', 'sec', ''])('is not %j', (given) => {
    expect(configured({ recovery: 'secret' }).recovery(given)).toBeUndefined();
  });

  it('is not the empty text while none is set', () => {
    expect(configured({}).recovery('')).toBeUndefined();
  });
});

describe('the file of saved tokens', () => {
  const secrets = { default: '1', agent: '2', recovery: '3', replication: '4' };
  const all = { ...secrets, registration: '5', dns: '6' };
  const file = {
    default: '1',
    agent: '2',
    agent_master: '3',
    replication: '4',
    config_file_service_registration: '5',
    dns: '6',
  };

  it("has the name and the keys of Consul's", () => {
    expect(KEPT_TOKENS_FILE).toBe('acl-tokens.json');
    expect(keptTokensFields(mapOf(all))).toEqual(file);
    expect(readKeptTokens(file)).toEqual(mapOf(all));
  });

  it('may have the later name of the recovery token', () => {
    expect(readKeptTokens({ agent_recovery: 'r' })).toEqual(mapOf({ recovery: 'r' }));
  });

  it('sets no token by an empty text or a value of another type', () => {
    expect(readKeptTokens({ agent: '', default: 7, dns: null }).size).toBe(0);
  });
});
