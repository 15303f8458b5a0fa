/**
 * An MCP server with state: each session has one page. `node browser.js FOLDER` serves one session over stdin and
 * stdout, and records its start and its end in FOLDER/programs.
 */
const { appendFileSync } = require('node:fs');
const { join } = require('node:path');
const { createInterface } = require('node:readline');

const inputSchema = { type: 'object', properties: { page: { type: 'string' } } };
const TOOLS = [
  { name: 'open', inputSchema },
  { name: 'look', inputSchema },
  { name: 'watch', inputSchema, annotations: { readOnlyHint: true } },
  // Its results break this schema.
  { name: 'buy', inputSchema, outputSchema: { type: 'object', required: ['receipt'] } },
];

/** Returns the response to a request. */
function respond(session, { id, method, params }) {
  const reply = (result) => ({ jsonrpc: '2.0', id, result });
  if (method === 'tools/list') return reply({ tools: TOOLS });
  if (method === 'initialize') {
    const serverInfo = { name: 'browser', version: '1' };
    return reply({ protocolVersion: '2025-11-25', capabilities: { tools: {} }, serverInfo });
  }
  if (params.name === 'open') session.page = params.arguments.page;
  return reply({ content: [{ type: 'text', text: `${params.name}: ${session.page ?? 'blank'}` }] });
}

module.exports = { respond };

if (require.main === module) {
  const record = (event) => appendFileSync(join(process.argv[2], 'programs'), `${event}\n`);
  const session = {};
  record('started');
  createInterface({ input: process.stdin })
    .on('line', (line) => {
      const message = JSON.parse(line);
      if (message.id !== undefined) process.stdout.write(`${JSON.stringify(respond(session, message))}\n`);
    })
    .on('close', () => record('ended'));
}
