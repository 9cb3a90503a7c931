/** Rules for the value of one key, for the note `rule` of its row. The texts are Consul's. */

import { type ConfigIssue, ruleIssue, valueIssue } from '../issues.ts';

type Finding = ConfigIssue | false;

/** Gets the value, or the default; it is not called if there is neither. */
export type Rule<Value> = (value: Value, key: string) => Finding | readonly Finding[];

const META_PAIRS_MAX = 64;
const META_KEY_LENGTH_MAX = 128;
const META_VALUE_LENGTH_MAX = 512;

export function notNegative(value: number, key: string): Finding {
  const text = `${key} cannot be ${value}. Must be greater than or equal to zero`;
  return value < 0 && ruleIssue(`${key}.negative`, text, key);
}

/** A smaller limit was most likely meant in other units, and would refuse nearly every write. */
const STORE_BYTES_MIN = 65_536;

export function storeLimit(value: number, key: string): Finding {
  const text = `${key} cannot be ${value}. It is in bytes: give at least ${STORE_BYTES_MIN}, 0 to derive it from the memory, or -1 for no quota`;
  const isValid = value >= STORE_BYTES_MIN || value === 0 || value === -1;
  return !isValid && ruleIssue(`${key}.range`, text, key);
}

export function positive(id: string): Rule<number> {
  return (value, key) =>
    value <= 0 && ruleIssue(id, `${key} must be strictly positive, was: ${value}`);
}

export function networks(cidrs: readonly string[], key: string): readonly Finding[] {
  const name = key.slice(key.lastIndexOf('.') + 1);
  return cidrs.map(
    (cidr) => !isCidr(cidr) && valueIssue('cidr.invalid', key, `${name}: invalid cidr: ${cidr}`),
  );
}

/** Sites as a browser names them in `Origin`. Another spelling would never match. */
export function origins(sites: readonly string[], key: string): readonly Finding[] {
  return sites.map(
    (site) =>
      site !== '*' &&
      !(URL.canParse(site) && new URL(site).origin === site) &&
      valueIssue(
        'origin.invalid',
        key,
        `${key}: write a site as https://a.example or http://a.example:3000, not as ${site}`,
      ),
  );
}

export function nodeMeta(meta: Readonly<Record<string, string>>): readonly Finding[] {
  const pairs = Object.entries(meta);
  const wrong = (text: string): ConfigIssue =>
    ruleIssue('node_meta.invalid', `node_meta invalid: ${text}`, 'node_meta');
  const problems = pairs.map(([key, value]): Finding => {
    const at = `Couldn't load metadata pair ('${key}', '${value}'): `;
    if (key === '') return wrong(`${at}Key cannot be blank`);
    if (!/^[a-zA-Z0-9_-]+$/.test(key)) return wrong(`${at}Key contains invalid characters`);
    if (key.length > META_KEY_LENGTH_MAX) {
      return wrong(`${at}Key is too long (limit: ${META_KEY_LENGTH_MAX} characters)`);
    }
    if (key.startsWith('consul-')) {
      return wrong(`${at}Key prefix 'consul-' is reserved for internal use`);
    }
    if (value.length > META_VALUE_LENGTH_MAX) {
      return wrong(`${at}Value is too long (limit: ${META_VALUE_LENGTH_MAX} characters)`);
    }
    return false;
  });
  const tooMany =
    pairs.length > META_PAIRS_MAX &&
    wrong(`Node metadata cannot contain more than ${META_PAIRS_MAX} key/value pairs`);
  return [tooMany, ...problems];
}

function isCidr(text: string): boolean {
  const found = /^([0-9a-fA-F.:]+)\/(\d{1,3})$/.exec(text);
  if (found === null) return false;
  const bits = Number(found[2]);
  const six = (found[1] as string).includes(':');
  if (!six) return /^(\d{1,3}\.){3}\d{1,3}$/.test(found[1] as string) && bits <= 32;
  return bits <= 128;
}
