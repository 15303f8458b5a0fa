/** One task: its plan, its log, and what it needs from a person, at any moment. */
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import type { TaskLineage } from '../../../../client/task/task-lineage';
import { countOf } from '../../../../core/count-of';
import { openQuestions } from '../../../../core/task/details';
import { needsResume } from '../../../../core/task/saga-resume';
import { type TaskState, isOpen, mayBeCancelled } from '../../../../core/task/state';
import { usageOf } from '../../../../core/task/usage';
import type { TimelineSpan } from '../../../../core/timeline/span';
import { duration } from '../../../../format/units';
import { formatUsage } from '../../../../format/usage';
import type { TaskFacts } from '../../api';
import { call } from '../data/call';
import { go, taskPath } from '../data/route';
import type { TaskModel } from '../data/task-model';
import { useTask } from '../data/use-task';
import { useNow } from '../data/use-now';
import { Action } from '../parts/action';
import { CancelButton } from '../parts/cancel-button';
import { ComparePanel } from '../parts/compare-panel';
import { Failure } from '../parts/failure';
import { ForkDialog } from '../parts/fork-dialog';
import { LogList } from '../parts/log-list';
import { OverviewPanel } from '../parts/overview-panel';
import { PlanGraph } from '../parts/plan-graph';
import { QuestionCard } from '../parts/question-card';
import { ResumeDialog } from '../parts/resume-dialog';
import { StepPanel } from '../parts/step-panel';
import { TaskTitle } from '../parts/task-title';
import { TimeBar } from '../parts/time-bar';
import { Badge, summaryLook, taskLook } from '../parts/tone';
import { Trail } from '../parts/trail';
import { hasSaves } from '../../../../core/task/saves';
import { isTurn } from '../../../../core/thread/turn-of-task';
import { UndoList } from '../parts/undo-list';
import { openWaits } from '../../../../core/delegation/call-format';
import { MessageCard } from '../parts/message-card';
import { Timeline } from '../parts/timeline';
import { UndoButton } from '../parts/undo-button';
import { Link } from '../parts/link';

const TABS = { log: 'Log', timeline: 'Timeline', undo: 'Undo', compare: 'Compare' } as const;
type Tab = keyof typeof TABS;

interface TaskViewProps {
  readonly id: string;
  readonly facts: TaskFacts;
}

export function TaskView({ id, facts }: TaskViewProps): JSX.Element {
  const model = useTask(id);
  const [at, setAt] = useState<number>();
  const [selected, setSelected] = useState<string>();
  const [span, setSpan] = useState<TimelineSpan>();
  const selectSpan = (chosen: TimelineSpan): void => {
    setSpan(chosen);
    setSelected(chosen.step);
  };
  const [tab, setTab] = useState<Tab>('log');
  const shown = Math.min(at ?? model.events.length, model.events.length);
  const live = at === undefined;
  const state = model.at(shown);
  if (model.events.length === 0) {
    if (model.error !== undefined) return <Failure failure={model.error} />;
    return <p class="faint">Reading the log of {id}…</p>;
  }
  const relatives = idsOf(facts.family).filter((one) => one !== id);
  const questions = live && isOpen(state.phase) ? openQuestions(state) : [];
  const waits = live && facts.row === undefined ? openWaits(state) : [];
  return (
    <main class="task">
      <Head id={id} model={model} state={state} facts={facts} at={shown} selected={selected} live={live} />
      {model.error !== undefined && <Failure failure={model.error} />}
      {questions.map((question) => (
        <QuestionCard key={`${question.step} ${question.kind}`} task={id} question={question} />
      ))}
      {waits.map(
        ({ message, until }) =>
          message !== undefined && <MessageCard key={message} model={model} name={message} until={until} />,
      )}
      <div class="columns">
        <div class="main">
          {state.plan === undefined ? (
            <p class="faint">There is no plan yet.</p>
          ) : (
            <PlanGraph
              state={state}
              pending={live ? model.pending : []}
              selected={selected}
              onSelect={setSelected}
            />
          )}
          <div class="tabs" role="tablist">
            {(Object.keys(TABS) as Tab[]).map((one) => (
              <button
                key={one}
                type="button"
                role="tab"
                aria-selected={one === tab}
                onClick={() => setTab(one)}
              >
                {TABS[one]}
              </button>
            ))}
          </div>
          <div role="tabpanel" tabIndex={0}>
            {tab === 'log' && (
              <LogList
                events={model.events}
                words={model.words}
                at={shown}
                step={selected}
                onChange={setAt}
              />
            )}
            {tab === 'timeline' && (
              <Timeline model={model} at={shown} selected={selected} onSelect={selectSpan} />
            )}
            {tab === 'undo' && <UndoList events={model.events.slice(0, shown)} onSelect={setSelected} />}
            {tab === 'compare' && <ComparePanel model={model} at={shown} relatives={relatives} />}
          </div>
        </div>
        {tab !== 'compare' &&
          (selected === undefined ? (
            <OverviewPanel model={model} state={state} live={live} />
          ) : (
            <StepPanel
              key={selected}
              model={model}
              state={state}
              step={selected}
              span={span?.step === selected ? span : undefined}
              live={live}
              onSelect={setSelected}
              onClose={() => setSelected(undefined)}
            />
          ))}
      </div>
      <TimeBar events={model.events} at={at} onChange={setAt} />
    </main>
  );
}

