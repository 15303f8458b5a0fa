import type { JSX } from 'preact';
import { useRef, useState } from 'preact/hooks';
import { type FileField, checkFileSize } from '../../../../core/values/file-field';
import { parseJson } from '../../../../core/values/json';
import { type StoredFile, filesIn } from '../../../../core/values/stored-file';
import { call } from '../data/call';

interface FileInputProps {
  readonly field: FileField;
  /** The stored files as JSON. A draft has them before the person chooses any. */
  readonly json: string;
  /** Gets the stored files as JSON, or an empty text if there are none. */
  readonly onChange: (json: string) => void;
  /** Gets true while the choice is not stored, so that no task starts without it. */
  readonly onPending: (isPending: boolean) => void;
}

/** Stores files as soon as a person chooses them. */
export function FileInput({
  field: { isList, accept },
  json,
  onChange,
  onPending,
}: FileInputProps): JSX.Element {
  const [problem, setProblem] = useState<string>();
  const latest = useRef<File[]>([]);
  const restored = latest.current.length === 0 ? filesIn(parseJson(json, null)) : [];
  const choose = async (files: File[]): Promise<void> => {
    latest.current = files;
    setProblem(undefined);
    onPending(true);
    try {
      const stored = await Promise.all(files.map(upload));
      if (latest.current !== files) return;
      onChange(stored.length === 0 ? '' : JSON.stringify(isList ? stored : stored[0]));
      onPending(false);
    } catch (error) {
      if (latest.current === files) setProblem((error as Error).message);
    }
  };
  return (
    <>
      {problem !== undefined && <span class="problem">{problem}</span>}
      <input
        type="file"
        multiple={isList}
        accept={accept.join()}
        onChange={({ currentTarget }) => void choose([...(currentTarget.files ?? [])])}
      />
      {restored.length > 0 && (
        <span class="hint">
          Chosen earlier: {restored.map(({ name }) => name).join(', ')}{' '}
          <button type="button" class="quiet" onClick={() => onChange('')}>
            Remove
          </button>
        </span>
      )}
    </>
  );
}

async function upload(file: File): Promise<StoredFile> {
  checkFileSize(file.name, file.size);
  const url = await new Promise<string>((resolve, reject) => {
    const reader = new FileReader();
    reader.addEventListener('load', () => resolve(reader.result as string));
    reader.addEventListener('error', () => reject(new Error(`Cannot read the file ${file.name}`)));
    reader.readAsDataURL(file);
  });
  return call('upload', { name: file.name, type: file.type, base64: url.slice(url.lastIndexOf(',') + 1) });
}
