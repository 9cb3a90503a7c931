/**
 * Goal: no documented key is ignored. Each key that is documented as read must change the plan, and
 * the file that is documented as its reader must contain the changed field; all other keys must
 * cause a warning.
 */

import { readFileSync } from 'node:fs';
import { describe, expect, expectTypeOf, it } from 'vitest';
import { buildPlan } from '../../src/config/build.ts';
import type { Fragment } from '../../src/config/fragment.ts';
import { ineffectiveSettings } from '../../src/config/ineffective-settings.ts';
import {
  CONFIG_KEYS,
  type KeyDescription,
  type KeyKind,
  type SettingKey,
} from '../../src/config/keys.ts';
import { effectOf, withKeyTables } from '../../src/config/manual.ts';
import type { AgentPlan } from '../../src/config/plan.ts';
import { checkValues } from '../../src/config/values.ts';
import { sourcesIn } from '../house/sources.ts';

const HOST = {
  hostname: 'host1',
  interfaces: [
    { name: 'eth0', address: '10.0.0.5', internal: false },
    { name: 'eth0', address: '2a00::5', internal: false },
  ],
};

/** Values of which at least one differs from the default of any key. */
const VALUES: Readonly<Record<KeyKind, readonly unknown[]>> = {
  string: [
    '10.7.7.7',
    '2a00::7',
    'tls13',
    '11111111-2222-3333-4444-555555555555',
    'MDEyMzQ1Njc4OWFiY2RlZg==',
    'TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256',
    '127.0.0.1:8125',
    'deny',
    'enforcing',
  ],
  bool: [true, false],
  int: [7, 1],
  float: [7],
  duration: ['17s'],
  list: [['10.7.0.0/16'], ['10.7.7.7'], ['+consul.raft']],
  map: [{ some: 'thing' }],
  opaque: [
    [{ some: 'thing' }],
    [{ type: 'nodes', args: ['/bin/true'] }],
    [{ kind: 'proxy-defaults' }],
    [{ label: { some: 'thing' } }],
  ],
};

/** Other settings that a key needs to have an effect. */
const BESIDE: Readonly<Record<string, readonly (readonly [string, unknown])[]>> = {
  advertise_addr_ipv6: [['bind_addr', '::']],
  advertise_addr_wan_ipv6: [['bind_addr', '2a00::5']],
  log_rotate_bytes: [['log_file', 'a.log']],
  log_rotate_duration: [['log_file', 'a.log']],
  log_rotate_max_files: [['log_file', 'a.log']],
  syslog_facility: [['enable_syslog', true]],
  'telemetry.disable_hostname': [['telemetry.statsd_address', '127.0.0.1:8125']],
  'telemetry.dogstatsd_tags': [['telemetry.dogstatsd_addr', '127.0.0.1:8125']],
};

function planOf(settings: Fragment): unknown {
  return buildPlan(settings, 'normal', HOST).plan;
}

/** Paths of values in which `a` and `b` differ: `limits.rpcRate`. */
function differences(a: unknown, b: unknown, path = ''): readonly string[] {
  const isBranch = (value: unknown): value is object =>
    typeof value === 'object' && value !== null && !Array.isArray(value);
  if (!isBranch(a) || !isBranch(b)) {
    return JSON.stringify(a) === JSON.stringify(b) ? [] : [path];
  }
  const names = new Set([...Object.keys(a), ...Object.keys(b)]);
  return [...names].flatMap((name) =>
    differences(
      (a as Record<string, unknown>)[name],
      (b as Record<string, unknown>)[name],
      path === '' ? name : `${path}.${name}`,
    ),
  );
}

function changedBy(key: string, { kind }: KeyDescription): readonly string[] {
  const beside = BESIDE[key] ?? [];
  const without = planOf(new Map(beside));
  return VALUES[kind].flatMap((value) =>
    differences(without, planOf(new Map([...beside, [key, value]]))),
  );
}

/** A file that uses `plan.limits.rpcRate`, in any form, contains both names. */
function names(file: string, path: string): boolean {
  const text = readFileSync(file, 'utf8');
  return path
    .split('.')
    .slice(0, 2)
    .every((name) => new RegExp(`\\b${name}\\b`).test(text));
}

function parsedValue(kind: KeyKind, text: string): unknown {
  if (kind === 'bool') return text === 'true';
  return kind === 'int' || kind === 'float' ? Number(text) : text;
}

const described = [...CONFIG_KEYS].map(([key, description]) => ({ key, description }));

describe('a documented key', () => {
  const read = described.flatMap(({ key, description }) =>
    description.use.kind === 'read' ? [{ key, description, file: description.use.file }] : [],
  );

  it.each(read)('$key is read by $file', ({ key, description, file }) => {
    const paths = changedBy(key, description);
    expect(paths).not.toEqual([]);
    expect(paths.filter((path) => names(file, path))).not.toEqual([]);
  });

  it('has the default that applies without it', () => {
    const usual = planOf(new Map());
    const wrong = read.filter(({ key, description: { kind, defaultText } }) => {
      if (defaultText === '') return false;
      return (
        differences(usual, planOf(new Map([[key, parsedValue(kind, defaultText)]]))).length > 0
      );
    });
    expect(wrong.map(({ key }) => key)).toEqual([]);
  });

  it('causes a warning or an error if nothing reads it', () => {
    const silent = described.filter(({ key, description: { kind, use } }) => {
      if (use.kind === 'read') return false;
      const check = use.kind === 'refused' ? checkValues : ineffectiveSettings;
      const named = (value: unknown): boolean =>
        check(new Map([[key, value]])).some((issue) => `${issue.key} ${issue.text}`.includes(key));
      return !VALUES[kind].some(named);
    });
    expect(silent.map(({ key }) => key)).toEqual([]);
  });

  it('that is an old name has the type of the new one', () => {
    const kinds = described.flatMap(({ key, description: { kind, use } }) =>
      use.kind === 'renamed' ? [[key, kind, CONFIG_KEYS.get(use.name)?.kind]] : [],
    );
    expect(kinds.length).toBeGreaterThan(10);
    expect(kinds.filter(([, old, current]) => old !== current)).toEqual([]);
  });
});

