/** The results of tools that run in the browser. They are too large for an answer, so they are records in the task's folder. */
import { canonicalJson, jsonBytes } from '../core/values/json';
import { digest } from '../util/digest';
import type { ArtifactStore } from './artifact-store';
import { type Owner, ownerFolder } from './owner-folder';
import { fromRecord, toRecord } from './records/record-list';

export type BrowserResult =
  { readonly output: unknown } | { readonly error: string } | { readonly refusal: string };

export const RESULT_MAXIMUM_BYTES = 1024 * 1024;

export class BrowserResults {
  private readonly folder: string;

  constructor(
    private readonly artifacts: ArtifactStore,
    owner: Owner | undefined,
  ) {
    this.folder = owner === undefined ? 'browser' : `${ownerFolder(owner)}/browser`;
  }

  async read(key: string): Promise<BrowserResult | undefined> {
    const record = await this.artifacts.recall(`${this.folder}/${key}`);
    return record && fromRecord<BrowserResult>(record);
  }

  /** Returns the first result that was written for the call. A result that is too large becomes an error. */
  async write(key: string, result: BrowserResult): Promise<BrowserResult> {
    const bytes = jsonBytes('output' in result ? result.output : result);
    const error = `Expected the result from the browser to be at most ${RESULT_MAXIMUM_BYTES} bytes of JSON, got ${bytes}. Ask for less.`;
    const record = toRecord(bytes > RESULT_MAXIMUM_BYTES ? { error } : result);
    return fromRecord<BrowserResult>(await this.artifacts.record(`${this.folder}/${key}`, record));
  }

  /** Notes that the page's `part` answers a call with `input`. Returns false if it has answered another input. */
  async claim(part: unknown, input: unknown): Promise<boolean> {
    const content = Buffer.from(digest(canonicalJson({ input })));
    const name = `${this.folder}/part-${digest(canonicalJson(part), 32)}`;
    return content.equals(await this.artifacts.record(name, content));
  }

  /** Notes that the call is a write, which only one page may run. The question cannot say so, because its form is fixed. */
  async markWrite(key: string): Promise<void> {
    await this.artifacts.record(`${this.folder}/write-${key}`, toRecord(true));
  }

  async isWrite(key: string): Promise<boolean> {
    return (await this.artifacts.recall(`${this.folder}/write-${key}`)) !== undefined;
  }

  /** Gives one run of a write or an approved call to `holder`. Returns false if another holder has it. Runs count from 0. */
  async claimRun(key: string, run: number, holder: string): Promise<boolean> {
    const content = Buffer.from(digest(holder));
    return content.equals(await this.artifacts.record(`${this.folder}/run-${key}-${run}`, content));
  }

  async countRuns(key: string): Promise<number> {
    let count = 0;
    while (await this.artifacts.recall(`${this.folder}/run-${key}-${count}`)) count += 1;
    return count;
  }
}
