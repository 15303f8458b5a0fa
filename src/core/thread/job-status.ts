import type { ThreadJob } from './job';

export function isOpenJob({ status }: Pick<ThreadJob, 'status'>): boolean {
  return status === 'running' || status === 'waiting';
}
