/** Results that a worker received after it had lost the journal of a range. They are in the store under a separate name. */
import type { CallStore } from '../../storage/call-journal';

const RESULT_NAME = /\/\d+-[0-9a-f]+$/;

export function lateName(name: string): string {
  return `${name}.late`;
}

/** Returns `store` with a late result as the record of a call that has none. It may arrive after the row has become a task. */
export function withLateResults(store: CallStore): CallStore {
  return {
    record: (name, content) => store.record(name, content),
    async recall(name) {
      const recorded = await store.recall(name);
      if (recorded !== undefined || !RESULT_NAME.test(name)) return recorded;
      const late = await store.recall(lateName(name));
      return late && store.record(name, late);
    },
  };
}
