/**
 * The first eight bytes of a certificate's serial number are its **mark**. All certificates of one holder
 * have the same mark, so a call that has outlasted its certificate can still be traced to its holder.
 */

export const MARK_DIGITS = 16;
/** Shorter serial numbers are counters, as Consul's are, and so have no mark. */
const MARKED_SERIAL_DIGITS = 32;

/** The serial number is in hexadecimal digits, with or without colons. */
export function markOfSerial(serialNumber: string): string | undefined {
  const digits = serialNumber.toLowerCase().replaceAll(':', '').replace(/^0+/, '');
  return digits.length < MARKED_SERIAL_DIGITS ? undefined : digits.slice(0, MARK_DIGITS);
}
