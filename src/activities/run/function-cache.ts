/** Keeps suspended functions between passes. Replaying each pass from the start would take quadratic time. */
import { randomUUID } from 'node:crypto';
import { CadreError } from '../../core/errors/failures';
import { scaleToHeap } from '../../util/scale-to-heap';
import type { TaskFunction } from './task-function';

const FUNCTIONS = 1000;
const BYTES_MAXIMUM = scaleToHeap(128 * 1024 * 1024);

export class FunctionCache {
  /** The oldest entry comes first. */
  private readonly entries = new Map<string, TaskFunction>();
  private bytes = 0;

  /** `minimumCalls`: functions with fewer calls are always replayed. */
  constructor(
    private readonly maximum: number = configuredMaximum(),
    private readonly minimumCalls = 0,
  ) {}

  /** Returns the token for {@link take}, or undefined if the function is not kept. */
  keep(suspended: TaskFunction): string | undefined {
    if (suspended.matcher.count < this.minimumCalls || suspended.bytes > BYTES_MAXIMUM) return undefined;
    const token = randomUUID();
    this.entries.set(token, suspended);
    this.bytes += suspended.bytes;
    for (const oldest of this.entries.keys()) {
      if (this.entries.size <= this.maximum && this.bytes <= BYTES_MAXIMUM) break;
      this.take(oldest);
    }
    return this.entries.has(token) ? token : undefined;
  }

  /** A token works once. If the outcome of a pass is lost, its function is ahead of the history and never used. */
  take(token: string): TaskFunction | undefined {
    const suspended = this.entries.get(token);
    this.entries.delete(token);
    this.bytes -= suspended?.bytes ?? 0;
    return suspended;
  }
}

function configuredMaximum(): number {
  const given = process.env['CADRE_RUN_CACHE']?.trim() ?? '';
  if (given === '') return FUNCTIONS;
  if (/^\d+$/.test(given)) return Number(given);
  throw new CadreError(
    'ConfigInvalid',
    `Expected CADRE_RUN_CACHE to be a whole number of functions, got "${given}"`,
  );
}
