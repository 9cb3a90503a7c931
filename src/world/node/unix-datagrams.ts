/**
 * Datagrams to a unix socket. Node has no such sockets, so a child process sends them: `perl`, which
 * is part of the base of most systems.
 */

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { textOf } from '../../base/errors/text.ts';
import type { DatagramSink, DatagramSinkListener } from '../world.ts';

/** Limit of bytes that are buffered while the relay stalls; further datagrams are dropped. */
const WAITING_BYTES_MAX = 1024 * 1024;

/**
 * Reads datagrams that each follow their length, and prints why one is not sent. It names the socket
 * for each, so the receiver may restart, and it ends with its input, so it never outlives the agent.
 */
const RELAY = `
  use Socket; $| = 1; binmode STDIN;
  socket(my $out, AF_UNIX, SOCK_DGRAM, 0) or die "$!\\n";
  my $to = pack_sockaddr_un($ARGV[0]);
  while (read(STDIN, my $length, 4) == 4) {
    read(STDIN, my $datagram, unpack("N", $length));
    defined send($out, $datagram, MSG_DONTWAIT, $to) or print "$!\\n";
  }`;

/** Rejects if `perl` cannot be started. */
export async function sendUnixDatagrams(
  path: string,
  listener: DatagramSinkListener,
): Promise<DatagramSink> {
  const relay = spawn('perl', ['-e', RELAY, '--', path], {
    // Ctrl-C in the terminal must only end the agent.
    detached: true,
    env: { PATH: process.env['PATH'] },
  });
  try {
    await once(relay, 'spawn');
  } catch (cause) {
    const remedy = 'install perl, which sends datagrams to unix sockets, or use an address of UDP';
    throw new Error(`${textOf(cause)}: ${remedy}`, { cause });
  }
  const report = (reason: string): void =>
    listener.lost(new Error(`write unixgram ${path}: ${reason}`));
  for (const output of [relay.stdout, relay.stderr]) {
    output.on('data', (text: Buffer) => report(text.toString('utf8').split('\n', 1).join()));
  }
  relay.stdin.on('error', () => {});
  relay.once('close', () => listener.closed());
  return {
    send: (datagram) => {
      if (relay.stdin.writableLength > WAITING_BYTES_MAX) return report('perl is too slow');
      const length = Buffer.alloc(4);
      length.writeUInt32BE(datagram.length);
      relay.stdin.write(Buffer.concat([length, datagram]));
    },
    close: () => void relay.stdin.end(),
  };
}
