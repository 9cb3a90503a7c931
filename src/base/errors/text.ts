/** Any value can be thrown. These functions turn a caught value into an error or a text. */

/** Message of an error, or the value itself as a text. */
export function textOf(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}

/** The error itself, or a new error whose message is the value. */
export function toError(error: unknown): Error {
  return error instanceof Error ? error : new Error(String(error));
}
