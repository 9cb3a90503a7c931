/**
 * Before a lost datacenter is restored: does one of its servers still run, and what do the other
 * datacenters know that the backup does not?
 */

import { textOf } from '../../base/errors/text.ts';
import { blank, inSentence, mobius } from '../../base/shell/command.ts';
import { splitHostPort } from '../../base/text/host-port.ts';
import { printable } from '../../base/text/printable.ts';
import { SECOND_MS } from '../../base/time.ts';
import type { FederationState } from '../../model/federation-state.ts';
import type { PresentFederation } from '../../model/restore.ts';
import { exchangeOnce } from '../../rpc/client/one-shot.ts';
import { DIAL_KINDS } from '../../rpc/dialer.ts';
import { isUnknownMethod } from '../../rpc/errors.ts';
import { RESTORE_ASK } from '../../rpc/methods/restore.ts';
import { pause } from '../../world/pause.ts';
import type { TlsClientOptions, TlsIdentity, World } from '../../world/world.ts';
import { isNewer } from '../charter/order.ts';
import { wanAddress } from '../gateway-addresses.ts';
import { DOMAIN } from '../joining/authority.ts';
import { JOIN_ALPN } from '../joining/channel.ts';
import { RestoreRefusal } from './refusal.ts';

const CONNECT_MS = 3 * SECOND_MS;
/** Covers an election in the other datacenter, or the start of its gateway. */
const ROUNDS = 3;
const ROUND_PAUSE_MS = 2 * SECOND_MS;

type InquiryWorld = Pick<World, 'network' | 'clock'>;

export interface Inquiry {
  readonly lost: string;
  /** Gateways of the other datacenters. */
  readonly others: ReadonlyMap<string, readonly string[]>;
  readonly caPem: readonly string[];
  readonly identity: TlsIdentity;
  /** `force`: go on if none of them answers. */
  readonly silence: 'refuse' | 'force';
}

type Outcome =
  | { readonly kind: 'answered'; readonly present: PresentFederation }
  /** A server of that datacenter was reached, and did not accept the certificate. */
  | { readonly kind: 'refused' | 'silent'; readonly text: string };

export function gatewaysOf(state: FederationState | null | undefined): readonly string[] {
  return [...new Set((state?.MeshGateways ?? []).map(wanAddress))].filter((one) => one !== '');
}

/** `addresses` are the server ports and gateways that the datacenter had. */
export async function refuseIfRunning(
  world: InquiryWorld,
  lost: string,
  addresses: readonly string[],
  caPem: readonly string[],
): Promise<void> {
  const probes = addresses.map(async (address) => {
    (await dial(world, address, lost, { caPem, alpn: [JOIN_ALPN] })).destroy();
    return address;
  });
  const address = await Promise.any(probes).catch(() => undefined);
  if (address !== undefined) throw stillRuns(lost, `a server of it answers at ${address}`);
}

function stillRuns(lost: string, sign: string): RestoreRefusal {
  const [back, grow] = [
    mobius('snapshot restore', {}, blank('FILE')),
    mobius('federation invite', { server: true, datacenter: lost }, blank('NODE')),
  ];
  return new RestoreRefusal(
    `${lost} is not lost: ${printable(sign)}. Stop all its servers first. To take a running ` +
      `datacenter back, run ${inSentence(back)}; to add a server, ${inSentence(grow)}`,
  );
}

