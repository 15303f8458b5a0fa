/** The work of `npm run bench -- real-work`, which is the same for all systems. */

/** Input and output of a plain step: 1 KiB. */
const PAYLOAD = 'x'.repeat(1024);
const INSTRUCTIONS = 'Classify.';
const COMPLAINT = 'My invoice is wrong. '.repeat(50);

/** Returns `count` rows of about 1 KiB. Each has its number, which the model repeats in its answer. */
function rowsOf(count) {
  return Array.from({ length: count }, (_, row) => ({ text: `Ticket ${row}: ${COMPLAINT}` }));
}

/** Returns the model's answer to a request that contains a row. */
function answerTo(text) {
  return `billing ${/Ticket (\d+):/.exec(text)?.[1]}`;
}

/** Calls `work` for each item, `atOnce` at a time. Returns the results in the order of the items. */
async function mapConcurrently(items, atOnce, work) {
  const results = [];
  let next = 0;
  const lane = async () => {
    while (next < items.length) {
      const at = next++;
      results[at] = await work(items[at], at);
    }
  };
  await Promise.all(Array.from({ length: atOnce }, lane));
  return results;
}

/** Splits `items` into lists of up to `size` consecutive items. */
function chunksOf(items, size) {
  return Array.from({ length: Math.ceil(items.length / size) }, (_, at) =>
    items.slice(at * size, (at + 1) * size),
  );
}

/** Splits `rows` into `atOnce` lanes and calls `work(rows, lane)` for all of them at once. Returns all outputs. */
async function inLanes(rows, atOnce, work) {
  return (await Promise.all(chunksOf(rows, Math.ceil(rows.length / atOnce)).map(work))).flat();
}

module.exports = { INSTRUCTIONS, PAYLOAD, answerTo, chunksOf, inLanes, mapConcurrently, rowsOf };
