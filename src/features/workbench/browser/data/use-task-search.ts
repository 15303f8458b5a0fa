import { useRef } from 'preact/hooks';
import type { TaskPage, TasksRequest } from '../../api';
import { call } from './call';
import { type Polled, usePolled } from './use-polled';

const INTERVAL = 2000;
/** Time in ms between two parts of a search. */
const SEARCH_PAUSE = 100;

/**
 * Reads the tasks that match, and keeps them up to date. The first search shows each of its parts, and a repeated one
 * only its end. A new `round` starts again. Without a request, nothing is read.
 */
export function useTaskSearch(
  request: TasksRequest | undefined,
  round: number,
): Polled<TaskPage | undefined> {
  const key = JSON.stringify([request, round]);
  const progress = useRef({ key, continues: false, refreshes: false });
  if (progress.current.key !== key) progress.current = { key, continues: false, refreshes: false };
  const read = async (signal: AbortSignal): Promise<TaskPage | undefined> => {
    if (request === undefined) return undefined;
    const own = progress.current;
    let page: TaskPage;
    do {
      page = await call('tasks', { ...request, continues: own.continues, refreshes: own.refreshes });
      own.continues = page.searched?.canContinue === true;
    } while (own.continues && own.refreshes && !signal.aborted);
    own.refreshes ||= !own.continues;
    return page;
  };
  return usePolled<TaskPage | undefined>(read, key, choosePause);
}

function choosePause(page: TaskPage | undefined): number {
  return page?.searched?.canContinue ? SEARCH_PAUSE : INTERVAL;
}