/** The newest answer comes first. Empty if there are no others, or if they may be silent. */
export async function askOthers(
  world: InquiryWorld,
  inquiry: Inquiry,
): Promise<readonly PresentFederation[]> {
  const { lost, others, silence } = inquiry;
  if (others.size === 0) return [];
  for (let round = 1; ; round += 1) {
    const outcomes = await Promise.all([...others].map((other) => ask(world, inquiry, ...other)));
    const answers = outcomes.flatMap((one) => (one.kind === 'answered' ? one.present : []));
    const witness = answers.find(({ Alive }) => Alive !== '');
    if (witness) throw stillRuns(lost, `${witness.Datacenter} reaches its server ${witness.Alive}`);
    const texts = (kind: 'refused' | 'silent'): string =>
      printable(outcomes.flatMap((one) => (one.kind === kind ? one.text : [])).join('; '));
    // One that refuses may know of a change that the others have not heard of yet.
    if (answers.length > 0 && texts('refused') === '') return answers.sort(newestFirst);
    if (round < ROUNDS) await pause(world.clock, ROUND_PAUSE_MS);
    else if (answers.some(({ IsPrimary }) => IsPrimary)) return answers.sort(newestFirst);
    else if (texts('refused') !== '') throw tooOld(lost, texts('refused'));
    else if (silence === 'force') return [];
    else {
      throw new RestoreRefusal(
        `no other datacenter answers (${texts('silent')}), so ${lost} may be alive, and the backup ` +
          'may lack members. Run this again when one does. If all are lost too, or only dial out ' +
          `to ${lost}, add -force`,
      );
    }
  }
}

function newestFirst(a: PresentFederation, b: PresentFederation): number {
  const byCharter = Number(isNewer(b.Charter, a.Charter)) - Number(isNewer(a.Charter, b.Charter));
  return byCharter || Number(b.IsPrimary) - Number(a.IsPrimary) || b.Index - a.Index;
}

function tooOld(lost: string, refusals: string): RestoreRefusal {
  return needsInvitation(
    lost,
    `the backup is too old to be trusted (${refusals}). Take a newer one`,
  );
}

export function needsInvitation(lost: string, causeAndOtherWay: string): RestoreRefusal {
  const [promote, remove, invite] = [
    mobius('federation promote', { force: true }, blank('NAME')),
    mobius('federation remove', {}, lost),
    mobius('federation invite', {}, lost),
  ].map(inSentence);
  return new RestoreRefusal(
    `${causeAndOtherWay}, or a new invitation: in ` +
      `another datacenter run ${promote} if ${lost} was the primary, ${remove} and ${invite}. ` +
      'Then add -join=INVITATION to this command',
  );
}

async function ask(
  world: InquiryWorld,
  { lost, caPem, identity }: Inquiry,
  datacenter: string,
  gateways: readonly string[],
): Promise<Outcome> {
  const options = { caPem, identity, alpn: [DIAL_KINDS['rpc-single'].alpn] };
  const askAt = async (address: string): Promise<Outcome> => {
    const failed = (kind: 'refused' | 'silent', error: unknown): Outcome => {
      return { kind, text: `${datacenter} at ${address}: ${textOf(error)}` };
    };
    let isReached = false;
    try {
      const stream = await dial(world, address, datacenter, options);
      isReached = true;
      const present = await exchangeOnce(stream, world.clock, RESTORE_ASK, { Lost: lost });
      return { kind: 'answered', present };
    } catch (error) {
      if (isUnknownMethod(textOf(error))) return failed('silent', 'Consul, or an earlier release');
      return failed(isReached && !NO_VERDICT.test(textOf(error)) ? 'refused' : 'silent', error);
    }
  };
  const outcomes = await Promise.all(gateways.map(askAt));
  const best = (kind: Outcome['kind']) => outcomes.find((one) => one.kind === kind);
  const none = { kind: 'silent', text: `${datacenter} has no gateway` } as const;
  return best('answered') ?? best('refused') ?? best('silent') ?? none;
}

/** Errors of a server that has accepted the certificate, and cannot answer now. */
const NO_VERDICT = /leader|deadline|rpc error/i;

async function dial(
  { network }: InquiryWorld,
  address: string,
  datacenter: string,
  options: Pick<TlsClientOptions, 'caPem' | 'identity' | 'alpn'>,
) {
  const plain = await network.connectTcp({ ...splitHostPort(address), timeoutMs: CONNECT_MS });
  return network.tlsClient(plain, {
    ...options,
    servername: `server.${datacenter}.${DOMAIN}`,
    verify: 'name',
    minVersion: 'TLSv1.3',
    handshakeTimeoutMs: CONNECT_MS,
  });
}
