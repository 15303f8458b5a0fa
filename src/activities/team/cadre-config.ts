import type { Duration } from '@temporalio/common';
import type { DailyBudget } from '../../core/budget/budget';
import type { AnyAgent } from '../define-agent';
import type { Task } from '../tasks/define-task';
import type { TenantBudget } from '../budget/tenant-budget';
import type { Hooks } from '../hooks/hooks';
import type { TemporalExtensions } from '../../storage/temporal-extensions';

/** See {@link CadreConfig.leadership}. */
export type Leadership = 'elected' | 'server';

/** Default export of `cadre.config.js` or `cadre.config.ts`. All fields are optional. */
export interface CadreConfig extends TemporalExtensions {
  /** Name of the team. Default `cadre`. */
  cadre?: string;
  /** Your agents. Their delegates need not be listed. */
  agents?: readonly AnyAgent[];
  /** Tasks that `cadre run NAME` and clients can start by name. Define them with `defineTask`. */
  tasks?: readonly Task[];
  /** Daily budget (UTC) of all agents together. Default: no limit. */
  budget?: DailyBudget;
  /** Daily budget (UTC) of each tenant, or a function of the tenant that returns it. Default: no limit. */
  tenantBudget?: TenantBudget;
  /** Names of the collections in `knowledge` that all tenants share with the team. Default: each tenant has its own. */
  sharedKnowledge?: readonly string[];
  /**
   * Leader of the team, which plans, reassigns steps, decides votes and makes results:
   * - `elected`: one worker, which the workers elect.
   * - `server`: any worker. Temporal gives each decision to one of them. An idle team then sends nothing, but
   *   `context.term` is not a fencing token.
   *
   * Default: `server`, unless the team has a leader agent or a `lease`.
   * An election by default sleeps after 30 s without a decision. An explicit `elected` keeps it awake.
   */
  leadership?: Leadership;
  /**
   * Time after which a lost leader is replaced, if leaders are elected. Default 4 s; from 1.5 s to 10 minutes.
   * With 1.5 s, the replacement is up to 2.5 s faster, but the leader sends nine times as many billed heartbeats.
   */
  lease?: Duration;
  /** Called when a task starts to wait for a person. It is retried, and the task does not wait for it. */
  onQuestion?: NonNullable<Hooks['onQuestion']>;
  /** Called when a task or a batch has ended. It is retried, and the task does not wait for it. */
  onEnd?: NonNullable<Hooks['onEnd']>;
  /** Called with the messages of a chat's turn after they are stored. It is retried, and the chat does not wait for it. */
  onTurnEnd?: NonNullable<Hooks['onTurnEnd']>;
  /**
   * Module that exports your own workflows, relative to the configuration file. They run in addition to
   * Cadre's.
   */
  workflows?: string;
  /**
   * Your own activities by name, such as `import * as activities from '../activities'`. They run in addition
   * to the agents.
   */
  activities?: object;
}
