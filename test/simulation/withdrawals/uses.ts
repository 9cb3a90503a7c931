/** Tries each use of a right, as its holder would. */

import { SECOND_MS } from '../../../src/base/time.ts';
import type { Use } from '../../../src/model/rights.ts';
import { ask } from '../everything/operator.ts';
import type { Scene } from '../everything/scene.ts';
import type { HeldCall } from '../everything/stage.ts';
import { callWords, firstServer, type Holder, wordsOn } from './setting.ts';

/** The keys that the tokens of holders may read. */
export const KEYS = 'secret/';

/** One use by one holder. What stays open is opened when the trial is made. */
export interface Trial {
  works(): Promise<boolean>;
  close?(): void;
}

type Begin = (scene: Scene, holder: Holder) => Promise<Trial>;

export const USES: Readonly<Record<Use, Begin>> = {
  'new call': async (_, { node, port, service }) => ({
    works: async () => (await node.host.call(port)) === service.node.name,
  }),
  'open call': (_, { node, port }) => trialOfCall(node.host.hold?.(port)),
  'new -stdio call': async (_, holder) => ({
    works: async () => {
      const { stdout } = await holder.node.host.run(stdioWords(holder), holder.token);
      return stdout.trim() === holder.service.node.name;
    },
  }),
  'open -stdio call': (_, holder) =>
    trialOfCall(holder.node.host.holdStdio?.(stdioWords(holder), holder.token)),
  'new call by name': async (_, holder) => ({
    works: async () => {
      const call = await trialOfCall(holdByName(holder));
      return call.works().finally(call.close);
    },
  }),
  'open call by name': (_, holder) => trialOfCall(holdByName(holder)),
  // After the end of a flow, the next datagram tries a new one.
  'UDP flow': (_, { node, port }) => trialOfCall(node.host.holdUdp?.(port)),
  request: (_, holder) => trialOfRead(holder, ''),
  'stale read': (_, holder) => trialOfRead(holder, '&stale'),
  'blocking query': followKey,
  'shared key': followShare,
  'private key': async (_, holder) => ({
    works: async () => {
      const { text } = await get(holder, `/v1/agent/connect/ca/leaf/${holder.name}`);
      return text.includes('PRIVATE KEY');
    },
  }),
};

function stdioWords(holder: Holder): readonly string[] {
  return wordsOn(holder.node, ['reach', '-stdio', ...callWords(holder)]);
}

function holdByName({ node, port, service }: Holder) {
  return node.host.hold?.(port, `${service.name}.${service.node.datacenter.name}`);
}

async function trialOfCall(opening: Promise<HeldCall> | undefined): Promise<Trial> {
  const call = await opening?.catch(() => undefined);
  return { works: async () => (await call?.answersAgain()) === true, close: () => call?.close() };
}

function get({ node, token = '' }: Holder, path: string) {
  return node.host.request({ token, method: 'GET', path });
}

function put({ node }: Holder, key: string, value: string) {
  return ask(firstServer(node.datacenter), 'PUT', `/v1/kv/${key}`, value);
}

async function trialOfRead(holder: Holder, more: string): Promise<Trial> {
  const key = `${KEYS}${holder.name}`;
  await put(holder, key, 'hush');
  return { works: async () => (await get(holder, `/v1/kv/${key}?raw${more}`)).text === 'hush' };
}

/** The query is repeated until it is refused once. It works if it delivers a value that is written now. */
async function followKey(scene: Scene, holder: Holder): Promise<Trial> {
  const key = `${KEYS}followed/${holder.name}`;
  let [written, delivered, isOpen] = [0, 0, true];
  await put(holder, key, '0');
  const follow = async (): Promise<void> => {
    for (let index = 0; isOpen;) {
      const { status, text } = await get(holder, `/v1/kv/${key}?index=${index}&wait=12s`);
      if (status !== 200) return;
      const [{ ModifyIndex, Value }] = JSON.parse(text);
      index = ModifyIndex;
      delivered = Number(atob(Value));
    }
  };
  scene.beside(follow());
  return {
    works: async () => {
      written += 1;
      await put(holder, key, `${written}`);
      await scene.stage.pause(SECOND_MS / 2);
      return delivered === written;
    },
    close: () => {
      isOpen = false;
    },
  };
}

/** The prefix that the place of the service shares with the place of the holder. */
export function sharedPrefix({ name }: Holder): string {
  return `shared/${name}/`;
}

/** The share works if a value that is written now arrives. */
async function followShare(scene: Scene, holder: Holder): Promise<Trial> {
  const path = `/v1/kv/${sharedPrefix(holder)}price`;
  return {
    works: async () => {
      const value = `${scene.number()}`;
      await ask(holder.service.node, 'PUT', path, value);
      await scene.stage.pause(2 * SECOND_MS);
      return (await ask(holder.node, 'GET', `${path}?raw`)).text === value;
    },
  };
}
