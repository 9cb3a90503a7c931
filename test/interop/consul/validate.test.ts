// biome-ignore-all lint/suspicious/noTemplateCurlyInString: templates of another language

/** Goal: `validate` has the same result for a file as Consul's own, with the same text. */

import { execFile } from 'node:child_process';
import { generateKeyPairSync } from 'node:crypto';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, describe, expect, it } from 'vitest';
import { validateCommand } from '../../../src/cli/commands/validate.ts';
import { runCommandLine } from '../../../src/cli/run.ts';
import { createNodeWorld } from '../../../src/world/node/node-world.ts';
import { createMemoryTerminal } from '../../support/agents/terminal.ts';
import { recordedConsul } from '../peers/reference.ts';

const OLD = recordedConsul('validate', '1.9.1');
const NEWER = recordedConsul('validate', '1.16.4');

const folder = mkdtempSync(join(tmpdir(), 'mobius-validate-'));
afterAll(() => rmSync(folder, { recursive: true }));

const BASE = { data_dir: join(folder, 'data'), bind_addr: '127.0.0.1' };
const SERVER = { ...BASE, server: true };

const AUTO_CONFIG = { enabled: true, intro_token: 'x', server_addresses: ['127.0.0.1'] };
const TLS_CLIENT = { ...BASE, verify_outgoing: true };
const PUBLIC_KEY = generateKeyPairSync('ec', { namedCurve: 'P-256' })
  .publicKey.export({ format: 'pem', type: 'spki' })
  .toString();

/** A server that sends settings to clients. The certificate is not read. */
const authorizing = (rules: object, more: object = {}): object => ({
  ...SERVER,
  cert_file: 'server.pem',
  auto_config: {
    authorization: {
      enabled: true,
      static: { jwt_validation_pub_keys: [PUBLIC_KEY], ...rules },
    },
  },
  ...more,
});

/** Files that both accept, or reject with the same text. */
const FILES: readonly (string | Buffer | object)[] = [
  { ...BASE, auto_config: AUTO_CONFIG },
  { ...TLS_CLIENT, auto_config: AUTO_CONFIG, auto_encrypt: { tls: true } },
  { ...TLS_CLIENT, auto_config: AUTO_CONFIG, server: true },
  { ...TLS_CLIENT, auto_config: { ...AUTO_CONFIG, intro_token: '' } },
  { ...TLS_CLIENT, auto_config: { ...AUTO_CONFIG, server_addresses: [] } },
  { ...BASE, auto_config: { authorization: { enabled: true } } },
  { ...SERVER, auto_config: { authorization: { enabled: true } } },
  authorizing({ jwt_validation_pub_keys: [] }),
  authorizing({ jwt_validation_pub_keys: ['x'] }),
  authorizing({ jwt_supported_algs: ['HS256'] }),
  authorizing({ jwks_ca_cert: 'x' }),
  authorizing({ claim_mappings: { a: 'node', b: 'node' } }),
  authorizing({ claim_assertions: ['value.node == "${nobody}"'] }),
  authorizing({ claim_assertions: ['other.node == "${node}"'] }),
  authorizing({}, { acl: { enabled: true }, primary_datacenter: 'other' }),
  BASE,
  { ...BASE, Node_Name: 'x' },
  { ...BASE, DataDir: 'x' },
  { ...BASE, ports: null },
  { ...BASE, ports: 3 },
  { ...BASE, ports: 'x' },
  { ...BASE, node_meta: [7] },
  { ...BASE, ports: { http: '8500' } },
  { ...BASE, ports: { http: 70_000, sidecar_min_port: 70_000 } },
  { ...BASE, ports: { sidecar_min_port: 3, sidecar_max_port: 2 } },
  { ...BASE, retry_join: 'one' },
  { ...BASE, retry_join: ['one', 7] },
  { ...BASE, node_meta: { a: 7 } },
  { ...BASE, node_meta: { a: null } },
  { ...BASE, node_meta: { 'consul-x': 'a' } },
  { ...BASE, retry_interval: 'soon' },
  { ...BASE, acl: { policy_ttl: '5' } },
  { ...BASE, dns_config: { service_ttl: { web: 'x' } } },
  { ...BASE, dns_config: { udp_answer_limit: -1 } },
  { ...BASE, datacenter: 'Not.Good' },
  { ...BASE, encrypt: 'abc' },
  { ...BASE, bootstrap: true },
  { ...BASE, bootstrap_expect: 3 },
  { ...SERVER, bootstrap_expect: -3 },
  { ...SERVER, bootstrap: true, bootstrap_expect: 3 },
  { ...SERVER, raft_protocol: 2 },
  { ...SERVER, performance: { raft_multiplier: 11 } },
  { ...SERVER, auto_encrypt: { tls: true } },
  { ...BASE, auto_encrypt: { allow_tls: true } },
  { ...BASE, connect: { ca_provider: 'mine' } },
  { ...SERVER, connect: { enabled: false, enable_mesh_gateway_wan_federation: true } },
  { ...BASE, primary_gateways: ['a:1'], primary_datacenter: 'x' },
  { ...SERVER, segments: [{ name: 'a', port: 7 }] },
  { ...BASE, alt_domain: 'service.x' },
  { ...BASE, recursors: ['0.0.0.0'] },
  { ...BASE, client_addr: 'unix:///x' },
  { ...BASE, client_addr: '127.0.0.1 ::1' },
  { ...BASE, bind_addr: '127.0.0.1 127.0.0.2' },
  { ...BASE, bind_addr: '' },
  { ...BASE, advertise_addr: '0.0.0.0' },
  { ...BASE, advertise_addr: '{{ GetInterfaceIP "nope0" }}' },
  { ...BASE, advertise_addr: '{{ range GetAllInterfaces }}{{ end }}127.0.0.1' },
  { ...BASE, advertise_addr: '{{ printf "127.0.%d.%s" 7 "8" }}' },
  { ...BASE, addresses: { http: 'nowhere' } },
  { ...BASE, serf_lan: 'nowhere' },
  { ...BASE, http_config: { allow_write_http_from: ['10.0.0.0'] } },
  { ...BASE, cache: { entry_fetch_rate: -1 } },
  { ...BASE, cache: { entry_fetch_max_burst: 0 } },
  { ...BASE, check_output_max_size: -1 },
  { ...BASE, tls_cipher_suites: 'TLS_NULL' },
  { ...BASE, ui_config: { content_path: '/a b/' } },
  { ...BASE, ui_config: { metrics_proxy: { base_url: 'file:///x' } } },
  { ...BASE, acl_enforce_version_8: true, non_voting_server: true },
  { ...BASE, telemetry: { circonus_api_app: 'x', 'disable_compat_1.9': true } },
  { ...BASE, service: { name: 'web', port: '8080' } },
  { ...BASE, service: { name: 'web', prot: 8080 } },
  { ...BASE, check: { id: 'a', name: 'a', script: '/bin/true' } },
  { ...BASE, node_name: 'with a blank' },
  'data_dir = "x" bind_addr = "127.0.0.1" ports { http = 1 } ports { dns = 2 }',
  `{ "data_dir": "x", "bind_addr": "127.0.0.1" }`,
  Buffer.from('data_dir = "x"\nnode_name = "K\u00fcche"\n', 'latin1'),
];

