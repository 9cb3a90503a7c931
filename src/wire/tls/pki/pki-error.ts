/** A certificate or key cannot be created or read. The message can be shown to users as it is. */
export class PkiError extends Error {
  override readonly name = 'PkiError';
}
