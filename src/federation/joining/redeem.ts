/**
 * Redeems an invitation on the host that joins, over the protocol of `channel.ts`.
 *
 * The host first fetches the datacenter's CA certificate, and compares it with the hash in the
 * invitation. It then sends the secret only to a server whose certificate is from that CA.
 */

import { textOf } from '../../base/errors/text.ts';
import { splitHostPort } from '../../base/text/host-port.ts';
import { printable } from '../../base/text/printable.ts';
import { doubledPauseMs, SECOND_MS } from '../../base/time.ts';
import type { Grant, RedeemRequest } from '../../model/federation/invitation.ts';
import { ProxyLoginRefused } from '../../wire/http/route.ts';
import { TlsError } from '../../world/errors.ts';
import { pause } from '../../world/pause.ts';
import type { World } from '../../world/world.ts';
import { tracePath } from '../diagnosis/trace.ts';
import { timeText } from '../links/faults.ts';
import { CLOCK_SLACK_MS, DOMAIN, isAuthorityOf, pinOf } from './authority.ts';
import { JOIN_ALPN, JoinAnswer, JoinQuestion, receiveMessage, sendMessage } from './channel.ts';
import { type Invitation, JoinRefusal } from './invitation.ts';
import { answerWithCertificate, answerWithoutTls, OtherAnswer } from './other-answer.ts';

const CONNECT_MS = 5 * SECOND_MS;
const ANSWER_MS = 20 * SECOND_MS;
/** Room for the CA certificates of a thousand datacenters. */
const ANSWER_BYTES_MAX = 1024 * 1024;
/** No new round of tries begins after this time. It covers an election, or a gateway's start. */
const PATIENCE_MS = 20 * SECOND_MS;

type JoinWorld = Pick<World, 'network' | 'clock'>;
export type Claim = Pick<RedeemRequest, 'Node' | 'CSR' | 'Authority'>;

/** Rejects with a `JoinRefusal`, or with another error if no server has decided. */
export async function redeem(
  world: JoinWorld,
  invitation: Invitation,
  claim: Claim,
): Promise<Grant> {
  const { clock } = world;
  const untilMs = clock.monotonic() + PATIENCE_MS;
  for (let round = 1; ; round += 1) {
    const errors: unknown[] = [];
    for (const address of invitation.addresses) {
      try {
        return await redeemAt(world, address, invitation, claim);
      } catch (error) {
        if (error instanceof JoinRefusal) throw error;
        if (error instanceof ProxyLoginRefused)
          throw new OtherAnswer(error.message, { cause: error });
        errors.push(error);
      }
    }
    const texts = errors.map((error, at) => `${invitation.addresses[at]}: ${textOf(error)}`);
    if (errors.every((error) => error instanceof Obstacle)) throw new JoinRefusal(texts.join('; '));
    if (clock.monotonic() >= untilMs) {
      // A portal or a rule of a proxy may pass, so the host keeps its key for the next try.
      if (errors.every((error) => error instanceof OtherAnswer))
        throw new OtherAnswer(texts.join('; '));
      throw new Error(`no server of ${invitation.host} has answered (${texts.join('; ')})`);
    }
    await pause(clock, doubledPauseMs(round, 250, 2 * SECOND_MS));
  }
}

/**
 * A fault at one address, such as a wrong CA or clock, that a retry cannot mend. The secret was not
 * sent there.
 */
class Obstacle extends Error {}

async function redeemAt(world: JoinWorld, address: string, invitation: Invitation, claim: Claim) {
  const { host, pin, id: ID, secret: Secret, kind: Kind, name: Name } = invitation;
  const greeting = await ask(world, { address, host, caPem: [] }, { Redeem: null });
  const { Authority, NowMs, Failure } = greeting;
  // A server that has just joined does not have the CA yet. The next try may reach another one.
  if (Failure !== '') throw new Error(printable(Failure));
  if (!isAuthorityOf(host, Authority) || pinOf(Authority) !== pin) {
    throw new Obstacle(
      `the server there does not have the CA that the invitation names, so the secret was not ` +
        `sent. Either ${host} was set up again, or the address leads to another host`,
    );
  }
  // With clocks this far apart, a certificate that one side signs would not be valid yet on the
  // other.
  if (NowMs > 0 && Math.abs(NowMs - world.clock.now()) > CLOCK_SLACK_MS) {
    throw clockObstacle(world, `that of the server of ${host} says ${timeText(NowMs)}`);
  }
  const Redeem = { ID, Secret, Kind, Name, ...claim };
  const answer = await ask(world, { address, host, caPem: [Authority] }, { Redeem });
  if (answer.Grant !== null) return answer.Grant;
  if (answer.Refusal !== '') throw new JoinRefusal(printable(answer.Refusal));
  throw new Error(printable(answer.Failure));
}

