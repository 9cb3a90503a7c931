/** The log of the page's own agent, from the moment the view is opened. */

import { signal } from '@preact/signals';
import { useEffect, useLayoutEffect, useRef, useState } from 'preact/hooks';
import { api } from '../../../../../wire/http/api.ts';
import { isRefusal, request, rightsVersion, token } from '../../data/client.ts';
import { claimStream, mayStream, noteUse } from '../../data/windows.ts';
import { command } from '../../editor/command.ts';
import { Button, ChoiceFilter, TextFilter } from '../../parts/controls.tsx';
import { Empty, Failure, Notice } from '../../parts/states.tsx';
import { parameter } from '../../shell/address.ts';

/** Older lines are dropped. */
const LINES_MAX = 1000;
const RETRY_MS = 2000;
const LEVELS = [
  ['debug', 'Debug and above'],
  ['', 'Info and above'],
  ['warn', 'Warnings and errors'],
  ['error', 'Errors'],
] as const;
const TONES: Readonly<Record<string, string>> = {
  WARN: 'warning',
  ERROR: 'critical',
  INFO: 'passing',
};

interface Line {
  readonly number: number;
  readonly text: string;
}

const isPaused = signal(false);
let linesRead = 0;

export function LogTools() {
  return (
    <>
      <TextFilter label="Filter lines" />
      <ChoiceFilter label="Level" name="level" choices={LEVELS} />
      <Button
        onClick={() => {
          isPaused.value = !isPaused.value;
        }}
      >
        {isPaused.value ? 'Resume' : 'Pause'}
      </Button>
    </>
  );
}

async function readLog(
  loglevel: string,
  stop: AbortSignal,
  take: (lines: readonly Line[]) => void,
): Promise<never> {
  const { body } = await request('GET', api('GET /v1/agent/monitor', { loglevel }), {
    signal: stop,
  });
  const reader = body?.pipeThrough(new TextDecoderStream()).getReader();
  let begun = '';
  take([]);
  for (let piece = await reader?.read(); piece?.value !== undefined; piece = await reader?.read()) {
    const texts = (begun + piece.value).split('\n');
    begun = texts.pop() ?? '';
    take(texts.map((text) => ({ number: ++linesRead, text })));
  }
  throw new Error('The agent has ended the log.');
}

function useLog(level: string) {
  const [lines, setLines] = useState<readonly Line[]>([]);
  const [error, setError] = useState<unknown>();
  const [round, setRound] = useState(0);
  useEffect(() => setLines([]), [token.value]);
  useEffect(claimStream, []);
  useEffect(() => {
    if (!mayStream.value) return;
    const stop = new AbortController();
    readLog(level, stop.signal, (more) => {
      setError(undefined);
      setLines((before) => [...before, ...more].slice(-LINES_MAX));
    }).catch((cause: unknown) => {
      if (stop.signal.aborted) return;
      setError(cause);
      if (isRefusal(cause)) return setLines([]);
      setTimeout(() => stop.signal.aborted || setRound(round + 1), RETRY_MS);
    });
    return () => stop.abort();
  }, [level, token.value, rightsVersion.value, round, mayStream.value]);
  return { lines, error };
}

export function Log() {
  const [level, filter] = [parameter('level'), parameter('q').toLowerCase()];
  const { lines, error } = useLog(level);
  const held = useRef(lines);
  if (!isPaused.value || lines.length === 0) held.current = lines;
  const shown = held.current.filter(({ text }) => text.toLowerCase().includes(filter));
  const box = useRef<HTMLDivElement>(null);
  const isAtEnd = useRef(true);
  useLayoutEffect(() => {
    if (isAtEnd.current) box.current?.scrollTo(0, box.current.scrollHeight);
  });
  useEffect(
    () => () => {
      isPaused.value = false;
    },
    [],
  );
  return (
    <>
      {error !== undefined && <Failure error={error} />}
      {!mayStream.value && (
        <Notice>
          The log has stopped, because other windows of this page use the browser's connections.{' '}
          <Button onClick={noteUse}>Follow it here</Button>
        </Notice>
      )}
      {shown.length === 0 && error === undefined && mayStream.value && (
        <Empty
          icon="operate"
          title={lines.length > 0 ? 'No line matches' : 'Waiting for the next line'}
          command={command('monitor', { 'log-level': level })}
        >
          This is the log of the agent that serves the page, from now on and while this tab is
          visible.
        </Empty>
      )}
      {shown.length > 0 && (
        <div
          ref={box}
          class="log"
          role="log"
          aria-label="Log"
          aria-live="off"
          tabIndex={0}
          onScroll={({ currentTarget: { scrollTop, scrollHeight, clientHeight } }) => {
            isAtEnd.current = scrollHeight - scrollTop - clientHeight < 24;
          }}
        >
          {shown.map(({ number, text }) => (
            <LogLine key={number} text={text} />
          ))}
        </div>
      )}
    </>
  );
}

function LogLine({ text }: { readonly text: string }) {
  const [, time, level = '', rest = text] =
    /^[\d-]+T([\d:.]+)(?:[Z+-]\S*)? \[(\w+)\]\s+(?!\s)(.*)/s.exec(text) ?? [];
  return (
    <div>
      <span class="muted">{time}</span>
      <span class={TONES[level] ?? 'muted'}>{level}</span>
      <span>{rest}</span>
    </div>
  );
}
