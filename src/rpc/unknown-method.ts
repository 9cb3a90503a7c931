/** The error for a method that a peer lacks. The web page reads it too, so this file imports nothing. */

/** The error of a peer that lacks the method, for calls that are not sent to such a peer. */
export function unknownMethodText(name: string): string {
  return `rpc: can't find method ${name}`;
}

/** Whether the error text says that the peer lacks the method: it is Consul. */
export function isUnknownMethod(text: string): boolean {
  return text.includes("rpc: can't find ");
}
