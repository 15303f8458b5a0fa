/** The part of a card that a person reads before the answers. */
import type { JSX } from 'preact';
import type { CardCall, QuestionCard } from '../../../../core/cards/card';
import { omitUndefined } from '../../../../core/values/omit-undefined';
import { localTime } from '../data/local-time';
import { Commands } from './commands';
import { Value } from './value';

export function CardBody({ card }: { readonly card: QuestionCard }): JSX.Element {
  const { title, warnings, reasons, details, from, until } = card;
  return (
    <>
      <h2>{title}</h2>
      <Scope card={card} />
      {reasons.length > 0 && <p>{reasons.join(' ')}</p>}
      {warnings.length > 0 && (
        <ul class="risks" aria-label="Warnings">
          {warnings.map((warning) => (
            <li key={warning}>{warning}</li>
          ))}
        </ul>
      )}
      {details.map(({ label, value }, index) => (
        <div key={index}>
          <h3>{label}</h3>
          <Value exact value={value} />
        </div>
      ))}
      <EarlierCalls card={card} />
      {(from ?? until) !== undefined && (
        <p class="warning">
          {from !== undefined && `Only ${from.join(', ')} may answer. `}
          {until !== undefined && `The answer is needed by ${localTime(until)}.`}
        </p>
      )}
    </>
  );
}

/** The people for whom the task runs. */
function Scope({
  card: { task, tenant, owner, context = {} },
}: {
  readonly card: QuestionCard;
}): JSX.Element {
  const isOwnerShown = Object.values(context).includes(owner);
  const named = Object.entries(
    omitUndefined({ Tenant: tenant, 'Chat of': isOwnerShown ? undefined : owner }),
  );
  const fields = [...named, ...Object.entries(context), ['Task', task] as const];
  return (
    <dl class="scope">
      {fields.map(([name, value], index) => (
        <div key={index}>
          <dt>{name}</dt>
          <dd>{typeof value === 'string' ? value : JSON.stringify(value)}</dd>
        </div>
      ))}
    </dl>
  );
}

function EarlierCalls({
  card: { earlierCalls, omittedCalls },
}: {
  readonly card: QuestionCard;
}): JSX.Element | null {
  if (earlierCalls.length === 0) return null;
  return (
    <>
      <h3>Earlier calls{omittedCalls > 0 && `, without ${omittedCalls} older ones`}</h3>
      {earlierCalls.map((call, index) => (
        <EarlierCall key={index} call={call} />
      ))}
    </>
  );
}

function EarlierCall({ call }: { readonly call: CardCall }): JSX.Element {
  const { name, outcome, input, result, originalTask, isEqual } = call;
  return (
    <div class="earlier-call">
      <p>
        <strong>{name}</strong>
        {originalTask !== undefined && ` in the original task ${originalTask}`}: {outcome}.
        {isEqual && <span class="warning"> It has the same input.</span>}
      </p>
      {(input ?? result) !== undefined && <Value exact value={omitUndefined({ input, result })} />}
    </div>
  );
}

export function Advice({ card: { advice } }: { readonly card: QuestionCard }): JSX.Element | null {
  if (advice.length === 0) return null;
  return (
    <details class="advice">
      <summary>For developers</summary>
      {advice.map((text) => (
        <p key={text}>
          <Commands text={text} />
        </p>
      ))}
    </details>
  );
}
