/** Recognizes a refusal by the shape of the federation. Sidecars need this without the table of problems. */

/**
 * Whether a call has failed because the federation's rules forbid traffic between the two
 * datacenters.
 */
export function isApartError(errorText: string): boolean {
  return /The shape of the federation keeps \S+ and \S+ apart/.test(errorText);
}
