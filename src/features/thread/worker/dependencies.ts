import type { Client } from '@temporalio/client';
import type { AnyAgent } from '../../../activities/define-agent';
import type { ArtifactStore } from '../../../storage/artifact-store';

export interface TurnDependencies {
  readonly temporal: Client;
  readonly cadre: string;
  readonly artifacts: ArtifactStore;
  readonly agents: ReadonlyMap<string, AnyAgent>;
  /** True if the team has `onTurnEnd`. */
  readonly hasTurnHook?: boolean;
}
