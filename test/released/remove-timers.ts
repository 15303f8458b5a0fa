import Database from 'libsql';

/** Removes timers from a stored database, so that they never fire. Selects the workflows whose id contains `name`. */
export function removeTimers(file: string, name: string): void {
  const database = new Database(file);
  database.exec(`DELETE FROM timer_tasks WHERE instr(data, CAST('${name}' AS BLOB))`);
  database.close();
}
