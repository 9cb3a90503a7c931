/** Calls that an agent makes itself: a request without a token gets the agent's token. */

import { namesUnknownToken } from '../acl/errors.ts';
import { textOf } from '../base/errors/text.ts';
import type { RpcCaller } from './method.ts';

export function callerWithToken(rpc: RpcCaller, token: () => string): RpcCaller {
  return { call: (method, request, signal) => rpc.call(method, filled(request, token), signal) };
}

/** A blocking query may outlast its token. It is then sent again with the one that has replaced it. */
export function callerAcrossTokens(rpc: RpcCaller, token: () => string): RpcCaller {
  return {
    call: (method, request, by) =>
      rpc.call(method, request, by).catch((error: unknown) => {
        const { Token = '' } = (request ?? {}) as { readonly Token?: string };
        if (Token === '' || Token === token() || !namesUnknownToken(textOf(error))) throw error;
        return rpc.call(method, { ...request, Token: token() }, by);
      }),
  };
}

function filled<Request>(request: Request, token: () => string): Request {
  const { Token } = (request ?? {}) as { readonly Token?: string };
  return Token === '' ? { ...request, Token: token() } : request;
}
