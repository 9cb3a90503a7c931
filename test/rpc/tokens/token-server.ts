/** Servers that answer an agent's questions about tokens from a store, and record each question. */

import type { ACLToken } from '../../../src/model/acl/acl.ts';
import type { RpcCaller } from '../../../src/rpc/method.ts';
import { policyById, roleById, tokenBySecret } from '../../../src/state/store/read/acl.ts';
import { AclStore } from '../../acl/builders.ts';

export interface Question {
  readonly name: string;
  readonly Token: string;
  readonly Datacenter: string;
  readonly AllowStale: boolean;
  readonly TokenID?: string;
  readonly TokenIDType?: string;
  readonly PolicyIDs?: readonly string[];
  readonly RoleIDs?: readonly string[];
  readonly signal?: unknown;
}

export class TokenServer implements RpcCaller {
  readonly state = new AclStore();
  readonly questions: Question[] = [];
  /** Throws, or returns a reply in place of that of the store. */
  intercept: (question: Question) => object | undefined = () => undefined;

  readonly call: RpcCaller['call'] = async (method, request, signal) => {
    const question = { ...(request as Question), name: method.name.replace('ACL.', ''), signal };
    this.questions.push(question);
    return (this.intercept(question) ?? this.#answer(question)) as never;
  };

  /** The questions since the last call. Those for the leader end with `!`. */
  asked(): string[] {
    return this.questions.splice(0).map(({ name, AllowStale }) => (AllowStale ? name : `${name}!`));
  }

  /** Makes the questions fail that `matches` selects. */
  fail(text: string, matches: (question: Question) => boolean = () => true): void {
    this.intercept = (question) => {
      if (matches(question)) throw new Error(text);
      return undefined;
    };
  }

  /** Each reply has new objects, as if it came over the network. */
  #answer({ TokenID = '', TokenIDType, PolicyIDs, RoleIDs, Datacenter }: Question): object {
    const { view } = this.state;
    if (PolicyIDs !== undefined) {
      return { Policies: PolicyIDs.flatMap((id) => policyById(view, id).result ?? []).map(copy) };
    }
    if (RoleIDs !== undefined) {
      return { Roles: RoleIDs.flatMap((id) => roleById(view, id).result ?? []) };
    }
    const Token: ACLToken | null =
      TokenIDType === 'secret' ? tokenBySecret(view, TokenID).result : null;
    return { Token, SourceDatacenter: Datacenter, KnownLeader: true };
  }
}

function copy<Row>(row: Row): Row {
  return { ...row };
}
