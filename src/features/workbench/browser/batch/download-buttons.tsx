import type { JSX } from 'preact';
import type { ResultsFormat } from '../../api';
import { resultsFile } from '../data/call';
import { Action } from '../parts/action';

/** Time in ms for which the browser may still read the file. */
const KEPT = 60_000;

/** Downloads the results of all rows that have ended. A plain link could not send the token. */
export function DownloadButtons({ id }: { readonly id: string }): JSX.Element {
  const download = async (format: ResultsFormat): Promise<void> => {
    const href = URL.createObjectURL(await resultsFile({ id, format }));
    Object.assign(document.createElement('a'), { href, download: `${id}.results.${format}` }).click();
    setTimeout(() => URL.revokeObjectURL(href), KEPT);
  };
  return (
    <>
      <Action run={() => download('csv')}>Download CSV</Action>
      <Action run={() => download('jsonl')}>Download JSONL</Action>
    </>
  );
}
