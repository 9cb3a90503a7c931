/** Reading JSON bodies. */

import { JsonDecodeError } from '../../../base/json/parse.ts';
import { decodeJson, type JsonInput } from '../../../model/json/input.ts';
import { badRequest, type HttpError, type HttpRequest } from '../message.ts';

const UNREADABLE = 'Request decode failed';

/** Decodes the body; rejects with an HttpError (400), whose text begins with `unreadable`. */
export async function decodedBody<T>(
  http: HttpRequest,
  input: JsonInput<T>,
  unreadable = UNREADABLE,
): Promise<T> {
  const refusal = (text: string) => badRequest(unreadable + text.slice(UNREADABLE.length));
  const body = decodedText((await http.body()).toString('utf8'), input, refusal);
  if (http.trace !== undefined) http.trace.body = body;
  return body;
}

/** As `decodedBody`, with the prefix that newer handlers put before their error texts. */
export function prefixedBody<T>(http: HttpRequest, input: JsonInput<T>): Promise<T> {
  return decodedBody(http, input, `Bad request: ${UNREADABLE}`);
}

export function decodedText<T>(
  text: string,
  input: JsonInput<T>,
  refusal: (text: string) => HttpError = badRequest,
): T {
  try {
    return decodeJson(input, text);
  } catch (error) {
    if (!(error instanceof JsonDecodeError)) throw error;
    throw refusal(`${UNREADABLE}: ${error.message}`);
  }
}
