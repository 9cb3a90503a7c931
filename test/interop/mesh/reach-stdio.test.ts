/**
 * Goal: `reach -stdio` carries one call to an untrusted site as a pipe would: every byte, the end of each
 * direction by itself, and an exit code that tells a complete call from a refused or cut one.
 */

import { execFile, spawn } from 'node:child_process';
import { createHash, randomBytes, randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { createServer, type Socket } from 'node:net';
import { promisify } from 'node:util';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { BUNDLE, NETWORK, pause, until } from '../program.ts';
import { type Host, Hosts, READY_MS } from '../started-nodes.ts';

const [HUB, SHOP, APP] = [1, 2, 3].map((last) => `${NETWORK}.97.${last}`);
const PORT = 31_000 + (process.pid % 1_000);
const MEGABYTE = 1024 * 1024;

const hosts = new Hosts();
const [hub, shop, app] = [hosts.host('hq-1'), hosts.host('shop-1'), hosts.host('app-1')];
/** What the service does with the next connections. */
let serve: (socket: Socket) => void = (socket) => socket.pipe(socket);
const open = new Set<Socket>();
const service = createServer({ allowHalfOpen: true }, (socket) => {
  open.add(socket);
  socket.on('error', () => {}).on('close', () => open.delete(socket));
  serve(socket);
});

const digest = (bytes: Buffer) => createHash('sha256').update(bytes).digest('hex');

/** With `pipes`, a shell puts real pipes in place of the sockets that Node gives a child, as ssh does. */
function call(flags = '-as=admin ssh.shop', at: Host = hub, how: 'sockets' | 'pipes' = 'sockets') {
  const words = [process.execPath, BUNDLE, 'reach', '-stdio', ...flags.split(' ')];
  const piped = ['bash', '--norc', '-c', 'exec < <(cat) > >(cat); exec "$@"', '-', ...words];
  const [program = '', ...args] = how === 'pipes' ? piped : words;
  const child = spawn(program, args, { cwd: at.folder, env: { PATH: process.env['PATH'] } });
  const [out, err]: [Buffer[], Buffer[]] = [[], []];
  child.stdin.on('error', () => {});
  child.stdout.on('data', (chunk: Buffer) => out.push(chunk));
  child.stderr.on('data', (chunk: Buffer) => err.push(chunk));
  const ended = once(child, 'close').then(([code]) => {
    return { code, out: Buffer.concat(out), err: Buffer.concat(err).toString() };
  });
  return { child, ended };
}

function send(input: string | Buffer, ...how: Parameters<typeof call>) {
  const { child, ended } = call(...how);
  child.stdin.end(input);
  return ended;
}

/** Resolves when the service has echoed a first byte. */
async function openCall() {
  serve = (socket) => socket.pipe(socket);
  const made = call();
  made.child.stdin.write('a');
  await once(made.child.stdout, 'data');
  return made;
}

beforeAll(async () => {
  await once(service.listen(PORT, '127.0.0.1'), 'listening');
  await hub.start(`-datacenter=hq -node=hq-1 -address=${HUB} -wan-address=${HUB}`);
  const invited = async (what: string) => `-join=${await hub.output(`federation invite ${what}`)}`;
  await shop.start(`${await invited('-untrusted shop')} -node=shop-1 -address=${SHOP}`);
  await app.start(`${await invited('-client app-1')} -address=${APP}`);
  await until('the exposed port', READY_MS, async () => {
    return (await shop.run(`expose -allow=admin@hq ssh ${PORT}`)).code === 0;
  });
  await until('a first call', READY_MS, async () => (await send('hello')).code === 0);
}, 300_000);

afterAll(async () => {
  await hosts.close();
  for (const socket of open) socket.destroy();
  service.close();
});

test.each(['sockets', 'pipes'] as const)(
  'through %s, each direction ends by itself',
  async (how) => {
    // The service answers only when the input has ended.
    const input = randomBytes(8 * MEGABYTE);
    serve = async (socket) => {
      const chunks: Buffer[] = [];
      socket
        .on('data', (chunk: Buffer) => chunks.push(chunk))
        .on('end', () => socket.end(Buffer.concat(chunks)));
    };
    const { code, out, err } = await send(input, undefined, hub, how);
    expect([code, digest(out), err]).toEqual([0, digest(input), '']);

    // The service ends first, and still gets what is sent afterwards.
    let received = '';
    serve = (socket) => void socket.end('bye').on('data', (chunk: Buffer) => (received += chunk));
    const { child, ended } = call(undefined, hub, how);
    await once(child.stdout, 'end');
    child.stdin.end('later');
    expect(await ended).toEqual({ code: 0, out: Buffer.from('bye'), err: '' });
    await expect.poll(() => received).toBe('later');
  },
);

test.each([
  ['an unnamed', 'exec "$@" -token-file=<(echo $TOKEN) ssh.shop'],
  [
    'a named',
    'mkfifo token.pipe; echo $TOKEN >token.pipe & exec "$@" -token-file=token.pipe ssh.shop',
  ],
])('a wrong token from %s pipe is refused as such', async (_, script) => {
  const words = [process.execPath, BUNDLE, 'reach', '-stdio', '-data-dir=mobius-data', '-as=admin'];
  const env = { PATH: process.env['PATH'], TOKEN: randomUUID() };
  const options = { cwd: hub.folder, env, timeout: READY_MS, killSignal: 'SIGKILL' } as const;
  const ended = promisify(execFile)('bash', ['--norc', '-c', script, '-', ...words], options);
  await expect(ended).rejects.toMatchObject({ stderr: expect.stringMatching(/^ACL not found/) });
});

test('a reader that stalls holds the service back', async () => {
  let sent = 0;
  const chunk = Buffer.alloc(MEGABYTE);
  serve = (socket) => {
    const more = (): void => {
      do sent += MEGABYTE;
      while (socket.write(chunk));
    };
    socket.on('drain', more);
    more();
  };
  const { child, ended } = call();
  await once(child.stdout, 'data');
  child.stdout.pause();
  // Time is the subject: the service must stay blocked for a whole pause.
  const isStalled = async (before = sent) => pause(2_000).then(() => sent === before);
  await expect.poll(() => isStalled()).toBe(true);
  expect(sent).toBeLessThan(100 * MEGABYTE);
  child.stdout.destroy();
  expect(await ended).toMatchObject({ code: 1, err: expect.stringContaining('output has failed') });
  await expect.poll(() => open.size).toBe(0);
});

test('twelve calls at once get their own bytes', async () => {
  serve = (socket) => socket.pipe(socket);
  const inputs = Array.from({ length: 12 }, () => randomBytes(100_000));
  const results = await Promise.all(inputs.map((input) => send(input)));
  expect(results.map(({ code, out, err }) => [code, digest(out), err])).toEqual(
    inputs.map((input) => [0, digest(input), '']),
  );
});

test('a call that is cut off exits with 1', async () => {
  const { ended } = await openCall();
  for (const socket of open) socket.resetAndDestroy();
  expect(await ended).toMatchObject({ code: 1, err: expect.stringContaining('was cut off') });
});

test.each(['SIGKILL', 'SIGTERM', 'SIGHUP'] as const)('%s leaves nothing behind', async (signal) => {
  const lists = ['reach', 'permit', 'acl token list', 'catalog services'];
  const read = () => Promise.all(lists.map((line) => hub.output(line)));
  const before = await read();
  const { child, ended } = await openCall();
  child.kill(signal);
  expect((await ended).code).not.toBe(0);
  await expect.poll(() => open.size).toBe(0);
  expect(await read()).toEqual(before);
});

test.runIf(process.platform === 'linux').each(['HUP', 'INT'])(
  'a call outlives a SIG%s that its parent ignores, as ssh does under nohup or sftp',
  async (signal) => {
    serve = (socket) => socket.pipe(socket);
    const words = [process.execPath, BUNDLE, 'reach', '-stdio', '-as=admin', 'ssh.shop'];
    const parent = spawn('sh', ['-c', `trap '' ${signal}; "$@"; exit $?`, '-', ...words], {
      cwd: hub.folder,
      env: { PATH: process.env['PATH'] },
      detached: true,
    });
    const closed = once(parent, 'close');
    let out = '';
    parent.stdout.on('data', (chunk: Buffer) => (out += chunk));
    parent.stdin.on('error', () => {}).write('a');
    await once(parent.stdout, 'data');
    // A terminal signals the whole group.
    process.kill(-Number(parent.pid), `SIG${signal}`);
    // Time is the subject: a call gets two seconds after a hang-up.
    await pause(3_000);
    parent.stdin.end('b');
    expect([(await closed)[0], out]).toEqual([0, 'ab']);
  },
);

test('each refusal names its cause on standard error, and prints nothing else', async () => {
  serve = (socket) => socket.pipe(socket);
  const refused = async (text: RegExp, ...how: Parameters<typeof call>) =>
    expect(await send('hello', ...how)).toEqual({
      code: 1,
      out: Buffer.alloc(0),
      err: expect.stringMatching(text),
    });
  await refused(/from guest to ssh.shop fails.*\nRemedy: .*guest@hq/, '-as=guest ssh.shop');
  await refused(/Remedy: .*expose -allow=admin@hq printer PORT/, '-as=admin printer.shop');
  await refused(/no datacenter shpo/, '-as=admin ssh.shpo');
  await refused(/Name the caller with -as/, 'ssh.shop');
  await refused(/give only NAME/, '-as=admin ssh.shop 2222');
  await refused(/-json cannot be given with -stdio/, '-json -as=admin ssh.shop');
  await refused(/Permission denied/, '-data-dir=mobius-data -token= -as=admin ssh.shop');

  await refused(/mobius permit -datacenter=hq app-1 admin/, undefined, app);
  await hub.output('permit app-1 admin');
  await expect.poll(async () => (await send('hello', undefined, app)).out.toString()).toBe('hello');
  await refused(/may not use the name guest/, '-as=guest ssh.shop', app);
});
