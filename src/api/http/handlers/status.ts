/** `/v1/status/…` and the index page. */

import { list, str } from '../../../model/json/output.ts';
import { ONLY_READS } from '../../../rpc/effect.ts';
import { STATUS_LEADER, STATUS_PEERS } from '../../../rpc/methods/status.ts';
import { emptyAnswer, type HttpAnswer, type HttpRequest, textAnswer } from '../message.ts';
import { routesOf } from '../operation.ts';
import { ask } from '../plain-operations.ts';

export const STATUS_ROUTES = routesOf({
  'GET /': {
    says: 'Shows that an agent listens here.',
    effect: ONLY_READS,
    reply: 'text/plain',
    handler: index,
  },
  'GET /v1/status/leader': ask({
    says: 'Shows the address of the leader; empty if there is none.',
    rpc: STATUS_LEADER,
    reply: str,
  }),
  'GET /v1/status/peers': ask({
    says: 'Lists the addresses of the servers of the Raft group.',
    rpc: STATUS_PEERS,
    reply: list(str),
  }),
});

async function index(http: HttpRequest): Promise<HttpAnswer> {
  return http.path === '/' ? textAnswer(200, 'Consul Agent') : emptyAnswer(404);
}
