import type { TestClock } from '../client/clock';
import { FileArtifactStore } from '../storage/artifact-store';
import type { TestEnvironment } from './test-environment';

/** Notes the server's time of each write, because the times of files do not include skipped time. */
export class TimedArtifactStore extends FileArtifactStore implements TestClock {
  private readonly times = new Map<string, number>();

  constructor(
    folder: string,
    private readonly environment: TestEnvironment,
  ) {
    super(folder);
  }

  now(): Promise<number> {
    return this.environment.currentTimeMs();
  }

  writtenAt(name: string): number | undefined {
    return this.times.get(name);
  }

  override async record(name: string, content: Uint8Array): Promise<Uint8Array> {
    const recorded = await super.record(name, content);
    // A write must also succeed if the test has stopped the server.
    await this.now().then(
      (time) => this.times.set(name, time),
      () => undefined,
    );
    return recorded;
  }
}
