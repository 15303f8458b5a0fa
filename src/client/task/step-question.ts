import { inputHash } from '../../core/task/approval';
import { questionHash } from '../../core/task/questions';
import { CadreError } from '../../core/errors/failures';
import type { Step } from '../../core/task/plan';
import { actInput, approvalSubject } from '../../core/task/step-inputs';
import {
  type StepState,
  type TaskState,
  actorOf,
  isOpen,
  planStep,
  stepState,
} from '../../core/event-log/state';
import type { ArtifactStore } from '../../storage/artifact-store';
import { load, loadAll } from '../../storage/stored-values';
import type { TaskDescription } from './task-description';
import { findStepId } from '../../core/naming/display-names';

/** A question of a step to a person: an approval, or a question of its agent. */
export type StepQuestion = ApprovalQuestion | AgentQuestion;

/** A question that the agent of a step asks. */
export interface AgentQuestion {
  readonly kind: 'question';
  readonly step: string;
  readonly agent: string;
  readonly instruction: string;
  /** Name of the question, which is unique in the step. */
  readonly name: string;
  readonly question: string;
  /** Allowed answers. Absent if any text is allowed. */
  readonly options?: readonly string[];
  /** People who may answer. Absent if anyone may. */
  readonly from?: readonly string[];
  /** Additional data for the person who answers. */
  readonly about?: unknown;
  /** Marks the questions that Cadre asks for a tool call. Absent in most other questions, and in old ones. */
  readonly purpose?: 'toolApproval' | 'browserCalls' | 'other';
  /** SHA-256 hash of the question, in hex. */
  readonly hash: string;
  /** Deadline for the answer in ms since 1970. Absent if there is none. */
  readonly until?: number;
}

/** A step that needs the approval of a person. */
export interface ApprovalQuestion {
  readonly kind: 'approval';
  readonly step: string;
  /** Name of the step's agent. */
  readonly agent: string;
  readonly instruction: string;
  /** Input for the agent, which includes the outputs of other steps. */
  readonly input: unknown;
  /** SHA-256 hash of the input, in hex. See `inputHash`. */
  readonly hash: string;
}

/** Returns the question of `step` of a task. Throws NotAsked, ArtifactMissing. */
export async function questionOf(
  { id, state }: Pick<TaskDescription, 'id' | 'state'>,
  name: string,
  artifacts: ArtifactStore,
): Promise<StepQuestion> {
  const step = findStepId(name, state.plan?.steps);
  const asked = stepState(state, step);
  const planned = planStep(state, step);
  if (planned !== undefined && isOpen(state.phase)) {
    const open: OpenQuestion = { id, state, step: planned, artifacts };
    if (asked.kind === 'awaitingApproval') return approvalQuestion(open, asked.hash);
    if (asked.kind === 'asking') return agentQuestion(open, asked);
  }
  const how = planned === undefined ? 'there is no such step' : asked.kind;
  const waiting = isOpen(state.phase) ? stepsThatAsk(state) : [];
  const others = waiting.length === 0 ? '' : ` (steps that wait for an answer: ${waiting.join(', ')})`;
  throw new CadreError('NotAsked', `The step "${step}" of ${id} has no open question: ${how}${others}`);
}

function stepsThatAsk({ steps }: TaskState): string[] {
  return Object.entries(steps).flatMap(([id, { kind }]) =>
    kind === 'awaitingApproval' || kind === 'asking' ? [id] : [],
  );
}

interface OpenQuestion {
  /** Id of the task. */
  readonly id: string;
  readonly state: TaskState;
  readonly step: Step;
  readonly artifacts: ArtifactStore;
}

async function approvalQuestion(
  { id, state, step, artifacts }: OpenQuestion,
  asked: string,
): Promise<ApprovalQuestion> {
  const { agent, outputs, ...given } = approvalSubject(state, step);
  const hash = inputHash({ agent, outputs, ...given });
  if (hash !== asked) throw otherHash(id, step, hash, asked);
  const input = given.storedInput
    ? await load(artifacts, given.storedInput)
    : actInput(given, await loadAll(artifacts, outputs));
  return { kind: 'approval', step: step.id, agent, instruction: given.instruction, input, hash };
}

async function agentQuestion(
  { id, state, step, artifacts }: OpenQuestion,
  asked: StepState & { kind: 'asking' },
): Promise<AgentQuestion> {
  const { kind: _asking, attemptsUsed: _used, checkpoint: _kept, about: stored, hash, ...question } = asked;
  const about = stored === undefined ? {} : { about: await load(artifacts, stored) };
  const known = questionHash({ ...question, ...about });
  if (known !== hash) throw otherHash(id, step, known, hash);
  return {
    kind: 'question',
    step: step.id,
    agent: actorOf(state, step),
    instruction: step.instruction,
    ...question,
    ...about,
    hash,
  };
}

function otherHash(id: string, step: Step, known: string, asked: string): CadreError {
  const message = `Input hash mismatch for step "${step.id}" of ${id}: the question has ${asked}, the stored input has ${known}`;
  return new CadreError('NotAsked', message);
}
