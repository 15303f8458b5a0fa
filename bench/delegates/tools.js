/** The code of the tools. Each call returns another text, so no store can share results. */
const { crc32 } = require('node:zlib');
const { makeText } = require('../chat/work');

const RESULT_LENGTH = 20_000;
const CORPUS = makeText('corpus', 60_000);

function makeResult(tool, topic) {
  const heading = `${tool} ${topic}: `;
  const start = crc32(heading) % (CORPUS.length - RESULT_LENGTH);
  return `${heading}${CORPUS.slice(start, start + RESULT_LENGTH - heading.length - 1)}.`;
}

const tools = {
  search: async ({ topic }) => makeResult('search', topic),
  read: async ({ topic }) => makeResult('read', topic),
  async book({ topic }) {
    const response = await fetch(`${process.env.MODEL_URL}/book`, { method: 'POST', body: topic });
    if (!response.ok) throw new Error(`The booking has failed with ${response.status}`);
    return makeResult('book', topic);
  },
};

module.exports = { makeResult, tools };
