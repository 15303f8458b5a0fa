/** Messages between `cadre dev` and its worker processes. */
import type { CommonFlags } from '../../../cli-kit/options/connection-options';
import type { OperatorWaitWarning } from '../../../models/tools/operator-waits';
import type { ThreadSettings } from '../../../workers/bundle/workflow-worker-threads';

/** Access to the workbench through the proxy of `cadre dev`. */
export interface PageAccess {
  readonly proxyPort: number;
  readonly token: string;
}

/** A `worker` runs tasks and serves the workbench. A `workbench` only serves it. */
export type ProcessRole = 'worker' | 'workbench';

export type WorkerCommand =
  | { readonly type: 'preload'; readonly flags: CommonFlags; readonly thread: ThreadSettings | undefined }
  | {
      readonly type: 'start';
      readonly role: ProcessRole;
      readonly flags: CommonFlags;
      readonly page: PageAccess;
    }
  /** Take no new work, but keep serving the workbench. */
  | { readonly type: 'drain' };

export type WorkerReport =
  | { readonly type: 'modules'; readonly files: readonly string[] }
  | { readonly type: 'trust'; readonly warnings: readonly OperatorWaitWarning[] }
  | { readonly type: 'ready'; readonly pagePort: number; readonly thread: ThreadSettings | undefined };
