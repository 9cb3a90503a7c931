/** Errors of the state machine that are not the result of a command. */

import { FatalError } from '../../base/errors/fatal.ts';

/** Bytes in the log or in a snapshot are invalid. */
export class DecodeError extends Error {
  override readonly name = 'DecodeError';
}

/**
 * A committed command cannot be applied. The server must stop, because its state would diverge from
 * that of the other servers.
 */
export class FatalCommandError extends FatalError {
  override readonly name = 'FatalCommandError';
}
