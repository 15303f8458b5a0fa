/** One task: what its agents did, its log, and what it needs from a person, at any moment. */
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { countOf } from '../../../../core/text/count-of';
import { openQuestions } from '../../../../core/task/details';
import { needsResume } from '../../../../core/saga/saga-resume';
import { type TaskState, agentOf, isOpen, mayBeCancelled, planStep } from '../../../../core/event-log/state';
import { usageOf } from '../../../../core/task/usage';
import { duration } from '../../../../format/units';
import { formatUsage } from '../../../../format/usage';
import type { TaskFacts } from '../../api';
import { change } from '../data/call';
import { listResumes } from '../data/lineage';
import { go, taskPath } from '../data/route';
import type { TaskModel } from '../data/task-model';
import { useKept } from '../data/use-kept';
import { useTask } from '../data/use-task';
import { useUndo } from '../data/use-undo';
import { useNow } from '../data/use-now';
import { Action } from '../parts/action';
import { CancelButton } from '../parts/cancel-button';
import { ComparePanel } from '../parts/compare-panel';
import { Failure } from '../parts/failure';
import { ForkDialog } from '../parts/fork-dialog';
import { LogList } from '../parts/log-list';
import { OverviewPanel } from '../parts/overview-panel';
import { PlanGraph } from '../parts/plan-graph';
import { TaskQuestions } from '../parts/task-questions';
import { ResumeDialog } from '../parts/resume-dialog';
import { SkippedUndos } from '../parts/skipped-undos';
import { StepPanel } from '../parts/step-panel';
import { TaskTitle } from '../parts/task-title';
import { TimeBar } from '../parts/time-bar';
import { Badge, summaryLook, taskLook } from '../parts/tone';
import { Trail } from '../parts/trail';
import { hasSaves } from '../../../../core/crdt/saving/saves';
import { isTurn } from '../../../../core/thread/turn-of-task';
import { UndoList } from '../parts/undo-list';
import { openWaits } from '../../../../core/delegation/call-format';
import { MessageCard } from '../parts/message-card';
import { TeamList, listFirstSteps } from '../parts/team-list';
import { isTeamwork } from '../../../../format/team';
import { Timeline } from '../parts/timeline';
import { UndoButton } from '../parts/undo-button';
import { Link } from '../parts/link';
import type { CallRef } from '../../../rehearsal/call/types';
import { useTrace } from '../data/use-trace';
import { TryDialog } from '../try/try-dialog';
import { omitUndefined } from '../../../../core/values/omit-undefined';
import { listUnsettled } from '../../../../core/saga/compensation-stack';
import { placeErrors, readTaskFailure } from '../../../../format/error-places';
import { TaskFailure } from '../parts/run-failure';
import { TaskWarnings } from '../parts/task-warnings';
import { BoardList } from '../parts/board-list';

const TABS = {
  team: 'Agents',
  timeline: 'Timeline',
  log: 'Log',
  board: 'Board',
  undo: 'Undo',
  compare: 'Compare',
} as const;
type Tab = keyof typeof TABS;

interface TaskViewProps {
  readonly id: string;
  readonly facts: TaskFacts;
}

