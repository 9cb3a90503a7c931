/** Text in a frame: to read, to edit, or as a difference. */

import './editor.css';
import { useEffect, useLayoutEffect, useMemo, useRef, useState } from 'preact/hooks';
import { counted } from '../../../../base/text/counted.ts';
import { differenceOf } from '../../../../base/text/difference.ts';
import type { Editor } from './code-mirror.ts';
import type { Language } from './language.ts';

/** Longer texts are drawn without colours and numbers, and longer differences are cut. */
const LINES_MAX = 2000;
const COLOURED_LENGTH_MAX = 100_000;

/** Groups: a comment, a name before `:` or `=`, a string, a literal. */
const TOKEN =
  /(^\s*(?:#|\/\/).*)|("(?:[^"\\]|\\.){0,200}"(?=\s*[:=])|\b[A-Za-z_][\w-]{0,80}(?=\s?=|:\s|:$))|("(?:[^"\\]|\\.)*"?)|(\b(?:true|false|null|\d[\d.]*)\b)/;
const TOKEN_CLASSES = [undefined, 'code-quiet', 'code-name', 'code-string', 'code-literal'];

function coloured(line: string) {
  return line.split(TOKEN).map((part, at) => {
    const name = TOKEN_CLASSES[at % TOKEN_CLASSES.length];
    return part && name ? <span class={name}>{part}</span> : part;
  });
}

interface CodeProps {
  readonly label: string;
  readonly text: string;
  readonly language: Language;
}

export function Code({ label, text, language }: CodeProps) {
  const lines = useMemo(() => {
    const all = text.replace(/\n$/, '').split('\n');
    if (all.length > LINES_MAX || text.length > COLOURED_LENGTH_MAX) return <pre>{text}</pre>;
    return all.map((line, at) => (
      <div class="code-line" data-line={at + 1}>
        <span>{language === 'text' ? line : coloured(line)}</span>
      </div>
    ));
  }, [text, language]);
  return (
    <section class="code" aria-label={label} tabIndex={0}>
      {lines}
    </section>
  );
}

interface CodeEditorProps extends CodeProps {
  /** The line that a refusal is about. */
  readonly faultLine?: number | null;
  readonly autofocus?: boolean;
  readonly onChange: (text: string) => void;
  readonly onSubmit: () => void;
}

export function CodeEditor(props: CodeEditorProps) {
  const { label, text, language, faultLine = null } = props;
  const host = useRef<HTMLDivElement>(null);
  const latest = useRef(props);
  latest.current = props;
  const [editor, setEditor] = useState<Editor | 'missing'>();
  useEffect(() => {
    let opened: Editor | undefined;
    import('./code-mirror.ts').then(
      ({ openEditor }) => {
        if (!host.current) return;
        opened = openEditor(host.current, {
          label,
          text: latest.current.text,
          onChange: (changed) => latest.current.onChange(changed),
          onSubmit: () => latest.current.onSubmit(),
        });
        if (latest.current.autofocus) opened.focus();
        setEditor(opened);
      },
      () => setEditor('missing'),
    );
    return () => opened?.destroy();
  }, []);
  const ready = typeof editor === 'object' ? editor : undefined;
  // A later effect could run after the next key, and would take that key back.
  useLayoutEffect(() => ready?.setText(text), [ready, text]);
  useEffect(() => ready?.setLanguage(language), [ready, language]);
  useEffect(() => ready?.markFault(faultLine), [ready, faultLine]);
  if (editor !== 'missing') return <div ref={host} class="code editable" />;
  return (
    <textarea
      class="code editable"
      aria-label={label}
      value={text}
      onInput={(event) => props.onChange(event.currentTarget.value)}
    />
  );
}

interface DifferenceProps {
  readonly label: string;
  readonly before: string;
  readonly after: string;
}

const SIGNS = { same: ' ', removed: '−', added: '+' };
const TAGS = { same: 'span', removed: 'del', added: 'ins' } as const;

export function Difference({ label, before, after }: DifferenceProps) {
  const rows = useMemo(() => differenceOf(before, after), [before, after]);
  // A carriage return is marked only where it could be the whole difference of a line.
  const changed = new Set(
    rows.flatMap((row) => (row.kind === 'added' || row.kind === 'removed' ? [row.text] : [])),
  );
  const carriageReturn = [...changed].some((text) => changed.has(`${text}\r`)) ? '^M' : '';
  if (rows.length === 0) return <p class="muted">No difference.</p>;
  return (
    <section class="code difference" aria-label={label} tabIndex={0}>
      {rows.slice(0, LINES_MAX).map((row) => {
        if (row.kind === 'skipped') {
          return <div class="code-gap">{counted(row.count, 'equal line')}</div>;
        }
        const Tag = TAGS[row.kind];
        return (
          <div class={`code-line ${row.kind}`} data-line={row.line}>
            <Tag data-sign={SIGNS[row.kind]}>{row.text.replaceAll('\r', carriageReturn)}</Tag>
          </div>
        );
      })}
      {rows.length > LINES_MAX && (
        <div class="code-gap">and {counted(rows.length - LINES_MAX, 'more line')}</div>
      )}
    </section>
  );
}
