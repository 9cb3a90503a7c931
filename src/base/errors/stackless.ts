/**
 * Errors that are sent as responses. A server that is not the leader sends them to every caller,
 * under load thousands of times a second. A stack trace is of no use to the caller, and creating it
 * would cost more than the rest of the response.
 */

/** The error that `make` creates, without a stack trace: only its name and message. */
export function stackless<E extends Error>(make: () => E): E {
  const { stackTraceLimit } = Error;
  Error.stackTraceLimit = 0;
  try {
    return make();
  } finally {
    Error.stackTraceLimit = stackTraceLimit;
  }
}
