/** The recorded calls of a step: the selected one with its conversation, and the list of all. */
import type { JSX } from 'preact';
import type { StepCall } from '../../../../client/task/step-calls';
import { classifyCall, labelOutcome } from '../../../../core/delegation/classify-call';
import { countOf } from '../../../../core/text/count-of';
import { isRecord } from '../../../../core/values/json';
import { isStoredFolder } from '../../../../core/values/stored-folder';
import { duration } from '../../../../format/units';
import { formatUsage } from '../../../../format/usage';
import { jsonOrText } from '../data/schema-fields';
import type { Trace } from '../data/use-trace';
import { CallMessages } from './call-messages';
import { CallResult } from './call-result';
import { Value } from './value';

interface SelectedCallProps {
  readonly id: string;
  readonly step: string;
  readonly trace: Trace;
  readonly onTry: (call: number) => void;
}

export function SelectedCall({
  id,
  step,
  trace: { calls, call, chosen },
  onTry,
}: SelectedCallProps): JSX.Element | null {
  if (calls === undefined) return null;
  if (call === undefined)
    return chosen?.call === undefined ? null : (
      <p class="warning">The current agent of this step has no such call.</p>
    );
  const { kind, name, number, result } = call;
  const index = calls.indexOf(call);
  return (
    <section key={call.key} class="call" aria-label="Selected call">
      <header>
        <h3>{kind === 'tool' ? `Tool ${name}` : `Model call ${number ?? ''}`}</h3>
        <span class="faint">{[...(kind === 'model' ? [name] : []), ...describeCall(call)].join(' · ')}</span>
        {number !== undefined && (
          <button type="button" onClick={() => onTry(number)}>
            Try this call again
          </button>
        )}
      </header>
      {kind === 'tool' && <ToolInputs name={name} earlier={calls.slice(0, index)} />}
      {result !== undefined && (
        <div class="call-answer">
          <h4>{kind === 'model' ? 'Answer' : 'Result'}</h4>
          <CallResult kind={kind} result={result} />
        </div>
      )}
      {kind === 'model' && (
        <>
          <h4>Conversation that the model got</h4>
          <CallMessages id={id} step={step} index={index} />
        </>
      )}
    </section>
  );
}

/** The record of a tool has no input, so this shows what the model's previous answer asked of the tool. */
function ToolInputs({
  name,
  earlier,
}: {
  readonly name: string;
  readonly earlier: readonly StepCall[];
}): JSX.Element | null {
  const answer = earlier.findLast(({ kind }) => kind === 'model')?.result;
  const inputs = [isRecord(answer) ? answer['content'] : []]
    .flat()
    .filter(isRecord)
    .filter(({ type, toolName }) => type === 'tool-call' && toolName === name)
    .map(({ input }) => (typeof input === 'string' ? jsonOrText(input) : input));
  if (inputs.length === 0) return null;
  return (
    <>
      <h4>{inputs.length === 1 ? 'Input from the model' : `Inputs of ${inputs.length} parallel calls`}</h4>
      <Value value={inputs.length === 1 ? inputs[0] : inputs} />
    </>
  );
}

export function CallList({
  trace: { step, calls = [], select },
}: {
  readonly trace: Trace;
}): JSX.Element | null {
  if (calls.length === 0) return null;
  return (
    <details>
      <summary>{countOf(calls.length, 'recorded call')}</summary>
      <ol class="calls">
        {calls.map((call) => (
          <li key={call.key}>
            <button type="button" class="quiet" onClick={() => select({ step, call: call.key })}>
              {[call.name, ...describeCall(call)].join(' · ')}
            </button>
          </li>
        ))}
      </ol>
    </details>
  );
}

function describeOutcome({ result, notRun }: StepCall): string[] {
  if (result === undefined) return [notRun ? 'not run' : 'no result'];
  const label = labelOutcome(classifyCall({ result }));
  return label === undefined ? [] : [label];
}

function describeCall(call: StepCall): string[] {
  const { try: number, result, usage, duration: ms, voter } = call;
  return [
    ...(voter === undefined ? [] : [`by ${voter}`]),
    ...(number > 1 ? [`try ${number}`] : []),
    ...describeOutcome(call),
    ...(isRecord(result) && isStoredFolder(result['workspaceBefore']) ? ['changed files'] : []),
    ...(usage === undefined ? [] : [formatUsage([usage])]),
    ...(ms === undefined ? [] : [duration(ms)]),
  ];
}