function idsOf({ id, children }: TaskLineage): string[] {
  return [id, ...children.flatMap(idsOf)];
}

function cancelEffect(state: TaskState): string {
  const undone = countOf(state.stack?.length ?? 0, 'step');
  return state.stack === undefined || state.stack.length === 0
    ? 'Running agents are asked to stop. Completed steps stay as they are.'
    : `Running agents are asked to stop, and ${undone} that can be undone will be undone.`;
}

interface HeadProps {
  readonly id: string;
  readonly model: TaskModel;
  readonly state: TaskState;
  readonly facts: TaskFacts;
  readonly at: number;
  readonly selected: string | undefined;
  readonly live: boolean;
}

function Head({ id, model, state, facts, at, selected, live }: HeadProps): JSX.Element {
  const now = useNow(live && !model.ended);
  const [dialog, setDialog] = useState<'fork' | 'resume'>();
  const began = model.events[0]?.time ?? now;
  const until = live && !model.ended ? now : (model.events[at - 1]?.time ?? began);
  const { phase } = state;
  const overBudget = phase.kind === 'failed' && phase.failure.short !== undefined;
  const isOfBatch = facts.row !== undefined || state.row !== undefined;
  const mayBeUndone =
    phase.kind === 'completed' &&
    (state.stack || hasSaves(state) || isTurn(id)) &&
    !state.takenBack &&
    !facts.undo &&
    !isOfBatch;
  const usage = usageOf(state);
  const close = (): void => setDialog(undefined);
  return (
    <header class="head">
      <Trail id={id} thread={facts.thread} />
      <TaskTitle id={id} origin={facts.family.id} state={state} />
      <p>
        {live && facts.row && isOpen(state.phase) ? (
          <Badge tone="idle" text="not ended" />
        ) : live && facts.undo !== undefined ? (
          <Link to={taskPath(facts.undo.id)}>
            <Badge {...summaryLook({ status: 'completed', undo: facts.undo.status })} />
          </Link>
        ) : (
          <Badge {...taskLook(state)} />
        )}
        <span class="faint">
          {duration(Math.max(0, until - began))}
          {usage.length > 0 && ` · ${formatUsage(usage)}`}
          {state.tenant !== undefined && ` · tenant ${state.tenant}`}
        </span>
        {facts.webUi !== undefined && (
          <a href={facts.webUi} target="_blank" rel="noreferrer">
            Open in Temporal
          </a>
        )}
      </p>
      <div class="actions">
        {live && facts.row === undefined && mayBeCancelled(state) && (
          <CancelButton id={id} effect={cancelEffect(state)} />
        )}
        {live && mayBeUndone && <UndoButton id={id} onStart={(undo) => go(taskPath(undo))} />}
        {live && overBudget && (
          <button type="button" class="primary" onClick={() => setDialog('resume')}>
            Resume with a larger budget
          </button>
        )}
        {live && phase.kind === 'terminated' && needsResume(state) && (
          <Action
            kind="primary"
            run={async () => {
              const resumed = await call('resume', { id });
              go(taskPath(resumed.id));
            }}
          >
            Complete or undo its steps
          </Action>
        )}
        {state.plan !== undefined &&
          state.own === undefined &&
          !state.takenBack &&
          facts.row === undefined && (
            <button type="button" onClick={() => setDialog('fork')}>
              Fork from here
            </button>
          )}
      </div>
      {dialog === 'fork' && (
        <ForkDialog id={id} state={state} number={at} selected={selected} onClose={close} />
      )}
      {dialog === 'resume' && <ResumeDialog id={id} state={state} onClose={close} />}
    </header>
  );
}
