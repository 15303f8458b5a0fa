/** Shows any JSON value as a tree, with its texts as Markdown or exactly as they are. */
import type { JSX } from 'preact';
import { useMemo, useState } from 'preact/hooks';
import { isStoredFile } from '../../../../core/values/stored-file';
import { isStoredFolder } from '../../../../core/values/stored-folder';
import { isDeeperThan } from '../../../../core/values/json';
import { size } from '../../../../format/units';
import { exactText } from '../data/visible-text';
import { FolderValue } from './folder-changes';
import { Markdown } from './markdown';

/** Number of entries of an object or list that are shown at first. */
const ENTRIES_SHOWN = 50;
const OPEN_DEPTH = 2;
const LINE_LENGTH = 60;
/** Deeper values are shown as JSON. They would have no room, and very deep ones exhaust the stack. */
const DEPTH_MAXIMUM = 10;
/** Exact values with more characters are shown as JSON, because a tree with all their entries would take long. */
const EXACT_TREE_MAXIMUM = 20_000;

interface ValueProps {
  readonly value: unknown;
  /** Shows every entry and every character at first, which a person needs to approve the value. */
  readonly exact?: boolean;
}

export function Value({ value, exact: exactAtFirst = false }: ValueProps): JSX.Element {
  const [exact, setExact] = useState(exactAtFirst);
  const json = useMemo(() => (exact ? largeJson(value) : undefined), [exact, value]);
  return (
    <div class="value">
      {json === undefined ? <Tree value={value} depth={0} exact={exact} /> : <ExactText text={json} />}
      {hasFormat(value) && (
        <button type="button" class="quiet" onClick={() => setExact(!exact)}>
          {exact ? 'Show formatted' : 'Show the exact text'}
        </button>
      )}
    </div>
  );
}

/** Returns true if the value has a folder, or a text that may look different as Markdown. */
function hasFormat(value: unknown): boolean {
  if (typeof value === 'string') return /[\n*_`#|[<>~\\&]/.test(value) || exactText(value) !== value;
  if (isStoredFolder(value)) return true;
  return typeof value === 'object' && value !== null && Object.values(value).some(hasFormat);
}

/** Returns a value as JSON if it is too large for a tree. */
function largeJson(value: unknown): string | undefined {
  if (typeof value !== 'object' || JSON.stringify(value).length <= EXACT_TREE_MAXIMUM) return undefined;
  return JSON.stringify(value, undefined, isDeeperThan(value, DEPTH_MAXIMUM) ? 0 : 2);
}

function ExactText({ text }: { readonly text: string }): JSX.Element {
  return <pre class="plain">{exactText(text)}</pre>;
}

interface TreeProps {
  readonly value: unknown;
  readonly depth: number;
  readonly exact: boolean;
}

function Tree({ value, depth, exact }: TreeProps): JSX.Element {
  if (typeof value === 'string') return exact ? <ExactText text={value} /> : <Markdown text={value} />;
  if (typeof value !== 'object' || value === null) return <span class="literal">{String(value)}</span>;
  if (!exact && isStoredFile(value))
    return <span class="literal">{`${value.name} (${value.mediaType}, ${size(value.bytes)})`}</span>;
  if (!exact && isStoredFolder(value)) return <FolderValue folder={value} />;
  if (depth > DEPTH_MAXIMUM) return <ExactText text={JSON.stringify(value)} />;
  const entries = Object.entries(value);
  const isList = Array.isArray(value);
  if (entries.length === 0) return <span class="literal">{isList ? 'empty list' : 'empty'}</span>;
  if (!exact && isList && isShort(value)) return <span class="literal">{value.join(', ')}</span>;
  if (exact || depth < OPEN_DEPTH)
    return <Entries entries={entries} isList={isList} depth={depth} exact={exact} />;
  return (
    <details>
      <summary>{isList ? `${entries.length} entries` : entries.map(([key]) => key).join(', ')}</summary>
      <Entries entries={entries} isList={isList} depth={depth} exact={exact} />
    </details>
  );
}

/** Returns true for a list of numbers or words that fits on one line. */
function isShort(list: readonly unknown[]): boolean {
  return list.every((one) => typeof one !== 'object') && list.join(', ').length <= LINE_LENGTH;
}

interface EntriesProps {
  readonly entries: readonly (readonly [string, unknown])[];
  readonly isList: boolean;
  readonly depth: number;
  readonly exact: boolean;
}

function Entries({ entries, isList, depth, exact }: EntriesProps): JSX.Element {
  const [limit, setLimit] = useState(ENTRIES_SHOWN);
  const shown = exact ? entries.length : limit;
  const left = entries.length - shown;
  return (
    <dl class="entries">
      {entries.slice(0, shown).map(([key, value]) => (
        <div key={key}>
          <dt>{isList ? `${Number(key) + 1}.` : exact ? exactText(key) : key}</dt>
          <dd>
            <Tree value={value} depth={depth + 1} exact={exact} />
          </dd>
        </div>
      ))}
      {left > 0 && (
        <button type="button" class="quiet" onClick={() => setLimit(limit + 10 * ENTRIES_SHOWN)}>
          {left.toLocaleString('en')} more
        </button>
      )}
    </dl>
  );
}
