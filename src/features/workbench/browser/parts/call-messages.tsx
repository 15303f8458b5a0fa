/** The messages that a call has sent to its model, as plain text. */
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { countOf } from '../../../../core/text/count-of';
import type { PromptPart } from '../../../../core/prompts/prompt-message';
import { formatFile } from '../../../../format/timeline';
import { call } from '../data/call';
import { usePolled } from '../data/use-polled';
import { Failure } from './failure';
import { LongText } from './long-text';
import { oneLine } from '../../../../core/text/one-line';

/** Number of messages at the end of a prompt that are shown at first. */
const MESSAGES_SHOWN = 12;
const SUMMARY_LENGTH = 200;

interface CallMessagesProps {
  readonly id: string;
  readonly step: string;
  /** Position of the call among those of the step, from 0. */
  readonly index: number;
}

export function CallMessages({ id, step, index }: CallMessagesProps): JSX.Element {
  const { value: messages, error } = usePolled(
    () => call('messages', { id, step, index }),
    `${id} ${step} ${index}`,
  );
  const [all, setAll] = useState(false);
  if (error !== undefined) return <Failure failure={error} />;
  if (messages === undefined) return <p class="faint">Reading the messages…</p>;
  if (messages.length === 0) return <p class="faint">The messages of this call were not recorded.</p>;
  // The instructions are always shown.
  const start = messages.findIndex(({ role }) => role !== 'system');
  const hidden = all ? 0 : Math.max(0, messages.length - start - MESSAGES_SHOWN);
  return (
    <ol class="prompt" aria-label="Messages sent">
      {messages.map(({ role, content }, position) =>
        position < start || position >= start + hidden ? (
          <li key={position} class={`from-${role}`}>
            <span class="role">{role}</span>
            <div>
              {content.map((part, number) =>
                role === 'system' && part.type === 'text' ? (
                  <Instructions key={number} text={part.text} />
                ) : (
                  <Part key={number} part={part} />
                ),
              )}
            </div>
          </li>
        ) : (
          position === start && (
            <li key={position}>
              <button type="button" class="quiet" onClick={() => setAll(true)}>
                Show {countOf(hidden, 'earlier message')}
              </button>
            </li>
          )
        ),
      )}
    </ol>
  );
}

/** Instructions are long and repeat in each call, so only their first line is shown at first. */
function Instructions({ text }: { readonly text: string }): JSX.Element {
  return (
    <details>
      <summary>{oneLine(text, SUMMARY_LENGTH)}</summary>
      <LongText text={text} />
    </details>
  );
}

function Part({ part }: { readonly part: PromptPart }): JSX.Element {
  if (part.type === 'file') return <p class="literal">{formatFile(part)}</p>;
  if (part.type === 'tool-call') return <Labelled label={`calls ${part.tool}`} value={part.input} />;
  if (part.type === 'tool-result')
    return <Labelled label={`${part.tool} ${part.failed ? 'failed' : 'returned'}`} value={part.output} />;
  return part.type === 'text' ? (
    <LongText text={part.text} />
  ) : (
    <Labelled label="reasoning" value={part.text} />
  );
}

function Labelled({ label, value }: { readonly label: string; readonly value: unknown }): JSX.Element {
  return (
    <>
      <p class="faint">{label}</p>
      <LongText text={typeof value === 'string' ? value : JSON.stringify(value ?? null)} />
    </>
  );
}
