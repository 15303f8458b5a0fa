/** Reads the timeline of a task and the calls of its selected step, and keeps the selection in the address. */
import { useEffect, useMemo, useRef, useState } from 'preact/hooks';
import { causingStep } from '../../../../core/source/causing-step';
import type { TaskState } from '../../../../core/event-log/state';
import { isTeamwork } from '../../../../format/team';
import { type PageError, call } from './call';
import {
  type ListedCall,
  type Selection,
  type TimelineRow,
  chooseFirstStep,
  findCall,
  listCalls,
  listRows,
} from './call-selection';
import { taskPath } from './route';
import type { TaskModel } from './task-model';
import { makeToolSpelling } from './tool-spelling';
import { usePolled } from './use-polled';

/** Interval in ms between two readings of a running task. Calls cause no events. */
const READ_INTERVAL = 3000;

export interface Trace {
  /** Empty until the timeline is read. */
  readonly rows: readonly TimelineRow[];
  /** Puts the recorded name of a tool into the id of its step, for display. */
  readonly spell: (step: string) => string;
  readonly error: PageError | undefined;
  /** The person's selection. Without one, a team shows its overview, and a single agent its last model call. */
  readonly chosen: Selection | undefined;
  readonly step: string | undefined;
  /** The calls of `step`. Undefined until they are read. */
  readonly calls: readonly ListedCall[] | undefined;
  readonly call: ListedCall | undefined;
  readonly select: (selection: Selection) => void;
  /** Keeps the shown step while the task continues, for example because the person types a message to it. */
  readonly hold: () => void;
}

export function useTrace({ id, ended }: TaskModel, state: TaskState, live: boolean): Trace {
  const timeline = usePolled(() => call('timeline', { id }), id, ended ? undefined : READ_INTERVAL);
  const rows = useMemo(() => (timeline.value ? listRows(timeline.value) : []), [timeline.value]);
  const spell = useMemo(() => makeToolSpelling(rows), [rows]);
  const [chosen, select] = useState(readAddress);
  const [held, setHeld] = useState<string>();
  const first = isTeamwork(state) ? undefined : chooseFirstStep(rows, causingStep(state));
  const { step } = chosen ?? { step: live ? (held ?? first) : undefined };

  const read = usePolled(
    async () => (step === undefined ? [] : listCalls(step, await call('calls', { id, step }))),
    step ?? '',
  );
  const progress = rows.flatMap(({ span }) => (span.step === step ? span.outcome : [])).join();
  const readStep = useRef<string | undefined>(undefined);
  useEffect(() => {
    if (step !== undefined && readStep.current === step) read.reload();
    readStep.current = step;
  }, [step, progress]);
  // After an error, the value may belong to the previous step.
  const calls = read.error === undefined ? read.value : undefined;
  const shown = findCall(calls ?? [], chosen?.call);

  const number = typeof chosen?.call === 'string' ? shown?.number : chosen?.call;
  useEffect(() => {
    if (chosen !== undefined) writeAddress(id, chosen.step, number);
  }, [chosen, number]);
  return {
    rows,
    spell,
    error: timeline.error ?? read.error,
    chosen,
    step,
    calls,
    call: shown,
    select,
    hold: () => setHeld(step),
  };
}

function readAddress(): Selection | undefined {
  const query = new URLSearchParams(location.search);
  const step = query.get('step');
  return step === null
    ? undefined
    : { step, call: query.has('call') ? Number(query.get('call')) : undefined };
}

function writeAddress(id: string, step: string | undefined, number: number | undefined): void {
  const path = taskPath(id);
  if (location.pathname !== path) return;
  const query = step === undefined ? '' : `?step=${encodeURIComponent(step)}`;
  history.replaceState(null, '', `${path}${query}${number === undefined ? '' : `&call=${number}`}`);
}
