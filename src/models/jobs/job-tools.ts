/** The tools with which a model starts, lists and cancels the background jobs of its thread. */
import type { AgentContext } from '../../activities/agent-context';
import { readAttemptState } from '../../activities/attempt/attempt-state';
import type { AnyAgent } from '../../activities/define-agent';
import type { JobAccess } from '../../activities/job-access';
import { withToolInputCheck } from '../../activities/definition/model-agent-mark';
import { CadreError } from '../../core/errors/failures';
import { valueAt } from '../../core/values/json';
import { omitUndefined } from '../../core/values/omit-undefined';
import type { StoredFolder } from '../../core/values/stored-folder';
import { isOpenJob } from '../../core/thread/job-status';
import { isTurn } from '../../core/thread/turn-of-task';
import { TurnRecords } from '../../storage/thread/thread-store';
import { aiSdk } from '../ai-sdk';
import { type AnyTools, type SdkTool, toAiTool } from '../tools/model-tools';
import { type ToolCompensation, makeToolAgent } from '../tools/tool-step';
import type { ToolContext, ToolOptions } from '../tools/tool-types';
import {
  CANCEL_JOB,
  type Delegate,
  type Delegates,
  LIST_JOBS,
  isAgent,
  listGatedDelegates,
} from '../delegation/delegates';
import { toolInput } from '../delegation/tool-input';
import { fixedWording, wording } from '../../util/wording';

type Workspace = { readonly version: StoredFolder } | undefined;

interface OpenedJobs {
  readonly tools: AnyTools;
  readonly steps?: ReadonlyMap<string, AnyAgent>;
  /** The jobs that cannot start in this turn, because it answers a notice. */
  readonly paused?: readonly string[];
}

const ENDED_JOBS_LISTED = 50;
const TAKE_BACK: ToolCompensation = {
  compensate: ({ action }, context) => accessOf(context).takeBack(context, action),
};

export class JobTools {
  /** The agents that run the starts as steps, by tool. */
  readonly steps = new Map<string, AnyAgent>();
  private readonly jobs: readonly (readonly [string, Delegate])[];

  constructor(
    private readonly owner: string,
    delegates: Delegates,
  ) {
    this.jobs = [...delegates].filter(([, { background }]) => background);
    const gated = listGatedDelegates(delegates);
    const rights = { ...TAKE_BACK, trusted: true };
    for (const [tool, job] of this.jobs) {
      const step = makeToolAgent({ name: owner }, tool, rights, () =>
        toAiTool(makeStartTool(job, undefined, gated)),
      );
      // The compensation does not read the input, which lacks the caller's workspace.
      this.steps.set(
        tool,
        withToolInputCheck(step, () => Promise.resolve()),
      );
    }
  }

  /** Returns the tools of one conversation. A start that is refused needs no step, and asks no person. */
  async open(context: AgentContext, workspace: Workspace): Promise<OpenedJobs | undefined> {
    if (this.jobs.length === 0) return undefined;
    const makeStarts = (refuse?: (name: string) => Error): AnyTools =>
      Object.fromEntries(
        this.jobs.map(([tool, job]) => [
          tool,
          {
            ...makeStartTool(job, workspace ?? workspaceOf(context)),
            ...(refuse && { effect: 'read', execute: () => Promise.reject(refuse(job.agent.name)) }),
          },
        ]),
      );
    if (!isTurn(context.task)) return { tools: makeStarts((name) => outsideThread(this.owner, name)) };
    const sent = await new TurnRecords(context.artifacts, context.task).message.read();
    if (sent?.notice)
      return { tools: { ...makeStarts(afterNotice), ...makeControls() }, paused: [...this.steps.keys()] };
    return { tools: { ...makeStarts(), ...makeControls(listExempt(this.jobs)) }, steps: this.steps };
  }
}

/** Returns the tools that an agent with these delegates has in a turn that answers a user. */
export function listJobTools(delegates: Delegates): Record<string, SdkTool> {
  const jobs = [...delegates].filter(([, { background }]) => background);
  if (jobs.length === 0) return {};
  const starts = jobs.map(([tool, job]) => [tool, makeStartTool(job)] as const);
  return { ...Object.fromEntries(starts), ...makeControls(listExempt(jobs)) };
}

