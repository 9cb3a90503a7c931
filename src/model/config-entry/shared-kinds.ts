/** Which config entries are replicated. It imports nothing, because the web page loads it. */

/** The only kind that is not replicated: each datacenter has its own peers. */
export const EXPORTED_SERVICES = 'exported-services';

/** Whether all datacenters of a federation have the entry of the primary. */
export function isShared({ Kind }: { readonly Kind: string }): boolean {
  return Kind !== EXPORTED_SERVICES;
}
