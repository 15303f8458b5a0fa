/** Main function of an app. It calls `runTask(id, input)` for each request of the benchmark, and sends the outcome back. */
function serveTasks(runTask) {
  process.on('message', ({ id, input }) => {
    runTask(id, input).then(
      (answer) => process.send({ id, answer }),
      (error) => process.send({ id, error: `${error.message} ${error.cause?.message ?? ''}` }),
    );
  });
  process.once('disconnect', () => process.exit(0));
  process.send('ready');
}

module.exports = { serveTasks };
