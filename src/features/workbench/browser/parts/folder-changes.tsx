/** Shows the difference between two versions of a folder. */
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { countOf } from '../../../../core/text/count-of';
import type { StoredFolder } from '../../../../core/values/stored-folder';
import { size } from '../../../../format/units';
import type { FolderChangesRequest, ShownChange } from '../../api';
import { call } from '../data/call';
import { usePolled } from '../data/use-polled';
import { exactText } from '../data/visible-text';
import { Failure } from './failure';

const LINE_CLASSES: Readonly<Record<string, string>> = {
  '+': 'added',
  '-': 'removed',
  '@': 'faint',
  '\\': 'faint',
};

/** Reads the changes only when it is opened. */
export function FolderValue({ folder }: { readonly folder: StoredFolder }): JSX.Element {
  const [isOpen, setOpen] = useState(false);
  return (
    <details onToggle={({ currentTarget }) => setOpen(currentTarget.open)}>
      <summary>Folder, {countOf(folder.files, 'file')}</summary>
      {isOpen && <FolderChanges version={folder} />}
    </details>
  );
}

export function FolderChanges(request: FolderChangesRequest): JSX.Element {
  const key = `${request.base?.artifact} ${request.version.artifact}`;
  const { value, error } = usePolled(() => call('folderChanges', request), key);
  if (error !== undefined) return <Failure failure={error} />;
  if (value === undefined) return <p class="faint">Reading the changes…</p>;
  const { files, total } = value;
  return (
    <div class="folder-changes">
      <p class="faint">
        {total === 0 ? 'No changes' : countOf(total, 'change')}
        {request.base === undefined && ' since the first version'}
      </p>
      {files.map((file) => (
        <FileChange key={file.path} file={file} />
      ))}
      {(total > files.length || files.some(({ omitted }) => omitted === 'size')) && (
        <p class="faint">
          This is only a part. <code>cadre files ID --patch</code> prints all changes of a task.
        </p>
      )}
    </div>
  );
}

function FileChange({ file }: { readonly file: ShownChange }): JSX.Element {
  const { path, change, kind, was, lines = [], omitted } = file;
  const facts = [
    was === undefined ? `${change} ${kind}` : `changed from ${was} to ${kind}`,
    ...(kind === 'folder' ? [] : [size(file.size)]),
    ...(omitted === 'binary' ? ['binary'] : []),
    ...(omitted === 'size' ? [lines.length === 0 ? 'lines not shown' : 'shortened'] : []),
  ];
  return (
    <figure>
      <figcaption>
        <code>{path}</code> <span class="faint">{facts.join(' · ')}</span>
      </figcaption>
      {lines.length > 0 && (
        <pre>
          {lines.map((line, index) => (
            <span key={index} class={LINE_CLASSES[line.charAt(0)]}>
              {exactText(`${line}\n`)}
            </span>
          ))}
        </pre>
      )}
    </figure>
  );
}
