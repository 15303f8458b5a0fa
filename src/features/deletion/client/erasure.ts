/** Options and results of `client.erase`. */
import type { EffectLedger } from '../../../storage/ledger/effect-ledger';
import type { Deletion, KeptData } from './report';

/** A memory, with the arguments of `client.knowledge.per`. */
export interface MemoryName {
  readonly field: string;
  readonly id: string | number;
  readonly tenant?: string;
}

export interface EraseOptions {
  /** The `owner` of the threads. */
  readonly owner: string;
  /**
   * The memories to delete. One without a `tenant` is deleted in the tenants of the erased threads. Default: none,
   * because several owners may share a memory.
   */
  readonly memories?: readonly MemoryName[];
  /** Erases only the threads of this tenant. If the owner has threads in several tenants, this or `allTenants` is required. */
  readonly tenant?: string;
  readonly allTenants?: boolean;
  /** True: changes nothing, and reports what an erasure would do. Default false. */
  readonly preview?: boolean;
  /** The workers' ledger. Default: the ledger in `CADRE_LEDGER`, as for workers. */
  readonly ledger?: EffectLedger;
}

export interface Erasure {
  readonly owner: string;
  readonly threads: readonly Deletion[];
  /** The deleted memories. `wasEmpty` may show a wrong field, id or tenant. */
  readonly memories: readonly (MemoryName & { readonly wasEmpty: boolean })[];
  /** The memories that stay, although they have content and the contexts of these threads lead to them. */
  readonly otherMemories: readonly MemoryName[];
  /** The threads and memories that are left. Only a preview returns any. An erasure throws, with its report in `details`. */
  readonly failed: readonly { readonly id: string; readonly reason: string }[];
  /** Data that the erasure does not cover. Each thread has its own list too. */
  readonly kept: readonly KeptData[];
}
