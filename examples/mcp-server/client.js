// Starts server.js, orders two lamps with the official MCP client, and polls until they arrive.
const { join } = require('node:path');
const { createInterface } = require('node:readline/promises');
const { Client } = require('@modelcontextprotocol/client');
const { StdioClientTransport } = require('@modelcontextprotocol/client/stdio');

async function main() {
  const client = new Client(
    { name: 'example', version: '1.0.0' },
    { capabilities: { elicitation: { form: {} } } },
  );
  client.setRequestHandler('elicitation/create', async ({ params }) => {
    const terminal = createInterface(process.stdin, process.stdout);
    const answer = await terminal.question(`${params.message} (yes / no) `);
    terminal.close();
    return { action: 'accept', content: { answer } };
  });
  const call = async (name, input) => {
    const { isError, content, structuredContent } = await client.callTool({ name, arguments: input });
    if (isError) throw new Error(content[0].text);
    console.log(`${name}: ${structuredContent.status}`);
    return structuredContent;
  };

  const args = [join(__dirname, 'server.js')];
  await client.connect(new StdioClientTransport({ command: process.execPath, args, env: process.env }));
  try {
    let task = await call('restock', { item: 'lamp', count: 2 });
    while (task.next !== undefined) {
      task = await call(task.status === 'input_required' ? 'answer_task' : 'get_task', { id: task.id });
    }
    console.log(task.result);
  } finally {
    await client.close();
  }
}

main().catch((error) => {
  console.error(error.message);
  process.exitCode = 1;
});
