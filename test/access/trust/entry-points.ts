/**
 * The row of each feature that can carry text, or `null` if it carries none. A new kind of step, function of `run`,
 * option of a delegate or leader agent fails `npm run typecheck` until it is listed here.
 */
import type { LeaderAgent } from '../../../src/activities/election/roster';
import type { RunContext } from '../../../src/activities/run/run-context';
import type { InternalStepFields } from '../../../src/core/delegation/types';
import type { ScopeFields } from '../../../src/core/task/task-scope';
import type { Delegate } from '../../../src/models/delegation/delegates';
import type { PATHS } from './paths';

type Rows<Feature extends string> = Record<Feature, keyof typeof PATHS | null>;

export const STEP_FIELDS: Rows<keyof InternalStepFields> = {
  call: '`call` in `act`',
  run: "a called task's input",
  wait: '`receive` in `run`',
  map: 'the items of a `map`',
  conversation: 'a handoff',
  workspace: 'a workspace',
  callerChanges: 'knowledge',
  storedInput: null,
};

export const RUN_FUNCTIONS: Rows<Exclude<keyof RunContext, keyof ScopeFields>> = {
  call: '`call` in `run`',
  map: 'the outcomes of a `map`',
  ask: '`ask` in `run`',
  receive: '`receive` in `run`',
  sleep: null,
  now: null,
  random: null,
  stream: null,
};

export const DELEGATE_OPTIONS: Rows<keyof Delegate> = {
  agent: "a delegate's input",
  onFailure: 'a failure and its account',
  approval: 'a refused delegate',
  remembers: '`remembers`',
  background: "a job's input",
  allowWritesAfterUntrusted: "a job's input",
  policy: "a replacement's input",
  trusted: null,
  showActivity: null,
  repeatable: null,
};

export const LEADER_AGENTS: Rows<LeaderAgent> = {
  planner: 'a planner',
  assigner: 'an assigner',
  arbiter: "an arbiter's ballots",
  aggregator: 'an aggregator',
};
