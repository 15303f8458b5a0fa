/** Formats the status of a cadre. Each part becomes a section with a headline and rows. */
import type { CadreStatus, OpenBreakerStatus } from '../client/status/cadre-status';
import type { Attention, OpenStatus, OpenTask } from '../client/status/open-tasks';
import type { Part } from '../client/status/part';
import type { QueueUse, WorkerStatus, WorkersStatus } from '../client/status/worker-status';
import { type LeaderReport, sleepsWell } from '../client/election/leader';
import { NEXT_DECISION_ELECTS } from '../core/election/details';
import { isGone } from '../client/deployment/queue';
import { BREAKER_WORDS, nextProbeAt, formatWhy } from '../core/breaker/details';
import { oneLine } from '../core/text/one-line';
import { openQuestions, formatQuestion, formatStatus, isAboutUndo } from '../core/task/details';
import { agreementLine } from '../format/agent';
import { breakerCommandLine } from '../format/breaker';
import { count, duration, stamp } from '../cli-kit/output';
import { formatProgress } from '../core/task/progress';
import { displayStep } from '../core/naming/display-names';
import { undoStep } from '../core/event-log/state';

/** One section of a status. Ages have their own fields, because a watch must not report them as changes. */
export interface Section {
  readonly label: string;
  readonly kind: 'ok' | 'warning' | 'unread';
  readonly text: string;
  /** Duration of this state, shown after the text. */
  readonly age?: string;
  readonly rows: readonly Row[];
  /** Advice on how to solve the problem. */
  readonly fix?: string;
  /** Text for a row that has disappeared. Absent if the section does not list all rows. */
  readonly over?: string;
}

interface Row {
  /** Identifies the row, and is part of its first cell. */
  readonly key: string;
  readonly cells: readonly string[];
  readonly age?: string;
}

const GOAL_MAXIMUM_LENGTH = 50;
const WHY_MAXIMUM_LENGTH = 100;

export function sectionsOf(status: CadreStatus): Section[] {
  const { asOf, leader, workers, breakers, agents, open, attention } = status;
  const leads = leader.kind === 'read' ? leader.value.leader?.identity : undefined;
  return [
    section('leader', leader, (value) => leaderSection(value, asOf)),
    section('workers', workers, (value) => workersSection(value, leads)),
    section('breakers', breakers, (value) => breakersSection(value, asOf)),
    section('agents', agents, ({ agents: names, check }) => {
      if (names.length === 0) return { kind: 'ok', text: 'no agent remembers a task yet', rows: [] };
      const text = `${count(names.length, 'agent')}: ${agreementLine(check)}`;
      const fix = check.agree ? {} : { fix: 'See what is missing: cadre knowledge --check' };
      return { kind: check.agree ? 'ok' : 'warning', text, rows: [], ...fix };
    }),
    section('open', open, (value) => openSection(value, asOf)),
    section('person', attention, (value) => attentionSection(value, breakers)),
  ];
}

function section<Value>(
  label: string,
  part: Part<Value>,
  words: (value: Value) => Omit<Section, 'label'>,
): Section {
  if (part.kind === 'read') return { label, ...words(part.value) };
  const text = `could not be read: ${oneLine(part.why, WHY_MAXIMUM_LENGTH)}`;
  return { label, kind: 'unread', text, rows: [] };
}

/** Returns who makes decisions if there is no election. */
export function decidersText(deciders: number): string {
  const whom = ['a function', 'the worker'][deciders] ?? `one of ${deciders} workers`;
  return `no election: Temporal gives each decision to ${whom}`;
}

function leaderSection(report: LeaderReport, now: number): Omit<Section, 'label'> {
  const { leader, term, candidates, deciders } = report;
  if (leader !== undefined) {
    const age = `for ${duration(Math.max(0, now - leader.since))}`;
    return { kind: 'ok', text: `${leader.identity} leads in term ${term}`, age, rows: [] };
  }
  if (deciders !== undefined) return { kind: 'ok', text: decidersText(deciders.length), rows: [] };
  if (sleepsWell(report)) return { kind: 'ok', text: `idle: ${NEXT_DECISION_ELECTS}`, rows: [] };
  const live = candidates.filter(({ identity }) => !isGone(identity));
  const text =
    live.length === 0
      ? 'no leader and no candidates: tasks wait for a plan'
      : `no leader yet; ${count(live.length, 'candidate')}`;
  return {
    kind: 'warning',
    text,
    rows: [],
    ...(live.length === 0 ? { fix: 'Start a candidate with `cadre worker`.' } : {}),
  };
}

/** Descriptions of waiting work, by queue. */
const WAITING = {
  workflows: ['workflow task waits for a worker', 'workflow tasks wait for a worker'],
  agents: ['step waits for a worker', 'steps wait for a worker'],
  pool: ['step of a pool waits for a worker', 'steps of a pool wait for a worker'],
  breakers: ['report to a breaker waits for a worker', 'reports to breakers wait for a worker'],
  leader: ['piece of work waits for a leader', 'pieces of work wait for a leader'],
} as const satisfies Record<Exclude<QueueUse, 'candidates'>, readonly [string, string]>;

