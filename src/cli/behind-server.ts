/**
 * A server that lacks a withdrawal refuses the management token too, since that may be what was
 * withdrawn. It still takes the diagnosis token, so its host can find out what is wrong.
 */

import { LACKS_WITHDRAWAL } from '../rpc/errors.ts';
import { type HttpAnswer, UnexpectedStatusError } from '../wire/http/client.ts';
import type { CommandClient, Terminal } from './command.ts';

const FORBIDDEN = 403;

const NOTE =
  'The server refuses the management token until it has a withdrawal that it lacks. This shows only what the diagnosis token may read.';

function isBehind({ status, body }: HttpAnswer | UnexpectedStatusError): boolean {
  return status > FORBIDDEN && body.includes(LACKS_WITHDRAWAL);
}

/** The same client, which repeats a request that such a server has refused with the diagnosis token. */
export function withDiagnosisToken(
  client: CommandClient,
  token: string,
  terminal: Terminal,
): CommandClient {
  let hasSaidSo = false;
  const saySo = (): void => {
    if (!hasSaidSo) terminal.err(`${NOTE}\n`);
    hasSaidSo = true;
  };
  return {
    async request(request) {
      const first = await client.request(request);
      if (!isBehind(first)) return first;
      const second = await client.request({ ...request, token });
      if (second.status === FORBIDDEN || isBehind(second)) return first;
      saySo();
      return second;
    },
    stream: (request, take) =>
      client.stream(request, take).catch((error: unknown) => {
        if (!(error instanceof UnexpectedStatusError && isBehind(error))) throw error;
        saySo();
        return client.stream({ ...request, token }, take);
      }),
    upload: (...asked) => client.upload(...asked),
    close: () => client.close(),
  };
}
