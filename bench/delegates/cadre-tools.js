/** The tools of the delegates, as Cadre defines them. */
const { z } = require('zod');
const { tools } = require('./tools');

const topicInput = z.object({ topic: z.string() });

function defineTool(name) {
  const effect = name === 'book' ? 'write' : 'read';
  return { description: name, input: topicInput, effect, trusted: true, run: tools[name] };
}

module.exports = { defineTool, topicInput };
