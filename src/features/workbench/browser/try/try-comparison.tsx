/** The recorded answer next to the answer of a try. */
import type { JSX } from 'preact';
import { formatUsage } from '../../../../format/usage';
import type { CallAnswer } from '../../../rehearsal/call/types';
import type { TryRequest, TryResult } from '../../try-api';
import { LongText } from '../parts/long-text';
import { Value } from '../parts/value';

export interface FinishedTry {
  readonly request: TryRequest;
  readonly result: TryResult;
}

export function TryComparison({
  request,
  result,
  number,
}: FinishedTry & { readonly number: number }): JSX.Element {
  const { recorded, rehearsed } = result;
  const hasOtherText = recorded.text.trim() !== rehearsed.text.trim();
  const differences = [...result.differences, ...(hasOtherText ? ['The text differs'] : [])];
  return (
    <section class="tried" aria-label={`Try ${number}`}>
      <header>
        <h3>Try {number}</h3>
        {differences.length === 0 && <span class="faint">The answers are the same</span>}
        {differences.map((text) => (
          <mark key={text}>{text}</mark>
        ))}
      </header>
      <div class="side-by-side">
        <Answer title="Recorded" answer={recorded} />
        <Answer
          title={request.instructions === undefined ? 'Current code' : 'Edited instructions'}
          answer={rehearsed}
        />
      </div>
      {request.instructions !== undefined && (
        <details>
          <summary class="faint">Instructions of this try</summary>
          <LongText text={request.instructions} />
        </details>
      )}
    </section>
  );
}

function Answer({ title, answer }: { readonly title: string; readonly answer: CallAnswer }): JSX.Element {
  const { model, usage, text, toolCalls } = answer;
  return (
    <div class="card">
      <h4>{title}</h4>
      <p class="faint">
        {model} · {usage === undefined ? 'cost unknown' : formatUsage([usage])}
      </p>
      {text !== '' && <Value value={text} />}
      {toolCalls.map(({ name, input }, index) => (
        <div key={index}>
          <p>
            asks for the tool <strong>{name}</strong>
          </p>
          <Value value={input} />
        </div>
      ))}
    </div>
  );
}
