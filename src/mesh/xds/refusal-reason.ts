/** The reason that Envoy gives for a refusal, as the log and a health check show it. */

const CHARACTERS_MAX = 1_000;
/** Envoy quotes the resource, with its certificates and keys, and may cut it off anywhere. */
const PEM = /-----BEGIN .*?(?:-----END [A-Z ]*-----|$)/gs;

/** The cause stands before or after the quoted resource, so the middle is cut. */
export function shortReason(reason: string): string {
  const text = reason.replace(PEM, '[PEM]').replace(/\s+/g, ' ').trim();
  if (text.length <= CHARACTERS_MAX) return text;
  return `${text.slice(0, CHARACTERS_MAX / 2)} … ${text.slice(-CHARACTERS_MAX / 2)}`;
}
