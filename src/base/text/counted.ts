/** Writes a number with its noun, for commands, problems, the web page and the manual. */

/** Returns a text such as `1 server` or `2,000 servers`. */
export function counted(count: number, noun: string, plural = `${noun}s`): string {
  // Short input: the digits of a number.
  const digits = String(count).replace(/\B(?=(\d{3})+$)/g, ',');
  return `${digits} ${count === 1 ? noun : plural}`;
}