function clockObstacle({ clock }: JoinWorld, other: string): Obstacle {
  return new Obstacle(
    `the clock of this host says ${timeText(clock.now())}, and ${other}. Correct the clock that ` +
      'is wrong, and run the same command again: the invitation is not used up',
  );
}

/** The cause of a failed handshake, if the certificate or the gateway tells it; else `error`. */
async function explained(world: JoinWorld, target: Target, error: unknown): Promise<unknown> {
  if (!(error instanceof TlsError)) return error;
  const { address: via, host } = target;
  if (error.failure === 'expired' && error.certificate !== undefined) {
    const [from, to] = [error.certificate.validFromMs, error.certificate.validToMs].map(timeText);
    return clockObstacle(world, `the server of ${host} has a certificate for ${from} to ${to}`);
  }
  if (error.failure === 'not-tls') return answerWithoutTls();
  if (error.failure === 'untrusted' && error.certificate !== undefined) {
    return answerWithCertificate(serverNameOf(host), error.certificate);
  }
  if (error.failure === 'no-protocol' || error.failure === 'no-version') {
    const shown = await fetchCertificate(world, target);
    // A server of Consul refuses the protocol too, under the right name.
    const isOther = shown !== undefined && !shown.dnsNames.includes(serverNameOf(host));
    return isOther ? answerWithCertificate(serverNameOf(host), shown) : error;
  }
  if (error.failure !== 'closed') return error;
  const { notes } = await tracePath(world, { from: '', via, serverName: serverNameOf(host) });
  if (notes.at(-1)?.trouble !== 'proxy-header') return error;
  return new Obstacle(
    `the gateway of ${host} gets a PROXY protocol header from a load balancer that it does not ` +
      'list. Restart it with -proxy-protocol-from=ADDRESS, with the address that its log names, ' +
      'and run the same command again',
  );
}

/**
 * Reads the certificate at an address from the error of a handshake that trusts nobody. It offers no
 * protocol, since many web servers refuse an unknown one before they show their certificate.
 */
async function fetchCertificate({ network }: JoinWorld, { address, host }: Target) {
  try {
    const plain = await network.connectTcp({ ...splitHostPort(address), timeoutMs: CONNECT_MS });
    const stream = await network.tlsClient(plain, {
      caPem: [],
      verify: 'chain',
      servername: serverNameOf(host),
      minVersion: 'TLSv1.2',
      handshakeTimeoutMs: CONNECT_MS,
    });
    stream.destroy();
    return undefined;
  } catch (error) {
    return error instanceof TlsError ? error.certificate : undefined;
  }
}

function serverNameOf(datacenter: string): string {
  return `server.${datacenter}.${DOMAIN}`;
}

interface Target {
  readonly address: string;
  readonly host: string;
  /** The CAs with which the server is verified. If the list is empty, it is not verified. */
  readonly caPem: readonly string[];
}

export async function ask(world: JoinWorld, target: Target, question: Partial<JoinQuestion>) {
  const { network, clock } = world;
  const plain = await network.connectTcp({
    ...splitHostPort(target.address),
    timeoutMs: CONNECT_MS,
  });
  const handshake = network.tlsClient(plain, {
    caPem: target.caPem,
    verify: target.caPem.length === 0 ? 'none' : 'name',
    servername: serverNameOf(target.host),
    alpn: [JOIN_ALPN],
    minVersion: 'TLSv1.3',
    handshakeTimeoutMs: CONNECT_MS,
  });
  const stream = await handshake.catch(async (error: unknown) => {
    throw await explained(world, target, error);
  });
  try {
    if (stream.tls?.alpn === null)
      throw answerWithCertificate(serverNameOf(target.host), await fetchCertificate(world, target));
    sendMessage(stream, JoinQuestion, JoinQuestion.of(question));
    const limits = { clock, bytesMax: ANSWER_BYTES_MAX, timeoutMs: ANSWER_MS };
    return await receiveMessage(stream, JoinAnswer, limits);
  } finally {
    stream.destroy();
  }
}
