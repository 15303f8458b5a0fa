import type { JSX } from 'preact';
import type { ChangedCall } from '../../../../core/delegation/changed-call';
import { displayStep } from '../../../../core/naming/display-names';
import { Value } from './value';

/** Shows the recorded and the new request of each call that a person can accept. */
export function ChangedCalls({ calls }: { readonly calls: readonly ChangedCall[] }): JSX.Element {
  return (
    <>
      {calls.map(({ step, agent, before, now }) => {
        const showsInstruction = before.instruction !== now.instruction;
        return (
          <section key={step}>
            <h3>
              Recorded call {displayStep(step)} ({agent})
            </h3>
            <Value exact value={showsInstruction ? before : before.input} />
            <h3>The code now asks for</h3>
            <Value exact value={showsInstruction ? now : now.input} />
          </section>
        );
      })}
    </>
  );
}
