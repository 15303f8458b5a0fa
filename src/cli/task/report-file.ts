import { mkdir, writeFile } from 'node:fs/promises';
import { join, relative } from 'node:path';
import { looksGenerated, slugOf } from '../../core/naming/task-id';
import { isRecord } from '../../core/values/json';

/** Returns the Markdown report from a task's outputs, or undefined if no final step has written one. */
export function reportOf(outputs: Readonly<Record<string, unknown>>): string | undefined {
  for (const output of Object.values(outputs)) {
    if (isRecord(output) && typeof output['report'] === 'string') return output['report'];
  }
  return undefined;
}

/** Fields of the research team's output that only repeat what its report contains. */
const EVIDENCE_FIELDS = ['sentences', 'citations', 'cited', 'unconfirmed'];

/** Returns true if the result of a task, or its only output, contains nothing but a report. */
export function isOnlyReport(result: unknown): boolean {
  if (!isRecord(result)) return false;
  const [output, ...others] = typeof result['report'] === 'string' ? [result] : Object.values(result);
  if (!isRecord(output) || typeof output['report'] !== 'string' || others.length > 0) return false;
  const evidence = EVIDENCE_FIELDS.every((field) => field in output) ? EVIDENCE_FIELDS : [];
  return Object.keys(output).every((field) => field === 'report' || evidence.includes(field));
}

/** Returns `ID.md`. The first words of the goal come before a generated id, which does not say what the task was about. */
export function nameReport(id: string, goal: string): string {
  const words = looksGenerated(id) ? slugOf(goal) : '';
  return words === '' ? `${id}.md` : `${words}.${id}.md`;
}

/** Writes the report, and returns its path, relative to the working directory. */
export async function writeReport(folder: string, name: string, report: string): Promise<string> {
  await mkdir(folder, { recursive: true });
  const path = join(folder, name);
  await writeFile(path, report);
  return relative(process.cwd(), path) || path;
}
