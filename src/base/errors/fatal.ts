/**
 * A failure that a restart cannot fix, because the same would happen again. Every supervisor
 * escalates it at once, unchanged, so that the process ends with its text.
 */
export class FatalError extends Error {
  override readonly name: string = 'FatalError';
}
