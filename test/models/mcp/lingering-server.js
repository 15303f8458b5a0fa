/**
 * MCP server that outlives its input, as one with a pool of connections does. It has a child process, and both ignore
 * SIGTERM for a minute. The tool `pids` returns their process ids, and `crash` ends only the server.
 */
const { spawn } = require('node:child_process');
const { once } = require('node:events');
const { McpServer } = require('@modelcontextprotocol/server');
const { StdioServerTransport } = require('@modelcontextprotocol/server/stdio');

const LINGER = "process.on('SIGTERM', () => {}); setTimeout(() => {}, 60000); process.send('ready');";

process.on('SIGTERM', () => {});
setTimeout(() => process.exit(), 60_000);
// The child keeps the server's output open.
const child = spawn(process.execPath, ['-e', LINGER], { stdio: ['ignore', 'inherit', 'inherit', 'ipc'] });
const ready = once(child, 'message');

const server = new McpServer({ name: 'lingering', version: '1' });
server.registerTool('pids', {}, async () => {
  await ready;
  return { content: [{ type: 'text', text: `${process.pid} ${child.pid}` }] };
});
server.registerTool('crash', {}, () => process.exit(1));
void server.connect(new StdioServerTransport());