/** Returns the names of the jobs if the trust rule skips all of them. */
function listExempt(jobs: readonly (readonly [string, Delegate])[]): string[] | undefined {
  const areExempt = jobs.every(([, job]) => job.allowWritesAfterUntrusted);
  return areExempt ? jobs.map(([, { agent }]) => agent.name) : undefined;
}

function makeStartTool(
  { agent, approval, policy, trusted, allowWritesAfterUntrusted, repeatable }: Delegate,
  workspace?: Workspace,
  gatedAgents: readonly string[] = [],
): SdkTool {
  return {
    description: fixedWording(
      `${agent.description}\nRuns as a background job, and returns its id at once. A notice in a later turn reports its end, so do not wait for it.`,
      { job: agent.description },
    ),
    inputSchema: toolInput(agent, false, workspace).inputSchema,
    ...omitUndefined({ allowWritesAfterUntrusted, repeatable }),
    trusted: true,
    execute: async (given, { cadre: context }: ToolOptions) => ({
      job: await accessOf(context).start(context, {
        kind: isAgent(agent) ? 'agent' : 'task',
        name: agent.name,
        input: toolInput(agent, false, workspaceOf(context)).inputOf(given),
        ...omitUndefined({ approval, policy, trusted }),
        ...(gatedAgents.length > 0 && { gatedAgents }),
      }),
    }),
  };
}

/** `exempt`: if present, the trust rule skips cancellations, and only jobs with these names can be cancelled. */
function makeControls(exempt?: readonly string[]): Record<string, SdkTool> {
  const { jsonSchema } = aiSdk();
  return {
    [LIST_JOBS]: {
      description: fixedWording(
        'Lists the background jobs of this conversation with their status, oldest first.',
      ),
      inputSchema: jsonSchema({ type: 'object', properties: {} }),
      effect: 'read',
      trusted: true,
      execute: async (_given, { cadre: context }: ToolOptions) =>
        (await accessOf(context).list(context))
          .filter((job, index, all) => isOpenJob(job) || index >= all.length - ENDED_JOBS_LISTED)
          .map(({ id, name, status }) => ({ job: id, name, status })),
    },
    [CANCEL_JOB]: {
      description: fixedWording('Cancels a background job of this conversation.'),
      inputSchema: jsonSchema({
        type: 'object',
        properties: { job: { type: 'string', description: fixedWording('The id of the job') } },
        required: ['job'],
      }),
      trusted: true,
      ...(exempt && { allowWritesAfterUntrusted: true }),
      execute: async (given, { cadre: context }: ToolOptions) => {
        const id = String(valueAt(given, ['job']));
        const listed = exempt && (await accessOf(context).list(context)).find((one) => one.id === id);
        if (listed && !exempt?.includes(listed.name))
          throw new Error(`The job ${listed.name} belongs to another agent, so you cannot cancel it.`);
        const job = exempt && !listed ? undefined : await accessOf(context).cancel(context, id);
        if (job === undefined)
          throw new Error(`Expected \`job\` to be the id of a job of this conversation. Call ${LIST_JOBS}.`);
        if (!isOpenJob(job)) throw new Error(`The job has already ended. Its status is ${job.status}.`);
        return wording('The cancellation is requested. A notice will report the end of the job.', {
          outcome: 'cancelled',
        });
      },
    },
  };
}

function workspaceOf({ workspace }: ToolContext): Workspace {
  return workspace && { version: workspace };
}

function accessOf(context: ToolContext): JobAccess {
  const { jobs } = readAttemptState(context as AgentContext);
  if (jobs === undefined) throw new CadreError('CallInvalid', 'Background jobs need a worker with a server');
  return jobs;
}

function outsideThread(owner: string, name: string): Error {
  return new CadreError(
    'CallInvalid',
    `The agent "${owner}" cannot start "${name}" with \`background\` outside a thread. Use \`call\`, or list it in \`agents\` without \`background\`. For a lead that keeps working while its delegates run, see examples/patterns/working-lead.ts`,
  );
}

function afterNotice(name: string): Error {
  return new Error(
    wording(`The job ${name} did not start, because the answer to a notice starts no jobs. Ask the user.`, {
      refusedBy: 'notice',
    }),
  );
}
