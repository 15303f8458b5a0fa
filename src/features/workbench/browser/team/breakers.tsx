import type { JSX } from 'preact';
import type { BreakerStatus } from '../../../../client/breaker/breakers';
import type { BreakerCommandKind } from '../../../../core/breaker/report';
import { NEXT, formatProbe, stateWord, whyLine } from '../../../../format/breaker';
import { change } from '../data/call';
import type { Polled } from '../data/use-polled';
import { Action } from '../parts/action';
import { Failure } from '../parts/failure';
import { Badge, type Tone } from '../parts/tone';
import { Section } from './section';

export const BREAKER_TONES = {
  closed: 'done',
  open: 'bad',
  halfOpen: 'busy',
  isolated: 'stopped',
} as const satisfies Record<BreakerStatus['kind'], Tone>;

export function Breakers({ polled }: { readonly polled: Polled<readonly BreakerStatus[]> }): JSX.Element {
  const { value: breakers, error, reload } = polled;
  const operate = async (idempotencyKey: string, key: string, how: BreakerCommandKind): Promise<void> => {
    await change('operate', idempotencyKey, { key, how, note: 'from the workbench' });
    reload();
  };
  return (
    <Section title="Circuit breakers">
      {error !== undefined && <Failure failure={error} />}
      {breakers?.length === 0 && (
        <p class="faint">None is in use. One appears after the first failed or slow call.</p>
      )}
      <ul class="breakers">
        {breakers?.map((breaker) => {
          const { key, kind, refused, state } = breaker;
          return (
            <li key={key}>
              <Badge tone={BREAKER_TONES[kind]} text={stateWord(breaker)} /> <strong>{key}</strong>
              <p>
                {whyLine(breaker)}
                <span class="faint">
                  {kind === 'closed' ? '' : ` · next probe: ${formatProbe(breaker)}`}
                  {refused > 0 && ` · ${refused} refused`}
                </span>
              </p>
              {state.phase.kind === 'closed' && <RecentCalls window={state.phase.window} />}
              <div class="actions">
                {NEXT[kind].map(([how, effect]) => (
                  <Action key={how} run={(idempotencyKey) => operate(idempotencyKey, key, how)}>
                    {how} <small>{effect}</small>
                  </Action>
                ))}
              </div>
            </li>
          );
        })}
      </ul>
    </Section>
  );
}

interface RecentCallsProps {
  readonly window: { readonly calls: number; readonly failures: number; readonly slow: number };
}

function RecentCalls({ window: { calls, failures, slow } }: RecentCallsProps): JSX.Element {
  return (
    <p class="faint">
      Recent calls: {calls}, of which {failures} failed and {slow} were slow
    </p>
  );
}
