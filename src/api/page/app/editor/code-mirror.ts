/**
 * The text editor; a file of its own in the build, which the first edit loads.
 *
 * It lives in a shadow root, where CodeMirror adopts its styles as a constructed sheet and adds no
 * `<style>` element to the document.
 */

import { defaultKeymap, history, historyKeymap } from '@codemirror/commands';
import { json } from '@codemirror/lang-json';
import { yaml } from '@codemirror/lang-yaml';
import {
  bracketMatching,
  HighlightStyle,
  indentOnInput,
  syntaxHighlighting,
} from '@codemirror/language';
import { search, searchKeymap } from '@codemirror/search';
import { Compartment, EditorState, type Extension, Transaction } from '@codemirror/state';
import {
  Decoration,
  EditorView,
  highlightSpecialChars,
  keymap,
  lineNumbers,
} from '@codemirror/view';
import { tags } from '@lezer/highlight';
import { hcl } from 'codemirror-lang-hcl';
import type { Language } from './language.ts';

export interface EditorOptions {
  readonly text: string;
  readonly label: string;
  readonly onChange: (text: string) => void;
  /** Ctrl-Enter or Ctrl-S. */
  readonly onSubmit: () => void;
}

export interface Editor {
  /** It does not call `onChange`. */
  setText(text: string): void;
  setLanguage(language: Language): void;
  /** Marks a line, counted from 1, until the text changes. */
  markFault(line: number | null): void;
  focus(): void;
  destroy(): void;
}

const LANGUAGES: Readonly<Record<Language, () => Extension>> = { json, yaml, hcl, text: () => [] };

const COLOURS = HighlightStyle.define([
  { tag: [tags.propertyName, tags.definition(tags.variableName)], color: 'var(--code-name)' },
  { tag: tags.string, color: 'var(--code-string)' },
  { tag: [tags.number, tags.bool, tags.null, tags.keyword], color: 'var(--code-literal)' },
  { tag: tags.comment, color: 'var(--code-quiet)', fontStyle: 'italic' },
]);

const THEME = EditorView.theme({
  '&': { maxHeight: '60vh', color: 'inherit' },
  '&.cm-focused': { outline: 'none' },
  '.cm-scroller': { font: 'inherit' },
  '.cm-content': { minHeight: 'var(--code-height)', padding: '8px 0', caretColor: 'currentColor' },
  '.cm-line': { padding: '0 12px 0 4px' },
  '.cm-gutters': { background: 'none', border: 'none', color: 'var(--code-quiet)' },
  '.cm-lineNumbers .cm-gutterElement': { minWidth: '44px', padding: '0 12px 0 0' },
  '.cm-fault': { background: 'var(--code-removed)' },
  '.cm-specialChar': { color: 'var(--code-literal)' },
  '.cm-panels': { background: 'none', color: 'inherit', borderColor: 'var(--code-line)' },
  '.cm-textfield, .cm-button, .cm-panel.cm-search [name=close]': {
    background: 'none',
    color: 'inherit',
    borderColor: 'var(--code-line)',
    borderRadius: '4px',
    fontSize: '12px',
  },
});

/** CodeMirror turns all line ends into one kind unless it is given the separator. */
function separatorOf(text: string): string {
  return text.includes('\r\n') && !/(?<!\r)\n/.test(text) ? '\r\n' : '\n';
}

export function openEditor(host: HTMLElement, options: EditorOptions): Editor {
  const root = host.shadowRoot ?? host.attachShadow({ mode: 'open' });
  const [language, fault] = [new Compartment(), new Compartment()];
  const separator = separatorOf(options.text);
  const submit = (): boolean => {
    options.onSubmit();
    return true;
  };
  const view = new EditorView({
    root,
    parent: root,
    doc: options.text,
    extensions: [
      EditorState.lineSeparator.of(separator),
      EditorView.clipboardInputFilter.of((text) => text.replace(/\r?\n/g, separator)),
      EditorView.contentAttributes.of({ 'aria-label': options.label, tabindex: '0' }),
      EditorView.lineWrapping,
      EditorView.updateListener.of(({ docChanged, state, transactions }) => {
        const isTyped = !transactions.some((one) => one.annotation(Transaction.remote));
        if (docChanged && isTyped) options.onChange(state.sliceDoc());
      }),
      EditorState.transactionExtender.of(({ docChanged }) =>
        docChanged ? { effects: fault.reconfigure([]) } : null,
      ),
      // Tab is not bound, so that it leaves the editor.
      keymap.of([
        { key: 'Mod-Enter', run: submit },
        { key: 'Mod-s', run: submit },
        ...defaultKeymap,
        ...historyKeymap,
        ...searchKeymap,
      ]),
      [lineNumbers(), highlightSpecialChars(), history(), indentOnInput(), bracketMatching()],
      [search(), syntaxHighlighting(COLOURS), THEME, language.of([]), fault.of([])],
    ],
  });
  return {
    setText(text) {
      if (text === view.state.sliceDoc()) return;
      view.dispatch({
        changes: { from: 0, to: view.state.doc.length, insert: text },
        annotations: Transaction.remote.of(true),
      });
    },
    setLanguage: (name) => view.dispatch({ effects: language.reconfigure(LANGUAGES[name]()) }),
    markFault(line) {
      if (line === null) return view.dispatch({ effects: fault.reconfigure([]) });
      const { from } = view.state.doc.line(Math.max(1, Math.min(line, view.state.doc.lines)));
      const mark = Decoration.set(Decoration.line({ class: 'cm-fault' }).range(from));
      view.dispatch({
        effects: [
          fault.reconfigure(EditorView.decorations.of(mark)),
          EditorView.scrollIntoView(from),
        ],
      });
    },
    focus: () => view.focus(),
    destroy: () => view.destroy(),
  };
}
