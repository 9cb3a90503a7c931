/**
 * Tells invalid input from a failure of the server, among the errors that come back from an RPC.
 *
 * Servers send only a text, and Consul answers 500 for nearly every text. mobius keeps that status
 * where Consul has the same rule, because clients are written for it. For the rules that only mobius
 * has, and for the fields and routes that Consul 1.16 lacks, the status says that the request is at
 * fault: a client must not repeat it, and monitoring must not count it as a failure. A new rule of
 * this kind needs a line here, unless its handler checks it before the call.
 */

const INVALID: readonly RegExp[] = [
  // Services in the catalog, and transactions
  /\* (Ports\b|Cannot set both Port and Ports|One of the Ports|Only one port can be marked)/,
  /PeerMeta cannot be set|must be octal, as in|give each its own operation|checks: send several/,
  // Services and checks of an agent
  /differ only in letter case, and the catalog/,
  // Shared keys
  /are a read-only replica: their source is the datacenter/,
  // Config entries
  /Invalid (MeshGateway\.)?Mode "|MaxRequestHeadersKB (must|is for)|is below TLSMinVersion/,
  /(request|response) header ".*" (must be one line|cannot be changed)/,
  /\[\d+\] Partition ".*" requires Consul Enterprise|\.Weight must not be negative/,
  /enforcing_consecutive_gateway_failure|\.RequestNormalization\.|must list networks, addresses/,
  /Consumers\[\d+\]: [^\0]* is not a valid peer name|cannot be exported: servers stay private/,
  /the chain of ".*" is too large|the defaults of ".*" are too large/,
  // What Envoy would refuse in intentions, JWT providers and API gateways
  /must be one line of text|is no expression for Envoy|\.Path must name a claim/,
  /JWKS must encode a key set|is no algorithm for signatures|must be (in )?base64url|is no valid key/,
  /\.e must be 3 or 65537|is not the name of a header|TLSCertificates (need|must have)/,
  /TrustedCA is no certificate|must be at least 1ms: write it|Envoy takes only keys of/,
  /cannot be merged: on one port|each service of a route must|services of one rule may differ/,
  /must be paths of files on the host|the names of a chain may have at most/,
  // The limits of filters and matches
  /expression is (longer than \d+ characters|nested too deeply)|instructions together: use fewer/,
  /the filter is too much work|too much for one match of intentions|elements together: use fewer/,
  // Access control
  /templated policy is missing the template name|no such ACL templated policy with Name/,
  /validation error for templated policy|the bearer token has more than/,
  // Prepared queries, peers and the federation
  /a failover target has either a Peer or a Datacenter|peer name: the API uses it/,
  /the texts with a "\$" are too long|the name for a template is too long/,
  /the answer of this query is too large/,
  /is the primary datacenter and joins no other|the primary datacenter is \S+, not "/,
  /is not HOST:PORT/,
  /invalid rule for the history/,
];

/** A request that fits the limits of the HTTP API may still exceed those of the server port. */
const TOO_LARGE =
  /codec\.decoder: (more than \d+ values|a text of \d+ bytes|a map of more than)|the request has more than \d+ bytes/;

/** Errors quote their input, and the cause comes early. Longer texts are not searched to their end. */
const SEARCHED_LENGTH_MAX = 4_096;

/** The status for an error with this text; `undefined` if the request may be valid. */
export function invalidInputStatus(text: string): 400 | 413 | undefined {
  const start = text.slice(0, SEARCHED_LENGTH_MAX);
  if (TOO_LARGE.test(start)) return 413;
  return INVALID.some((cause) => cause.test(start)) ? 400 : undefined;
}
