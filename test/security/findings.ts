/** What the security entries of Consul's change log (`entries.txt`) mean for mobius. */

/** A file below `test/`, and a part of the title of a test in it. */
export type Proof = readonly [file: string, title: string];

export interface Finding {
  readonly what: string;
  readonly verdict: 'not applicable' | 'was safe' | 'mended';
  /** Why it is not applicable. */
  readonly why?: string;
  /** They show the verdict; for "not applicable", that the reason still holds. */
  readonly tests: Proofs;
}

type Proofs = readonly [Proof, ...Proof[]];

const none = (what: string, why: string, ...tests: Proofs): Finding => ({
  what,
  verdict: 'not applicable',
  why,
  tests,
});
const safe = (what: string, ...tests: Proofs): Finding => ({ what, verdict: 'was safe', tests });
const mended = (what: string, ...tests: Proofs): Finding => ({ what, verdict: 'mended', tests });

const HERE = 'security/mended.test.ts';
const ENVOY = 'mesh/xds/security.test.ts';
const PREMISES = 'security/premises.test.ts';
const GATEWAYS = 'mesh/xds/gateways.test.ts';
const VAULT = 'server/ca/vault-host.test.ts';
const TYPES: Proof = [HERE, 'gives every body a type'];
const FILES: Proof = [HERE, 'names the file of a service by SHA-256'];
const HUGE: Proof = [HERE, 'refuses a huge event or value'];

export const FINDINGS: Readonly<Record<string, Finding>> = {
  'raw-values': mended('a stored value runs as a web page', [HERE, 'serves a raw value as text']),
  'content-types': mended('a browser guesses the type of a response', TYPES, [
    'api/http/monitor.test.ts',
    'lines are sent as they are logged',
  ]),
  'repeated-keys': mended('a key twice in ACL rules', [
    'acl/doubtful-rules.test.ts',
    'a value that is set twice is refused',
  ]),
  transactions: mended('a transaction is authorized by other names than it writes', [
    'acl/refusals/writes.test.ts',
    'refuses each write over HTTP',
  ]),
  filters: mended('a filter tells about data that ACLs hide', [
    HERE,
    'applies a filter only to what the token may read',
  ]),
  'key-paths': mended('a key name leads to another route', [HERE, 'redirects no key name']),
  'one-identity': mended('a certificate request with a second identity, or with a namespace', [
    'server/ca/leaf.test.ts',
    'rejects a second identity, and a namespace',
  ]),
  'script-checks': mended('no warning of script checks without ACLs', [
    HERE,
    'warns of script checks',
  ]),
  paths: mended('intentions by path are walked around', [ENVOY, 'CVE-2024-10005']),
  'header-rules': mended('intentions by header are walked around', [ENVOY, 'CVE-2024-10006']),
  'upstream-identity': mended("Envoy does not verify an upstream's identity", [
    ENVOY,
    'CVE-2021-32574',
  ]),
  vault: mended(
    'the settings of the Vault CA send any file of a server to any address',
    [VAULT, 'is not sent from outside of the allowed paths'],
    [VAULT, 'the API of a whole server refuses a file'],
    [PREMISES, 'opens files and sockets for requests or stored settings only'],
  ),

  'single-deny': safe('one denying permission allows everything else', [ENVOY, 'CVE-2021-36213']),
  'raft-peers': safe(
    'any agent certificate opens Raft',
    ['server/port/alpn-listener.test.ts', 'but not raft'],
    ['wire/tls/configurator.test.ts', 'allow raft for'],
  ),
  'file-names': safe('MD5 in the names of stored registrations', FILES),
  'key-files': safe("the agent's group can read its private key", FILES),
  'certificate-files': safe('`tls` writes files that others can change', [
    'cli/tls.test.ts',
    'keeps keys unreadable',
  ]),
  'check-redirects': safe('an HTTP check cannot be kept from following redirects', [
    'agent/checks/probes.test.ts',
    'follows redirects as Go does',
  ]),
  'auto-config-names': safe('a node name changes the assertions about a JWT', [
    'server/endpoints/auto-config.test.ts',
    'rejects every name but that of the JWT',
  ]),
  'reflected-text': safe('text of a request comes back as a page', TYPES),
  'filtered-header': safe('a header tells callers without a token what is hidden', [
    HERE,
    'does not say whether ACLs have hidden',
  ]),
  'url-parameters': safe('parameters get a request past the check of its token', [
    HERE,
    'whatever parameters a URL has',
  ]),
  'constant-time': safe('a secret is compared byte by byte', [HERE, 'in constant time']),
  'rsa-keys': safe('short RSA keys', [HERE, 'no RSA key below 2048 bits']),
  'kv-length': safe('a value without a length is read whole', HUGE),
  'event-length': safe('an event of any size is read whole', HUGE),
  'slow-clients': safe('a client sends its request head slowly', [
    'api/http/http1/time-limits.test.ts',
    'an incomplete head is rejected',
  ]),
  'http2-resets': safe('requests of HTTP/2 go on after their reset', [
    'api/http/transports.test.ts',
    'that a client of HTTP/2 resets',
  ]),
  'federation-writes': safe('gateways that change cause a flood of writes', [
    'machines/leader/duties.test.ts',
    'pauses after a burst of writes',
  ]),
  'envoy-extensions': safe("an extension changes other services' proxies", [
    HERE,
    'accepts no extension for Envoy',
  ]),
  'web-page': safe(
    "users' text runs as a script in the web page; faults of the page's libraries",
    [PREMISES, 'builds the page from no text as markup'],
    ['api/page/serve.test.ts', 'has no inline script'],
  ),
  'terminating-gateways': safe(
    'a terminating gateway sends no server name; it and API gateways do not normalize paths',
    [GATEWAYS, 'GH-12672'],
    [GATEWAYS, 'CVE-2024-10005'],
    ['mesh/xds/api-gateway.test.ts', 'normalizes paths before it routes'],
  ),

  go: none(
    'a newer Go, or library of Go',
    'mobius has no Go code; its TLS and HTTP/2 are those of Node',
    [PREMISES, 'has no Go code'],
  ),
  build: none(
    'a newer container image or build tool',
    "mobius has no image, and uses none of Consul's tools",
    [PREMISES, 'has no container image'],
  ),
  'envoy-version': none(
    'a newer Envoy',
    'mobius ships no Envoy: the operator installs and updates it',
    [PREMISES, 'installs no other program'],
  ),
  enterprise: none(
    'namespaces, partitions and hashes of audit logs',
    'only Consul Enterprise has them',
    [PREMISES, 'has no namespaces, partitions or hashes of audit logs'],
  ),
  'audit-bypass': safe('crafted requests are missing in the audit log', [
    'simulation/history/history.test.ts',
    'has a write however its path is spelled',
  ]),
  peering: safe('data of peers is not filtered by ACLs', [
    'server/peering/discovery.test.ts',
    'shows imports only to tokens',
  ]),
};
