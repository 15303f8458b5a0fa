/**
 * The rules for steps that wait for a person, which differ in histories of 0.1.0+3 and earlier.
 *
 * 1. The first wait of a run chooses its rules, so a run without waits records no patch marker.
 * 2. Until then, the run must make the same commands as under the earlier rules.
 */
import { patched } from '../patches';

export class WaitRules {
  private release: 'unknown' | 'earlier' | 'current' = 'unknown';

  /** Call it only when a step with a slot begins to wait. Under the earlier rules, the step keeps that slot. */
  beginWait(): 'freesSlot' | 'keepsSlot' {
    if (this.release === 'unknown') this.release = patched('detached-waits') ? 'current' : 'earlier';
    return this.release === 'current' ? 'freesSlot' : 'keepsSlot';
  }

  /** True if approvals and parked steps can move to the next run. Otherwise they keep this run open. */
  get movesToNextRun(): boolean {
    return this.release === 'current';
  }

  /** True if questions that open or are withdrawn together share one write of the memo. */
  get sharesMemoWrite(): boolean {
    return this.release === 'current';
  }

  /** True if a step that is about to start gives way to a pass that has become due. */
  get rechecksStart(): boolean {
    return this.release === 'current';
  }

  /** True if the task's function continues while its pivot waits for approval. Also true before the first wait. */
  get pivotYields(): boolean {
    return this.release !== 'earlier';
  }
}
