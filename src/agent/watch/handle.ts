/** Passes a change that a watch has seen to its handler: a program or an HTTP server. */

import { credentialsOf, shownUrl } from '../../wire/http/go-url.ts';
import { probeHttp } from '../../wire/http/probe.ts';
import { openRoute } from '../../wire/http/route.ts';
import { readSystemRoots } from '../../wire/tls/system-roots.ts';
import { guardedDisk } from '../../world/guarded-disk.ts';
import type { Log } from '../../world/log/log.ts';
import type { ByteStream, World } from '../../world/world.ts';
import type { HttpHandler, ScriptHandler, Watch } from './definition.ts';
import type { WatchNews } from './follow.ts';

/** Largest part of a handler's output that is logged (Consul). */
const OUTPUT_BYTES_MAX = 4 * 1024;

export interface HandleDeps {
  readonly world: World;
  readonly log: Log;
}

/** Never rejects: a failing handler is logged, and called again with the next change. */
export async function handleNews(
  { handler }: Watch,
  news: WatchNews,
  deps: HandleDeps,
  signal: AbortSignal,
): Promise<void> {
  if (handler === undefined) return;
  const named =
    handler.kind === 'script'
      ? { watch_handler: handler.args.join(' ') }
      : { watch: shownUrl(handler.url) };
  try {
    const output =
      handler.kind === 'script'
        ? await runScript(handler, news, deps, signal)
        : await send(handler, news, deps);
    deps.log.debug('watch handler output', { ...named, output });
  } catch (error) {
    if (!signal.aborted) deps.log.error('Failed to run watch handler', { ...named, error });
  }
}

async function runScript(
  { args }: ScriptHandler,
  { index, json }: WatchNews,
  { world }: HandleDeps,
  signal: AbortSignal,
): Promise<string> {
  const end = await world.programs.run({
    args,
    environment: { CONSUL_INDEX: index },
    input: `${json}\n`,
    outputBytesMax: OUTPUT_BYTES_MAX,
    // A handler may run for any time: the next change waits until it ends.
    timeoutMs: 0,
    // Otherwise the change would be lost. A restart of the agent repeats it too.
    isRepeatable: true,
    signal,
  });
  const text = Buffer.from(end.output).toString('utf8');
  if (end.code !== 0) throw new Error(`exit status ${end.code ?? 'none'}: ${text.trimEnd()}`);
  if (end.outputBytes <= OUTPUT_BYTES_MAX) return text;
  return `Captured ${OUTPUT_BYTES_MAX} of ${end.outputBytes} bytes\n...\n${text}`;
}

async function send(
  handler: HttpHandler,
  { index, json }: WatchNews,
  { world }: HandleDeps,
): Promise<string> {
  const url = new URL(handler.url);
  let stream: ByteStream | undefined;
  let timer: ReturnType<World['clock']['setTimeout']> | undefined;
  const late = new Promise<never>((_, reject) => {
    timer = world.clock.setTimeout(() => {
      stream?.destroy();
      reject(new Error(`no answer in ${handler.timeoutMs} ms`));
    }, handler.timeoutMs);
  });
  const answered = async (): Promise<string> => {
    const { timeoutMs } = handler;
    const route = await openRoute(world, url, {
      timeoutMs,
      dial: async (host, port) => {
        stream = await world.network.connectTcp({ host, port, timeoutMs });
        return stream;
      },
      secure: (plain, host) => secured(handler, plain, host, world),
    });
    stream = route.stream;
    const answer = await probeHttp(
      stream,
      {
        method: handler.method,
        target: route.target,
        host: url.host,
        header: {
          ...route.header,
          'User-Agent': ['mobius'],
          'Content-Type': ['application/json'],
          'X-Consul-Index': [index],
          ...credentialsOf(url, handler.header),
          ...handler.header,
        },
        body: `${json}\n`,
      },
      OUTPUT_BYTES_MAX,
    );
    const text = answer.body.toString('utf8');
    if (answer.status >= 200 && answer.status <= 299) return text;
    throw new Error(`${answer.statusText}: ${text.trimEnd()}`);
  };
  try {
    return await Promise.race([answered(), late]);
  } finally {
    world.clock.clearTimeout(timer as never);
  }
}

async function secured(
  handler: HttpHandler,
  stream: ByteStream,
  host: string,
  world: World,
): Promise<ByteStream> {
  const disk = guardedDisk(world, 'roots of this host', 'brief');
  return world.network.tlsClient(stream, {
    caPem: handler.tlsSkipVerify ? [] : await readSystemRoots(disk),
    servername: host,
    verify: handler.tlsSkipVerify ? 'none' : 'name',
    minVersion: 'TLSv1.2',
    handshakeTimeoutMs: handler.timeoutMs,
  });
}
