/** Parses questions, and refuses everything else as Consul's DNS library does. */

import { FLAG, OPCODE_MASK, RCODE, RCODE_MASK } from '../../wire/dns/constants.ts';
import { type Edns, ednsOf } from '../../wire/dns/edns.ts';
import type { Question } from '../../wire/dns/message.ts';
import { type DnsHeader, readHeader, readMessage } from '../../wire/dns/read.ts';

export interface Request {
  readonly kind: 'question';
  readonly id: number;
  readonly flags: number;
  readonly question: Question;
  readonly edns: Edns | null;
}

/** An answer without records. */
export interface Refusal {
  readonly kind: 'refusal';
  readonly id: number;
  readonly flags: number;
  readonly question: Question | null;
}

const OPCODE_QUERY = 0;
const OPCODE_NOTIFY = 0x2000;
/** Flags of the question that are copied to a refusal. */
const KEPT = ~(OPCODE_MASK | RCODE_MASK | FLAG.authoritative | FLAG.zero);

/** `null` when no response may be sent, because it would go to a host that did not ask. */
export function readRequest(bytes: Uint8Array): Request | Refusal | null {
  const header = readHeader(bytes);
  if (header === null || (header.flags & FLAG.response) !== 0) return null;
  const opcode = header.flags & OPCODE_MASK;
  if (opcode !== OPCODE_QUERY && opcode !== OPCODE_NOTIFY) {
    return refusal(header, opcode | RCODE.notImplemented, null);
  }
  const { questions, answers, authorities, additionals } = header;
  if (questions !== 1 || answers > 1 || authorities > 1 || additionals > 2) {
    return refusal(header, RCODE.malformed, null);
  }
  const { message, wellFormed } = readMessage(bytes, header);
  const edns = wellFormed ? ednsOf(message.additionals) : 'malformed';
  const { question } = message;
  if (edns === 'malformed') return refusal(header, RCODE.malformed, question);
  const { id } = header;
  const flags = answerFlags(header.flags);
  if (question === null) return { kind: 'refusal', id, flags: flags | RCODE.failed, question };
  return { kind: 'question', id, flags, question, edns };
}

function refusal({ id, flags }: DnsHeader, code: number, question: Question | null): Refusal {
  return { kind: 'refusal', id, flags: (flags & KEPT) | FLAG.response | code, question };
}

/** The initial flags of a response, including those that are copied from the question. */
function answerFlags(asked: number): number {
  const opcode = asked & OPCODE_MASK;
  const options = FLAG.recursionDesired | FLAG.checkingDisabled;
  return FLAG.response | opcode | (opcode === OPCODE_QUERY ? asked & options : 0);
}
