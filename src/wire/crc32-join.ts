/**
 * Derives the CRC-32 of two joined byte strings from their own checksums, without reading them again.
 *
 * A checksum is the remainder of a polynomial division. Appending n bytes multiplies the first string by
 * x^(8n), so its remainder is multiplied by the same power, and the second remainder is added.
 */

/** As in the checksum itself, the highest bit stands for x^0 and the lowest for x^31. */
const POLYNOMIAL = 0xedb88320;
const X_TO_THE_8 = 0x00800000;

export function joinCrc32(first: number, second: number, secondBytes: number): number {
  let shifted = first;
  let power = X_TO_THE_8;
  for (let left = secondBytes; left > 0; left >>>= 1) {
    if (left & 1) shifted = multiply(shifted, power);
    power = multiply(power, power);
  }
  return (shifted ^ second) >>> 0;
}

/** Multiplies two polynomials modulo that of CRC-32. */
function multiply(a: number, b: number): number {
  let product = 0;
  let term = b | 0;
  for (let bits = a | 0; bits !== 0; bits <<= 1) {
    if (bits < 0) product ^= term;
    term = (term >>> 1) ^ (-(term & 1) & POLYNOMIAL);
  }
  return product;
}
