/**
 * The jobs of a thread, in its folder.
 *
 * 1. Jobs are numbered from 1 without gaps. A job is in the list before its task starts.
 * 2. A job is marked as taken back before its task is cancelled or undone.
 * 3. The end of a task is marked as reported after its notice is in the thread's queue.
 */
import type { JobRecord, Notice } from '../../core/thread/job';
import { hashOf } from '../../core/thread/turn';
import type { ArtifactStore } from '../artifact-store';
import { readLimitsOf } from '../records/read-limits';
import { JsonRecord, transcriptFolder } from './thread-store';
import type { ThreadState } from '../../core/thread/records';

export class JobList {
  constructor(
    private readonly artifacts: ArtifactStore,
    private readonly key: string,
  ) {}

  entry(number: number): JsonRecord<JobRecord> {
    return this.record(String(number));
  }

  /** Returns all jobs, oldest first. Takes one request if there are none. */
  async read(): Promise<JobRecord[]> {
    const jobs: JobRecord[] = [];
    const { atOnce, guesses } = readLimitsOf(this.artifacts);
    for (let length = guesses; ; length = Math.min(2 * guesses * length, atOnce)) {
      const reads = Array.from({ length }, (_, index) => this.entry(jobs.length + index + 1).read());
      for (const job of await Promise.all(reads)) {
        if (job === undefined) return jobs;
        jobs.push(job);
      }
    }
  }

  /** Present if the turn of the job has taken it back. */
  takenBack(job: string): JsonRecord<true> {
    return this.record(`taken-back-${hashOf([job])}`);
  }

  /** Present if the thread has the notice of `task`, a job or one of its resumes. */
  reported(task: string): JsonRecord<Pick<Notice, 'status'>> {
    return this.record(`reported-${hashOf([task])}`);
  }

  /** Present once a job that was taken back has nothing left to undo. */
  undone(job: string): JsonRecord<true> {
    return this.record(`undone-${hashOf([job])}`);
  }

  /** The usage of an ended task, which includes that of the tasks that it resumes. */
  usage(task: string): JsonRecord<ThreadState['usage']> {
    return this.record(`usage-${hashOf([task])}`);
  }

  private record<Value>(name: string): JsonRecord<Value> {
    return new JsonRecord(this.artifacts, `${transcriptFolder(this.key)}/jobs/${name}`);
  }
}
