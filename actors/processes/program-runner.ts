/** Runs the programs of checks, watches and `exec`. It lives in the child process for programs. */

import { fromCallback } from 'xstate';
import type { Message } from '../../machines/messages.ts';
import { toError } from '../../src/base/errors/text.ts';
import { limitedWarnings } from '../../src/world/log/repeats.ts';
import { SOCKETS_WARNING } from '../../src/world/program-types.ts';
import type { ProgramEnd, Programs } from '../../src/world/world.ts';
import { child } from '../assembly/child.ts';
import { answer, refuse } from '../replies.ts';
import type { ChildSpecs } from './kinds.ts';

type Order = Message<'program.run' | 'program.feed' | 'program.read' | 'program.kill'>;

interface Run {
  readonly stop: AbortController;
  readonly input: Handover;
  readonly output: Handover;
}

export const programRunnerSpecs: ChildSpecs = ({ world, log }) => {
  const warn = limitedWarnings(log.child('programs'), world.clock);
  const onSockets = (reason: string): void => warn(SOCKETS_WARNING, '', { reason });
  const run: Programs['run'] = (request) => world.programs.run({ onSockets, ...request });
  return [child('program-runner', createProgramRunner({ run }))];
};

function createProgramRunner(programs: Programs) {
  return fromCallback<Order>(({ receive }) => {
    const runs = new Map<number, Run>();
    receive((order) => {
      if (order.type !== 'program.run') {
        steer(runs.get(order.run), order);
        return;
      }
      const run = { stop: new AbortController(), input: new Handover(), output: new Handover() };
      runs.set(order.run, run);
      execute(programs, order, run)
        .finally(() => runs.delete(order.run))
        .then(
          (end) => answer(order.reply, end),
          (error) => refuse(order.reply, toError(error)),
        );
    });
    return () => runs.forEach(kill);
  });
}

/** `run` is absent if the program has ended. */
function steer(run: Run | undefined, order: Exclude<Order, { type: 'program.run' }>): void {
  if (order.type === 'program.kill') {
    if (run !== undefined) kill(run);
  } else if (order.type === 'program.read') {
    void Promise.resolve(run?.output.take()).then((piece) => answer(order.reply, piece ?? null));
  } else if (run === undefined || order.piece === null) {
    run?.input.close();
    answer(order.reply, false);
  } else void run.input.put(order.piece.value).then((isTaken) => answer(order.reply, isTaken));
}

function kill({ stop, output }: Run): void {
  stop.abort();
  output.close();
}

async function execute(
  programs: Programs,
  { command, outputBytesMax, timeoutMs, hasInput, isRead }: Message<'program.run'>,
  { stop, input, output }: Run,
): Promise<ProgramEnd> {
  let lastPiece: Promise<unknown> | undefined;
  const onOutput = async (piece: Uint8Array): Promise<void> => {
    lastPiece = output.put(piece);
    await lastPiece;
  };
  try {
    return await programs.run({
      ...{ ...command.value, outputBytesMax, timeoutMs, signal: stop.signal },
      ...(hasInput && { input: piecesOf(input) }),
      ...(isRead && { onOutput }),
    });
  } finally {
    input.close();
    await lastPiece;
    output.close();
  }
}

async function* piecesOf(source: Handover): AsyncIterable<Uint8Array> {
  for (let piece = await source.take(); piece !== null; piece = await source.take()) yield piece;
}

/** Passes pieces to one reader. A writer waits until its piece is taken, which bounds the queue. */
class Handover {
  readonly #offers: { readonly piece: Uint8Array; readonly done: (is: boolean) => void }[] = [];
  #reader: ((piece: Uint8Array | null) => void) | undefined;
  #isClosed = false;

  /** Resolves to whether the piece was taken. */
  put(piece: Uint8Array): Promise<boolean> {
    return new Promise((done) => {
      this.#offers.push({ piece, done });
      this.#match();
    });
  }

  /** Resolves to `null` after `close`. */
  take(): Promise<Uint8Array | null> {
    return new Promise((resolve) => {
      this.#reader = resolve;
      this.#match();
    });
  }

  close(): void {
    this.#isClosed = true;
    this.#match();
  }

  #match(): void {
    if (this.#isClosed) for (const { done } of this.#offers.splice(0)) done(false);
    if (this.#reader === undefined || (this.#offers.length === 0 && !this.#isClosed)) return;
    const offer = this.#offers.shift();
    this.#reader(offer?.piece ?? null);
    this.#reader = undefined;
    offer?.done(true);
  }
}
