/**
 * Rejects invalid values, also for keys without effect: otherwise a typing error would appear only
 * when the key gets one. The texts are Consul's.
 */

import { durationViolation, parseGoDuration } from '../base/go/duration.ts';
import { cipherChoice } from '../wire/tls/ciphers.ts';
import type { Fragment } from './fragment.ts';
import { type ConfigIssue, ruleIssue, valueIssue } from './issues.ts';
import { STANZA_VERSIONS, TLS_VERSIONS } from './keys/tls.ts';
import { CONFIG_KEYS } from './keys.ts';

/** `settings` must use current key names. */
export function checkValues(settings: Fragment): readonly ConfigIssue[] {
  return [...settings].flatMap(([key, value]) => problemsOf(key, value));
}

function problemsOf(key: string, value: unknown): readonly ConfigIssue[] {
  const { kind, use, values, refusal } = CONFIG_KEYS.get(key) ?? {};
  if (use?.kind === 'refused') return value === '' ? [] : [ruleIssue('key.refused', use.text, key)];
  if (key === 'dns_config.service_ttl') {
    return Object.entries(value as Readonly<Record<string, string>>).flatMap(([name, ttl]) =>
      durationProblem(`${key}[${JSON.stringify(name)}]`, ttl),
    );
  }
  if (typeof value === 'number') return portProblem(key, value);
  if (typeof value !== 'string' || value === '') return [];
  if (kind === 'duration') return durationProblem(key, value);
  if (key.endsWith('tls_cipher_suites')) return cipherProblem(key, value);
  if (/^tls\..*tls_min_version$/.test(key)) return versionProblem(key, value);
  if (refusal === undefined || values?.includes(value)) return [];
  return [ruleIssue('value.unknown', refusal(value), key)];
}

function durationProblem(key: string, value: string): readonly ConfigIssue[] {
  if (parseGoDuration(value) !== null) return [];
  const text = `${key}: invalid duration: ${JSON.stringify(value)}: ${durationViolation(value)}`;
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
