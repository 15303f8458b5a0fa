/** Options that give a Temporal worker its slots. */
import type { WorkerOptions } from '@temporalio/worker';
import { hasWorkspace, isModelAgent } from '../../activities/definition/model-agent-mark';
import { CadreError } from '../../core/errors/failures';
import { GatedSlots } from '../election/gated-slots';
import { CONCURRENCY, type Settled } from '../worker-options';
import { StepSlots } from './step-slots';

/**
 * Slots for local activities. A local agent keeps its slot while it waits for a budget account, which needs a slot
 * to open. With the SDK's 100 slots, the agents of one task could take them all.
 */
const LOCAL_SLOTS = 10_000;

export function slotOptions({
  agents,
  concurrency,
  lifetime,
  storeGate,
}: Pick<Settled, 'agents' | 'concurrency' | 'lifetime'> &
  Partial<Pick<Settled, 'storeGate'>>): Partial<WorkerOptions> {
  // A function keeps all its polls open, because Temporal invokes another one if a step finds none.
  if (lifetime !== undefined) return fixedSlots(concurrency);
  // The programs of a workspace run outside the event loop, so its delay does not show their load.
  const waiting = agents.filter((agent) => isModelAgent(agent) && !hasWorkspace(agent));
  return {
    tuner: {
      activityTaskSlotSupplier: new StepSlots(concurrency, new Set(waiting.map(({ name }) => name))).behind(
        storeGate,
      ),
      localActivityTaskSlotSupplier: { type: 'fixed-size', numSlots: LOCAL_SLOTS },
      // The SDK's defaults.
      workflowTaskSlotSupplier: { type: 'fixed-size', numSlots: 40 },
      nexusTaskSlotSupplier: { type: 'fixed-size', numSlots: 100 },
    },
  };
}

/**
 * Removes Cadre's tuner if a plugin has set a number of slots, because the SDK refuses options with both.
 * Throws ConfigInvalid.
 */
export function allowFixedSlots(options: WorkerOptions, concurrency?: number): WorkerOptions {
  const { tuner, ...fixed } = options;
  const slots = tuner && 'activityTaskSlotSupplier' in tuner ? tuner.activityTaskSlotSupplier : undefined;
  const isOwn = slots instanceof StepSlots || slots instanceof GatedSlots;
  if (tuner !== undefined && !isOwn && concurrency !== undefined)
    throw new CadreError(
      'ConfigInvalid',
      `\`concurrency\` is ${concurrency}, but a plugin sets a \`tuner\`, which would ignore it: remove one of them`,
    );
  const number =
    options.maxConcurrentActivityTaskExecutions ??
    options.maxConcurrentLocalActivityExecutions ??
    options.maxConcurrentWorkflowTaskExecutions ??
    options.maxConcurrentNexusTaskExecutions;
  if (!(slots instanceof StepSlots) || number === undefined) return options;
  return { ...fixedSlots(concurrency), ...fixed };
}

function fixedSlots(concurrency: number | undefined): Partial<WorkerOptions> {
  return {
    maxConcurrentActivityTaskExecutions: concurrency ?? CONCURRENCY,
    maxConcurrentLocalActivityExecutions: LOCAL_SLOTS,
  };
}
