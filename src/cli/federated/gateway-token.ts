/**
 * Gives each request of the gateway of `start` the token in `gateway.token`, and follows that file
 * when a rotation replaces the token.
 */

import type { HttpAnswer, HttpClient, HttpRequest } from '../../wire/http/client.ts';

type Client = Pick<HttpClient, 'request'>;

const FORBIDDEN = 403;
const REGISTER = '/v1/agent/service/register';

/**
 * A refused request is repeated at once if the file has another token. The agent writes the
 * gateway's entry in the catalog with the token of its registration, so that is repeated too.
 */
export function followingToken(client: Client, readToken: () => Promise<string>): Client {
  const read = async (): Promise<string> => (await readToken()).trim();
  let present: string | undefined;
  let registered: HttpRequest | undefined;
  const request = async (asked: HttpRequest): Promise<HttpAnswer> => {
    present ??= await read();
    let token = present;
    let answer = await client.request({ ...asked, token });
    if (answer.status === FORBIDDEN) {
      present = await read();
      if (present === token) return answer;
      token = present;
      await registerAgain(token);
      answer = await client.request({ ...asked, token });
    }
    if (asked.path.startsWith(REGISTER) && answer.status === 200) registered = { ...asked, token };
    // If the registration with the new token has failed before, it is repeated now.
    else if (answer.status === 200 && token === present) await registerAgain(token);
    return answer;
  };
  const registerAgain = async (token: string): Promise<void> => {
    const before = registered;
    if (before === undefined || before.token === token) return;
    registered = { ...before, token };
    const answer = await client.request(registered).catch(() => undefined);
    if (answer?.status !== 200) registered = before;
  };
  return { request };
}