interface Verdict {
  readonly code: number;
  readonly text: string;
}

async function consul(program: string, file: string): Promise<Verdict> {
  const environment = { ...process.env, CHECKPOINT_DISABLE: '1' };
  return promisify(execFile)(program, ['validate', file], { env: environment }).then(
    () => ({ code: 0, text: '' }),
    (error: { code: number; stderr: string }) => ({ code: error.code, text: error.stderr }),
  );
}

async function mobius(file: string): Promise<Verdict> {
  const terminal = createMemoryTerminal();
  const command = validateCommand(createNodeWorld(), 'host1');
  const code = await runCommandLine('mobius', [command], ['validate', file], terminal);
  return { code, text: code === 0 ? '' : terminal.stderr() };
}

/** The error without the warnings before it and the positions after it. */
function reason({ text }: Verdict): string {
  const start = Math.max(text.indexOf('Config validation failed'), 0);
  return text
    .slice(start)
    .replace(/\n\nSet in .*/s, '')
    .trim();
}

/** Without what differs in each run. */
function general(text: string): string {
  return text.replaceAll(folder, 'FOLDER').replaceAll(JSON.stringify(PUBLIC_KEY), 'KEY');
}

/** Files on which the releases disagree; we keep what 1.9 does. */
const CHANGED = /entry_fetch_rate|tls_cipher_suites|disable_compat_1\.9/;

describe.each([OLD, NEWER])('validate, beside $title', (reference) => {
  const files = FILES.filter((one) => reference === OLD || !CHANGED.test(JSON.stringify(one)));

  it.each(files.map((content, place) => ({ content, place })))('$content', async (given) => {
    const { content, place } = given;
    const text = typeof content === 'string' || Buffer.isBuffer(content);
    const file = join(folder, `${place}.${text ? 'hcl' : 'json'}`);
    writeFileSync(file, text ? content : JSON.stringify(content));
    const plain = (verdict: Verdict) => ({
      code: verdict.code,
      reason: general(reason(verdict)).replace(`/${place}.`, '/FILE.'),
    });
    const theirs = await reference.answer(general(JSON.stringify(content)), async (program) =>
      plain(await consul(program, file)),
    );
    // Later releases repeat the value, which may be a secret.
    const reasonOfTheirs = theirs.reason
      .replace(/, value: '.*'$/, '')
      // mobius names no offset in bad base64.
      .replace(/(?<=illegal base64 data) at input byte \d+/, '')
      // mobius calls itself by its own name.
      .replace(/(by|in) this version of Consul$/, 'by mobius');
    expect(plain(await mobius(file))).toEqual({ ...theirs, reason: reasonOfTheirs });
  });
});
