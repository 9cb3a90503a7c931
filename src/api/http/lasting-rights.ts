/** Responses that take time go out only as long as the caller has the rights for them. */

import type { AnswerStream, HttpRequest } from './message.ts';

/** Pieces that wait for the check of the token. Further ones are dropped, as for a slow client. */
const HELD_PIECES_MAX = 1000;

/** The same stream, but it ends before the first piece for which `check` rejects. */
export function checkedStream(stream: AnswerStream, check: () => Promise<unknown>): AnswerStream {
  return (send, finish) => {
    let held: string[] = [];
    let isRefused = false;
    const release = (): void => {
      const pieces = held;
      held = [];
      for (const piece of pieces) send(piece);
    };
    const refuse = (): void => {
      isRefused = true;
      finish();
    };
    return stream((text) => {
      if (isRefused || held.length >= HELD_PIECES_MAX) return;
      if (held.push(text) === 1) check().then(release, refuse);
    }, finish);
  };
}

export function mayHaveWaited({ method, query }: HttpRequest): boolean {
  return method === 'GET' && (query.has('index') || query.has('hash'));
}

/** The same read, which is answered at once. */
export function withoutWaiting(http: HttpRequest): HttpRequest {
  const { method, path, query, headers, remoteAddress, signal, contentLength } = http;
  return {
    ...{ method, path, query, headers, remoteAddress, signal, contentLength },
    closing: AbortSignal.abort(),
    body: (limit) => http.body(limit),
    chunks: () => http.chunks(),
  };
}