function workersSection(
  { workers, waiting, functions }: WorkersStatus,
  leads: string | undefined,
): Omit<Section, 'label'> {
  const live = workers.filter(({ identity }) => !isGone(identity));
  const lacking = (['workflows', 'agents'] as const).filter(
    (role) => functions !== true && !live.some(({ serves }) => serves.includes(role)),
  );
  // The line of the leader already shows that a term waits for a candidate.
  const waits = waiting.flatMap(({ what, backlog }) =>
    what === 'candidates' ? [] : [count(backlog, WAITING[what][0], WAITING[what][1])],
  );
  const lacks = lacking.map((role) => `no worker runs ${role}`);
  const first =
    functions === true
      ? 'functions, which Temporal invokes when there is work'
      : live.length === 0
        ? 'none'
        : count(live.length, 'worker');
  return {
    kind: lacking.length === 0 ? 'ok' : 'warning',
    text: [first, ...(live.length === 0 ? [] : lacks), ...waits].join('; '),
    rows: workers.map((worker) => workerRow(worker, worker.identity === leads)),
    ...(lacking.length === 0 ? {} : { fix: 'Start one with `cadre worker`; `cadre run` starts its own.' }),
    over: 'no longer polls',
  };
}

function workerRow({ identity, serves, age }: WorkerStatus, leads: boolean): Row {
  // The leader itself does not ask for a term.
  const roles = serves.filter(
    (one) => one !== 'breakers' && one !== 'leader' && !(leads && one === 'candidates'),
  );
  const words = roles.map((one) => (one === 'candidates' ? 'candidate' : one));
  const what = isGone(identity)
    ? 'its process has ended'
    : [...(leads ? ['leads'] : []), ...words].join(', ');
  return { key: identity, cells: [identity, what], age: `polled ${duration(age)} ago` };
}

function breakersSection(breakers: readonly OpenBreakerStatus[], now: number): Omit<Section, 'label'> {
  const rows = breakers.map((breaker) => breakerRow(breaker, now));
  const text = breakers.length === 0 ? 'none open' : `${breakers.length} not closed`;
  return { kind: breakers.length === 0 ? 'ok' : 'warning', text, rows, over: 'closed' };
}

function breakerRow({ key, kind, state }: OpenBreakerStatus, now: number): Row {
  if (state === undefined) return { key, cells: [key, BREAKER_WORDS[kind]] };
  const next = nextProbeAt(state, now);
  const probe =
    next === undefined ? '' : next > now ? `next probe in ${duration(next - now)}` : 'next call probes';
  const why = `${BREAKER_WORDS[kind]} since ${stamp(state.phase.since)}: ${oneLine(formatWhy(state, now), WHY_MAXIMUM_LENGTH)}`;
  return { key, cells: [key, why], ...(probe === '' ? {} : { age: probe }) };
}

function openSection({ tasks, sagas, latest }: OpenStatus, now: number): Omit<Section, 'label'> {
  const shown = latest.length < tasks + sagas ? `, the latest ${latest.length}` : '';
  const text =
    tasks + sagas === 0
      ? 'nothing'
      : `${[count(tasks, 'task'), ...(sagas === 0 ? [] : [count(sagas, 'saga')])].join(', ')}${shown}`;
  return {
    kind: 'ok',
    text,
    rows: latest.map((task) => taskRow(task, now)),
    ...(shown === '' ? { over: 'has ended' } : {}),
  };
}

function taskRow({ id, type, goal, startedAt, state }: OpenTask, now: number): Row {
  const progress = state && formatProgress(state);
  const steps = progress === undefined ? '' : `, ${progress}`;
  const stands = state === undefined ? `${type}, not read in time` : `${formatStatus(state)}${steps}`;
  return {
    key: id,
    cells: [id, stands, oneLine(goal, GOAL_MAXIMUM_LENGTH)],
    age: duration(Math.max(0, now - startedAt)),
  };
}

function attentionSection(
  attention: readonly Attention[],
  breakers: CadreStatus['breakers'],
): Omit<Section, 'label'> {
  const isolated = (breakers.kind === 'read' ? breakers.value : []).filter(({ kind }) => kind === 'isolated');
  const rows = [
    ...attention.flatMap(attentionRows),
    ...isolated.map(
      ({ key }): Row => ({
        key: `breaker ${key}`,
        cells: [`breaker ${key}`, 'is isolated', `→ ${breakerCommandLine(key, 'release')}`],
      }),
    ),
  ];
  return {
    kind: rows.length === 0 ? 'ok' : 'warning',
    text: rows.length === 0 ? 'nothing waits for a person' : `${rows.length} to decide`,
    rows,
    over: 'no longer waits for a person',
  };
}

function attentionRows({ id, step, state }: Attention): Row[] {
  const questions = state === undefined ? [] : openQuestions(state);
  if (questions.length === 0) {
    return [
      {
        key: `${id} ${step}`,
        cells: [id, `${displayStep(step)} waits`, `→ npx --no-install cadre show ${id}`],
      },
    ];
  }
  return questions.map((question): Row => {
    const { text, command } = formatQuestion(id, question);
    const cells = [id, oneLine(text, WHY_MAXIMUM_LENGTH), `→ ${command}`];
    return { key: `${id} ${isAboutUndo(question) ? undoStep(question.step) : question.step}`, cells };
  });
}