export function TaskView({ id, facts }: TaskViewProps): JSX.Element {
  const model = useTask(id);
  const [at, setAt] = useState<number>();
  const [chosenTab, setTab] = useKept<Tab | undefined>(`tab ${id}`, undefined);
  const [wantsGraph, setWantsGraph] = useKept<boolean | undefined>(`graph ${id}`, undefined);
  const [tried, setTried] = useState<CallRef>();
  const shown = Math.min(at ?? model.events.length, model.events.length);
  const live = at === undefined;
  const { state, undoEvents } = useUndo(model.at(shown), live ? facts.undo?.id : undefined);
  const trace = useTrace(model, state, live);
  // The slider must not change the tab, so the latest state decides.
  const tab = chosenTab ?? (isTeamwork(model.latest) ? 'team' : 'timeline');
  if (model.events.length === 0) {
    if (model.error !== undefined) return <Failure failure={model.error} />;
    return <p class="faint">Reading the log of {id}…</p>;
  }
  const questions = live && isOpen(state.phase) ? openQuestions(state) : [];
  const waits = live && facts.row === undefined ? openWaits(state) : [];
  const { step } = trace;
  const selected = trace.chosen?.step;
  const setSelected = (one: string | undefined): void => trace.select({ step: one });
  const hasModels = usageOf(state).length > 0 || trace.rows.some(({ span }) => span.kind === 'model');
  // The timeline lacks the steps of a plan that have not started.
  const hasPlan = (state.plan?.steps ?? []).filter((one) => one.call === undefined).length > 1;
  const showsGraph = wantsGraph ?? (hasPlan || !hasModels);
  const decisions = questions.filter((question) => question.kind === 'parked');
  const tabs = (Object.keys(TABS) as Tab[]).filter((one) => one !== 'board' || model.latest.board);
  const hasPanel = tab !== 'compare';
  const places = placeErrors(state, {
    cards: decisions.filter(({ undoing }) => !undoing).map((question) => question.step),
    panel: hasPanel ? step : undefined,
    rows: tab === 'team' ? listFirstSteps(state) : [],
  });
  // The card of a decision shows the failure itself.
  const isOnCard = decisions.some(({ failure }) => failure.message === readTaskFailure(state)?.message);
  const taskFailure = !isOnCard && (
    <TaskFailure model={model} state={state} places={places} onSelect={setSelected} />
  );
  const error = model.error ?? trace.error;
  return (
    <main class="task">
      <Head
        id={id}
        model={model}
        state={model.at(shown)}
        facts={facts}
        at={shown}
        selected={selected}
        live={live}
      />
      {error !== undefined && <Failure failure={error} />}
      {(step !== undefined || !hasPanel) && taskFailure}
      <TaskWarnings state={model.at(shown)} />
      <SkippedUndos state={state} />
      <TaskQuestions id={id} state={state} questions={questions} />
      {waits.map(
        ({ message, until }) =>
          message !== undefined && <MessageCard key={message} model={model} name={message} until={until} />,
      )}
      <div class={hasModels ? 'columns with-conversation' : 'columns'}>
        <div class="main">
          {state.plan === undefined ? (
            <p class="faint">There is no plan yet.</p>
          ) : (
            showsGraph && (
              <PlanGraph
                state={state}
                pending={live ? model.pending : []}
                selected={selected}
                onSelect={setSelected}
              />
            )
          )}
          <div class="tab-row">
            <div class="tabs" role="tablist">
              {tabs.map((one) => (
                <button
                  key={one}
                  type="button"
                  role="tab"
                  aria-selected={one === tab}
                  onClick={() => setTab(one)}
                >
                  {TABS[one]}
                  {one === 'board' && ` (${state.board?.length ?? 0})`}
                </button>
              ))}
            </div>
            <label>
              <input type="checkbox" checked={showsGraph} onChange={() => setWantsGraph(!showsGraph)} /> Graph
            </label>
          </div>
          {/* The first delegate of a running task must not change the tab that a person uses. */}
          <div role="tabpanel" tabIndex={0} onFocusIn={() => setTab(tab)}>
            {tab === 'team' && (
              <TeamList model={model} state={state} places={places} at={shown} trace={trace} />
            )}
            {tab === 'log' && (
              <LogList
                id={id}
                events={model.events}
                words={model.words}
                at={shown}
                step={selected}
                onChange={setAt}
              />
            )}
            {tab === 'timeline' && (
              <Timeline model={model} state={state} places={places} at={shown} trace={trace} />
            )}
            {tab === 'board' && <BoardList state={state} onSelect={setSelected} />}
            {tab === 'undo' && (
              <UndoList
                state={state}
                places={places}
                events={model.events.slice(0, shown)}
                undoEvents={undoEvents}
                onSelect={setSelected}
              />
            )}
            {tab === 'compare' && <ComparePanel model={model} at={shown} family={facts.family} />}
          </div>
        </div>
        {hasPanel &&
          (step === undefined ? (
            <OverviewPanel model={model} state={state} live={live}>
              {taskFailure}
            </OverviewPanel>
          ) : (
            <StepPanel
              key={step}
              model={model}
              state={state}
              step={step}
              trace={trace}
              places={places}
              live={live}
              onTry={(number) => setTried(referToCall(model, step, number))}
            />
          ))}
      </div>
      {tried !== undefined && <TryDialog tried={tried} onClose={() => setTried(undefined)} />}
      <TimeBar events={model.events} at={at} onChange={setAt} />
    </main>
  );
}

/** Names the agent too, because a step that changed its agent has several calls with the same number. */
function referToCall(model: TaskModel, step: string, number: number): CallRef {
  const state = model.at(model.events.length);
  const planned = planStep(state, step);
  return {
    task: model.id,
    step,
    call: number,
    ...omitUndefined({ agent: planned && agentOf(state, planned) }),
  };
}

function cancelEffect(state: TaskState): string {
  const { length } = listUnsettled(state);
  const undone = countOf(length, 'step');
  return length === 0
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
    (listUnsettled(state).length > 0 || hasSaves(state) || isTurn(id)) &&
    !state.takenBack &&
    !facts.undo &&
    !isOfBatch;
  const [resume] = listResumes(facts.family, id).filter(({ undoes }) => !undoes);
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
            <Badge
              {...summaryLook({
                status: 'completed',
                undo: facts.undo.status,
                ...omitUndefined({ undone: facts.undone }),
              })}
            />
          </Link>
        ) : (
          <Badge {...taskLook(state)} />
        )}
        {resume !== undefined && <span>resumed as {resume.id}</span>}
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
        {resume !== undefined && (
          <Link to={taskPath(resume.id)} class="button primary">
            Open the resumed task
          </Link>
        )}
        {live && !resume && overBudget && (
          <button type="button" class="primary" onClick={() => setDialog('resume')}>
            Resume with a larger budget
          </button>
        )}
        {live && !resume && phase.kind === 'terminated' && needsResume(state) && (
          <Action
            kind="primary"
            run={async (key) => {
              const resumed = await change('resume', key, { id });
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
        <ForkDialog
          id={id}
          state={state}
          latest={model.latest}
          number={at}
          selected={selected}
          onClose={close}
        />
      )}
      {dialog === 'resume' && <ResumeDialog id={id} state={state} onClose={close} />}
    </header>
  );
}
