import type { JSX } from 'preact';
import type { ArtifactReference, Stored } from '../../../../core/values/stored';
import { size } from '../../../../format/units';
import { call } from '../data/call';
import { usePolled } from '../data/use-polled';
import { Failure } from './failure';
import { Value } from './value';

/** Shows an output. Large ones are read from the artifact store. */
export function StoredValue({ value }: { readonly value: Stored }): JSX.Element {
  return 'value' in value ? <Value value={value.value} /> : <Loaded value={value} />;
}

function Loaded({ value }: { readonly value: ArtifactReference }): JSX.Element {
  const { value: loaded, error } = usePolled(() => call('stored', { value }), value.artifact);
  if (error !== undefined) return <Failure failure={error} />;
  if (loaded === undefined) return <p class="faint">Reading {size(value.bytes)}…</p>;
  return (
    <>
      {loaded.bytes !== undefined && (
        <p class="faint">
          This is the beginning of {size(loaded.bytes)}. <code>cadre show</code> prints all of it.
        </p>
      )}
      <Value value={loaded.value} />
    </>
  );
}