it('includes all keys of Consul 1.9 and those added until 2.1, with their types', () => {
  const lines = readFileSync('test/config/fixtures/consul-keys.txt', 'utf8').trim().split('\n');
  const known = (key: string): string => {
    const kind = CONFIG_KEYS.get(key)?.kind;
    return kind === 'duration' ? 'string' : kind === 'opaque' ? 'block' : String(kind);
  };
  const keys = lines.filter((line) => !line.startsWith('#'));
  expect(keys.length).toBeGreaterThan(350);
  expect(keys.map((line) => `${line.split(' ')[0]} ${known(line.split(' ')[0] ?? '')}`)).toEqual(
    keys,
  );
});

it('is listed correctly in the manual (npm run readme writes it)', () => {
  const page = readFileSync('docs/reference/configuration-keys.md', 'utf8');
  expect(withKeyTables(page)).toBe(page);
});

it('describes each key without pointing to the row before it', () => {
  const leaning = /^(the same|its|their|several of them)\b|\b(same way|for them|such files)$/;
  const found = described.filter(({ description }) => leaning.test(effectOf(description)));
  expect(found.map(({ key }) => key)).toEqual([]);
});

it('gives its type to its field of the plan, and its name to the compiler', () => {
  expectTypeOf<AgentPlan['dns']['nodeTtlMs']>().toEqualTypeOf<number>();
  expectTypeOf<AgentPlan['acls']['defaultPolicy']>().toEqualTypeOf<'allow' | 'deny'>();
  expectTypeOf<AgentPlan['pidFile']>().toEqualTypeOf<string | undefined>();
  expectTypeOf<'gossip_wan.probe_timeout'>().toExtend<SettingKey>();
  expectTypeOf<'gossip_wan.probe_time'>().not.toExtend<SettingKey>();
  const { plan } = buildPlan(new Map([['gossip_wan.probe_timeout', '1.5s']]), 'normal', HOST);
  expect([plan.gossip.lan.probeTimeoutMs, plan.gossip.wan.probeTimeoutMs]).toEqual([500, 1500]);
});

it.each([
  'autopilot.max_trailing_logs',
  'dns_config.a_record_limit',
  'dns_config.udp_answer_limit',
])('applies the rule in the row of %s', (key) => {
  const issuesOf = (value: number): string =>
    JSON.stringify(buildPlan(new Map([[key, value]]), 'normal', HOST).issues);
  expect(issuesOf(-1)).toContain(`${key} cannot be -1.`);
  expect(issuesOf(0)).not.toContain(key);
});

it.each<[SettingKey, number | readonly string[]]>([
  ['backup.interval', 9_999],
  ['backup.max_age', 0],
  ['backup.keeper_max_mb', -1],
  ['check_output_max_size', 0],
  ['cache.entry_fetch_rate', 0],
  ['cache.entry_fetch_max_burst', 0],
  ['retry_max', -1],
  ['raft_protocol', 2],
  ['performance.raft_multiplier', 11],
  ['serf_lan_allowed_cidrs', ['10.0.0.0/33']],
  ['serf_wan_allowed_cidrs', ['10.0.0.0/33']],
  ['server_allowed_cidrs', ['10.0.0.0/33']],
  ['http_config.allow_write_http_from', ['10.0.0.0/33']],
])('refuses %s = %j', (key, value) => {
  const issuesOf = (given: Fragment): string =>
    JSON.stringify(buildPlan(given, 'normal', HOST).issues);
  expect(issuesOf(new Map([[key, value]]))).toContain(key);
  expect(issuesOf(new Map())).not.toContain(key);
});

it('is added as CONTRIBUTING.md shows: only its row names the field of the example', () => {
  const [, section = ''] =
    /## Add a configuration key(.*?)\n## /s.exec(readFileSync('CONTRIBUTING.md', 'utf8')) ?? [];
  const bare = (code: string): string => code.replace(/\s+/g, ' ');
  const [row, use] = Array.from(section.matchAll(/```ts\n(.*?)```/gs), ([, code = '']) =>
    bare(code),
  );
  expect(bare(readFileSync('src/config/keys/dns.ts', 'utf8'))).toContain(row);
  expect(bare(readFileSync('src/api/dns/settings.ts', 'utf8'))).toContain(use);
  const knowing = sourcesIn('src/config', 'src/api/http').filter(({ text }) =>
    /udpAnswerLimit/i.test(text),
  );
  expect(knowing.map(({ path }) => path)).toEqual(['src/config/keys/dns.ts']);
});
