/** Options that give a Temporal worker its slots. */
import type { WorkerOptions } from '@temporalio/worker';
import { hasWorkspace, isModelAgent } from '../../activities/model-agent-mark';
import { CONCURRENCY, type CadreWorkerOptions } from '../worker-options';
import { StepSlots } from './step-slots';

export function slotOptions({
  agents,
  concurrency,
  lifetime,
}: Pick<CadreWorkerOptions, 'agents' | 'concurrency' | 'lifetime'>): Partial<WorkerOptions> {
  // A function keeps all its polls open, because Temporal invokes another one if a step finds none.
  if (lifetime !== undefined) return { maxConcurrentActivityTaskExecutions: concurrency ?? CONCURRENCY };
  // The programs of a workspace run outside the event loop, so its delay does not show their load.
  const waiting = agents.filter((agent) => isModelAgent(agent) && !hasWorkspace(agent));
  return {
    tuner: {
      activityTaskSlotSupplier: new StepSlots(concurrency, new Set(waiting.map(({ name }) => name))),
      // The SDK's defaults.
      workflowTaskSlotSupplier: { type: 'fixed-size', numSlots: 40 },
      localActivityTaskSlotSupplier: { type: 'fixed-size', numSlots: 100 },
      nexusTaskSlotSupplier: { type: 'fixed-size', numSlots: 100 },
    },
  };
}

/** Removes Cadre's tuner if a plugin has set a number of slots. The SDK refuses options with both. */
export function allowFixedSlots(options: WorkerOptions): WorkerOptions {
  const { tuner, ...fixed } = options;
  const slots = tuner && 'activityTaskSlotSupplier' in tuner ? tuner.activityTaskSlotSupplier : undefined;
  const number =
    options.maxConcurrentActivityTaskExecutions ??
    options.maxConcurrentLocalActivityExecutions ??
    options.maxConcurrentWorkflowTaskExecutions ??
    options.maxConcurrentNexusTaskExecutions;
  if (!(slots instanceof StepSlots) || number === undefined) return options;
  const steps = options.maxConcurrentActivityTaskExecutions ?? slots.concurrency ?? CONCURRENCY;
  return { ...fixed, maxConcurrentActivityTaskExecutions: steps };
}
