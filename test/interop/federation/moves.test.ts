/**
 * Three datacenters of real processes behind gateways, set up by hand: the primary moves under load,
 * the old one is removed, the new one is killed, and the last is promoted by force.
 */

import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { leadsTo, readCertificates, readChain } from '../../support/protocols/certificate-chain.ts';
import { figure, pause, runProgram, until } from '../program.ts';
import { RunningFederation } from '../running-federation.ts';

const TOKEN = '5ec2e700-0000-4000-8000-00000000000a';
const LIMIT_MS = 60_000;
const WRITE_PACE_MS = 100;

describe('the life of a federation', { timeout: 180_000 }, () => {
  let standing: RunningFederation;
  const ask = (dc: number, path: string, put?: object) =>
    standing.ask(standing.server(dc), `/v1/${path}`, put && JSON.stringify(put));
  const run = async (dc: number, ...args: string[]) => {
    const [first = '', second = '', ...rest] = args;
    const flags = [`-http-addr=${standing.server(dc).http}`, `-token=${TOKEN}`];

    const { code, lines } = await runProgram([first, second, ...flags, ...rest]);
    return { code, text: lines.join('\n') };
  };
  const rootsOf = async (dc: number) => {
    const { Roots } = JSON.parse((await ask(dc, 'connect/ca/roots')).text);
    return (Roots as { RootCert: string }[]).flatMap(({ RootCert }) => readCertificates(RootCert));
  };
  const leafOf = async (dc: number, service: string) => {
    const { status, text } = await ask(dc, `agent/connect/ca/leaf/${service}`);
    expect(status, text).toBe(200);
    return readChain(JSON.parse(text).CertPEM);
  };
  const write = (dc: number, Name: string) => ask(dc, 'config', { Kind: 'service-defaults', Name });
  const has = async (dc: number, name: string) =>
    (await ask(dc, `config/service-defaults/${name}`)).status === 200;

  beforeAll(async () => {
    standing = await RunningFederation.start({
      servers: [1, 1, 1],
      token: TOKEN,
      config: ({ dc }) => ({
        acl: {
          enabled: true,
          default_policy: 'deny',
          enable_token_replication: dc !== 'dc1',
          tokens: { agent: TOKEN, [dc === 'dc1' ? 'initial_management' : 'replication']: TOKEN },
        },
      }),
    });
    await until('a healthy federation', LIMIT_MS, async () =>
      (await ask(1, 'federation/status')).text.includes('"Healthy":true'),
    );
  }, 180_000);
  afterAll(() => standing?.stop());

  it('moves the primary under load, without a failed call', async () => {
    const oldRoots = await rootsOf(3);
    const written: string[] = [];
    const failures: string[] = [];
    let [isOver, longestMs] = [false, 0];
    const load = [1, 2, 3].map(async (dc) => {
      for (let count = 0; !isOver; count += 1) {
        const name = `in-${dc}-${count}`;
        const { status, text, tookMs } = await write(dc, name);
        longestMs = Math.max(longestMs, tookMs);
        if (status === 200) written.push(name);
        else failures.push(`${name}: ${text}`);
        const isTrusted = count % 10 > 0 || leadsTo(await leafOf(dc, name), oldRoots, Date.now());
        if (!isTrusted) failures.push(`${name} is not trusted`);
        await pause(WRITE_PACE_MS);
      }
    });
    const moved = await run(3, 'federation', 'promote', '-yes', 'dc2');
    isOver = true;
    await Promise.all(load);
    expect(moved.code, moved.text).toBe(0);
    expect(failures).toEqual([]);
    figure(
      `${written.length} global writes during a move, the slowest ${Math.round(longestMs)} ms`,
    );
    for (const dc of [1, 2, 3]) {
      await until(`all writes in dc${dc}`, LIMIT_MS, async () => {
        const { text } = await ask(dc, 'config/service-defaults');
        return written.every((name) => text.includes(`"${name}"`));
      });
      expect(JSON.parse((await ask(dc, 'federation/status')).text).Primary).toBe('dc2');
      expect(leadsTo(await leafOf(dc, 'later'), oldRoots, Date.now())).toBe(true);
    }
  });

  it('removes the old primary while it runs, and replaces its secrets', async () => {
    const keys = async (dc: number) => (await ask(dc, 'operator/keyring?local-only=true')).text;
    const [, oldKey = ''] = /"Keys":{"([^"]+)"/.exec(await keys(2)) ?? [];
    const flags = ['-yes', '-delete-tokens', '-replace-gossip-key'];
    const removed = await run(3, 'federation', 'remove', ...flags, 'dc1');
    expect(removed.code, removed.text).toBe(0);
    expect(removed.text).toContain('Its tokens are deleted: 1.');
    for (const dc of [2, 3]) {
      expect((await ask(dc, 'agent/members?wan=1')).text).not.toContain('.dc1');
      expect(JSON.parse((await ask(dc, 'catalog/datacenters')).text).sort()).toEqual([
        'dc2',
        'dc3',
      ]);
      expect(await keys(dc)).not.toContain(oldKey);
    }
    expect(await keys(1)).toContain(oldKey);
    expect((await write(1, 'refused')).text).toContain('dc1 was removed from the federation');
  });

  it('promotes the last one by force, which keeps its role after a restart', async () => {
    expect((await write(2, 'last')).status).toBe(200);
    await until('the copy', LIMIT_MS, () => has(3, 'last'));
    await Promise.all(['dc2-server1', 'dc2-gateway'].map((id) => standing.kill(id)));
    const forced = await run(3, 'federation', 'promote', '-force', '-yes', 'dc3');
    expect(forced.code, forced.text).toBe(0);
    expect(forced.text).toContain('stay withdrawn if any secondary has heard of that');
    await standing.kill('dc3-server1');
    standing.up('dc3-server1');
    await until('a write', LIMIT_MS, async () => (await write(3, 'alone')).status === 200);
    expect(await has(3, 'last')).toBe(true);
    expect(leadsTo(await leafOf(3, 'alone'), await rootsOf(3), Date.now())).toBe(true);

    for (const id of ['dc2-server1', 'dc2-gateway']) standing.up(id);
    await until('the former primary to step down', LIMIT_MS, () => has(2, 'alone'));
    expect(standing.fallen()).toEqual([]);
  });
});
