/**
 * Rejects invalid values, also for keys without effect: otherwise a typing error would appear only
 * when the key gets one. The texts are Consul's.
 */

import { durationComplaint, parseGoDuration } from '../base/go/duration.ts';
import { cipherChoice } from '../wire/tls/ciphers.ts';
import type { Fragment } from './fragment.ts';
import { type ConfigIssue, ruleIssue, valueIssue } from './issues.ts';
import { CONFIG_KEYS } from './keys.ts';

/** Names of TLS versions: at the top level, and since Consul 1.12 in the `tls` stanza. */
const TLS_VERSIONS = ['tls10', 'tls11', 'tls12', 'tls13'];
const STANZA_VERSIONS = ['TLS_AUTO', 'TLSv1_0', 'TLSv1_1', 'TLSv1_2', 'TLSv1_3'];

/** Settings with a fixed set of values, and the error text for any other value. */
const CHOICES: Readonly<
  Record<string, { readonly values: readonly string[]; readonly text: (value: string) => string }>
> = {
  tls_min_version: {
    values: [...TLS_VERSIONS, ...STANZA_VERSIONS],
    text: (value) =>
      `TLSMinVersion: value ${value} not supported, please specify one of ` +
      `[${TLS_VERSIONS.join(', ')}]`,
  },
  'acl.default_policy': {
    values: ['allow', 'deny'],
    text: (value) => `unexpected ACL default policy value of ${JSON.stringify(value)}`,
  },
  default_intention_policy: {
    values: ['', 'allow', 'deny'],
    text: (value) =>
      `default_intention_policy must be "allow" or "deny", not ${JSON.stringify(value)}`,
  },
  'acl.down_policy': {
    values: ['allow', 'deny', 'extend-cache', 'async-cache'],
    text: (value) => `invalid ACL down policy ${JSON.stringify(value)}`,
  },
  'limits.request_limits.mode': {
    values: ['disabled', 'permissive', 'enforcing'],
    text: (value) => `limits.request_limits.mode: invalid mode: ${JSON.stringify(value)}`,
  },
  'raft_logstore.backend': {
    values: ['boltdb', 'wal'],
    text: () => "raft_logstore.backend must be one of 'boltdb' or 'wal'",
  },
};

/** `settings` must use current key names. */
export function checkValues(settings: Fragment): readonly ConfigIssue[] {
  return [...settings].flatMap(([key, value]) => problemsOf(key, value));
}

function problemsOf(key: string, value: unknown): readonly ConfigIssue[] {
  const use = CONFIG_KEYS.get(key)?.use;
  if (use?.kind === 'refused') return value === '' ? [] : [ruleIssue('key.refused', use.text, key)];
  if (key === 'dns_config.service_ttl') {
    return Object.entries(value as Readonly<Record<string, string>>).flatMap(([name, ttl]) =>
      durationProblem(`${key}[${JSON.stringify(name)}]`, ttl),
    );
  }
  if (typeof value === 'number') return portProblem(key, value);
  if (typeof value !== 'string' || value === '') return [];
  if (CONFIG_KEYS.get(key)?.kind === 'duration') return durationProblem(key, value);
  if (key.endsWith('tls_cipher_suites')) return cipherProblem(key, value);
  if (/^tls\..*tls_min_version$/.test(key)) return versionProblem(key, value);
  const choice = CHOICES[key];
  if (choice === undefined || choice.values.includes(value)) return [];
  return [ruleIssue('value.unknown', choice.text(value), key)];
}

function durationProblem(key: string, value: string): readonly ConfigIssue[] {
  if (parseGoDuration(value) !== null) return [];
  const text = `${key}: invalid duration: ${JSON.stringify(value)}: ${durationComplaint(value)}`;
  return [valueIssue('duration.invalid', key, text)];
}

function portProblem(key: string, value: number): readonly ConfigIssue[] {
  if (!key.startsWith('ports.') || value <= 65_535) return [];
  return [valueIssue('port.invalid', key, `${key}: invalid port: ${value}`)];
}

function cipherProblem(key: string, value: string): readonly ConfigIssue[] {
  const choice = cipherChoice(value);
  if (choice.ok) return [];
  const cause = `unsupported cipher ${JSON.stringify(choice.unknown)}`;
  const text = `${key}: invalid tls cipher suites: ${cause}`;
  return [valueIssue('cipher.unknown', key, text)];
}

function versionProblem(key: string, value: string): readonly ConfigIssue[] {
  if (STANZA_VERSIONS.includes(value) || TLS_VERSIONS.includes(value)) return [];
  const text =
    `${key}: invalid TLS version: no matching TLS version found for ${value}, please specify ` +
    `one of [${STANZA_VERSIONS.join(', ')}]`;
  return [valueIssue('tls_version.unknown', key, text)];
}
