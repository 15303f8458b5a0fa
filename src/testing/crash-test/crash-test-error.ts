import { failureInfo } from '../../core/errors/failure-info';

interface FailedSchedule {
  readonly task: string;
  readonly schedule: string;
  readonly description: string;
  readonly fix: string;
}

/** The shortest schedule that fails a crash test. `cause` is the error of `check`, if that has failed. */
export class CrashTestError extends Error {
  override readonly name = 'CrashTestError';
  /** The value for the option `only`. */
  readonly schedule: string;
  /** The faults and their consequences, in plain words. */
  readonly description: string;
  readonly fix: string;

  constructor({ task, schedule, description, fix }: FailedSchedule, cause?: unknown) {
    const lines = [
      `The crash test of "${task}" failed: ${description}.`,
      ...(cause === undefined ? [] : [failureInfo(cause).message.trim()]),
      `Usual fix: ${fix}`,
      `To run only this schedule, add the option only: '${schedule}'`,
    ];
    super(lines.join('\n\n'), cause === undefined ? {} : { cause });
    this.schedule = schedule;
    this.description = description;
    this.fix = fix;
  }
}
