/** Returns the minimum, median, 99th percentile and maximum of `values`. */
function summary(values) {
  const sorted = [...values].sort((a, b) => a - b);
  const at = (share) => sorted[Math.min(sorted.length - 1, Math.floor(sorted.length * share))];
  return { min: sorted[0], p50: at(0.5), p99: at(0.99), max: sorted.at(-1) };
}

/** Runs `work` `count` times after `warmups` runs, one at a time. Returns the duration of each run in ms. */
async function time(work, { count, warmups }) {
  const milliseconds = [];
  for (let run = 0; run < warmups + count; run += 1) {
    const began = performance.now();
    await work();
    if (run >= warmups) milliseconds.push(performance.now() - began);
  }
  return milliseconds;
}

/** Returns the list with its first `by` items moved to the end. */
function rotated(list, by) {
  const at = by % list.length;
  return [...list.slice(at), ...list.slice(0, at)];
}

/** Tables printed since the last call of `takeTables`. */
const printed = [];

/** Returns the tables that were printed since the last call, each as a list of rows. */
function takeTables() {
  return printed.splice(0);
}

/**
 * Formats rows as a Markdown table. The first row is the header.
 *
 * @param {unknown[][]} table
 */
function markdownTable([head, ...rows]) {
  const line = (cells) => `| ${cells.map((cell) => String(cell).replaceAll('|', '\\|')).join(' | ')} |`;
  const rule = `|${head.map((_, at) => (at === 0 ? '---|' : '---:|')).join('')}`;
  return [line(head), rule, ...rows.map(line)].join('\n');
}

/** Prints rows as a table. The first row is the header. */
function printTable(rows) {
  printed.push(rows);
  const widths = rows[0].map((_, column) => Math.max(...rows.map((row) => String(row[column]).length)));
  for (const row of rows) {
    console.log(
      `  ${row.map((cell, column) => (column === 0 ? String(cell).padEnd(widths[0]) : String(cell).padStart(widths[column]))).join('  ')}`,
    );
  }
}

/** Returns the systems with the `names` from `--systems`, or all. */
function chooseByName(all, names) {
  const known = all.map(({ name }) => name);
  const unknown = names?.find((name) => !known.includes(name));
  if (unknown !== undefined)
    throw new Error(`--systems: expected some of ${known.join(', ')}, but got "${unknown}".`);
  return all.filter(({ name }) => (names ?? known).includes(name));
}

module.exports = { chooseByName, markdownTable, printTable, rotated, summary, takeTables, time };
