/** The result of a recorded call: what a model answered and which tools it asked for, or what a tool returned. */
import type { JSX } from 'preact';
import type { StepCall } from '../../../../client/task/step-calls';
import { isRecord } from '../../../../core/values/json';
import { type StoredFolder, isStoredFolder } from '../../../../core/values/stored-folder';
import { jsonOrText } from '../data/schema-fields';
import { FolderChanges } from './folder-changes';
import { LongText } from './long-text';
import { Value } from './value';
import { Source } from './failure';

export function CallResult({ kind, result }: Pick<StepCall, 'kind' | 'result'>): JSX.Element | null {
  if (result === undefined) return null;
  if (kind === 'tool' && isRecord(result) && isStoredFolder(result['workspace']))
    return <WorkspaceResult record={result} version={result['workspace']} />;
  if (kind === 'tool' && isRecord(result))
    return (
      <>
        <Value value={result['error'] ?? result['output'] ?? result} />
        <Source source={result['source']} />
      </>
    );
  const content = isRecord(result) ? result['content'] : undefined;
  if (!Array.isArray(content)) return <Value value={result} />;
  return (
    <>
      {(content as unknown[]).map((part, index) => (
        <Part key={index} part={part} />
      ))}
    </>
  );
}

interface WorkspaceResultProps {
  readonly record: Readonly<Record<string, unknown>>;
  readonly version: StoredFolder;
}

/** The text of a workspace tool is code or the output of a command, and not Markdown. */
function WorkspaceResult({ record, version }: WorkspaceResultProps): JSX.Element {
  const { error, refusal, output, workspaceBefore: base } = record;
  const text = error ?? refusal ?? output ?? '';
  return (
    <>
      {typeof text === 'string' ? (
        text !== '' && <LongText text={text} class="tool-text" />
      ) : (
        <Value value={text} />
      )}
      {isStoredFolder(base) && <FolderChanges base={base} version={version} />}
    </>
  );
}

/** One part of a model's answer, in the form of the AI SDK. */
function Part({ part }: { readonly part: unknown }): JSX.Element {
  if (!isRecord(part)) return <Value value={part} />;
  if (typeof part['text'] === 'string') return <Value value={part['text']} />;
  if (part['type'] !== 'tool-call') return <Value value={part} />;
  const { toolName, input } = part;
  return (
    <div>
      <p>
        calls the tool <strong>{String(toolName)}</strong>
      </p>
      <Value value={typeof input === 'string' ? jsonOrText(input) : input} />
    </div>
  );
}
