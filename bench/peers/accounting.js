/**
 * CPU time and memory of processes, read from /proc (Linux). Each given process includes all processes that
 * it has started, even those that have ended.
 */
const { readFileSync, readdirSync } = require('node:fs');

/** Linux reports process times in units of 10 ms, independent of the kernel's tick rate. */
const MILLISECONDS_A_TICK = 10;

/**
 * Returns the CPU time in ms and the peak memory in KiB so far, by role.
 * `usage({ server: [12], worker: [13], client: [11] })` returns
 * `{ cpu: { server, worker, client }, memory: {…} }`. The memory is the sum over the processes, so shared
 * pages count several times. A process below two of the pids counts for the nearer one. An ended process
 * counts as 0.
 */
function usage(roles) {
  const all = processes();
  const owner = new Map(Object.entries(roles).flatMap(([role, pids]) => pids.map((pid) => [pid, role])));
  const roleOf = (process) => {
    for (let at = process; at !== undefined; at = all.get(at.parent))
      if (owner.has(at.pid)) return owner.get(at.pid);
    return undefined;
  };
  const result = { cpu: {}, memory: {} };
  for (const role of Object.keys(roles)) result.cpu[role] = result.memory[role] = 0;
  for (const process of all.values()) {
    const role = roleOf(process);
    if (role === undefined) continue;
    result.cpu[role] += process.ticks * MILLISECONDS_A_TICK;
    result.memory[role] += peakOf(process.pid);
  }
  return result;
}

/**
 * Returns the CPU ms between two results of `usage`, by role. Never negative, even if a process has ended in
 * between.
 */
function cpuBetween(before, after) {
  return Object.fromEntries(
    Object.keys(after.cpu).map((role) => [role, Math.max(0, after.cpu[role] - (before.cpu[role] ?? 0))]),
  );
}

/**
 * Returns all processes by pid: `{ pid, parent, ticks }`. The ticks include child processes that have ended.
 */
function processes() {
  const all = new Map();
  for (const name of readdirSync('/proc')) {
    if (!/^\d+$/.test(name)) continue;
    const stat = readOrNothing(`/proc/${name}/stat`);
    if (stat === undefined) continue;
    // The process name is in parentheses and may itself contain spaces and parentheses.
    const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
    const ticks = fields.slice(11, 15).reduce((sum, field) => sum + Number(field), 0);
    all.set(Number(name), { pid: Number(name), parent: Number(fields[1]), ticks });
  }
  return all;
}

/** Returns the pids of all processes below `pid`, nearest first. */
function descendants(pid) {
  const all = [...processes().values()];
  const found = [];
  for (let level = [pid]; level.length > 0;) {
    level = all.filter(({ parent }) => level.includes(parent)).map((process) => process.pid);
    found.push(...level);
  }
  return found;
}

/** Kills all processes below `pid`, and returns their pids. */
function killDescendants(pid) {
  const pids = descendants(pid);
  for (const each of pids) {
    try {
      process.kill(each, 'SIGKILL');
    } catch {
      // The process has already ended.
    }
  }
  return pids;
}

/**
 * Returns the current proportional set size in KiB of `pid` and all processes below it. A page that several
 * processes share, such as PostgreSQL's buffers, is divided among them.
 */
function proportionalMemory(pid) {
  const sizeOf = (each) =>
    Number(/^Pss:\s+(\d+) kB$/m.exec(readOrNothing(`/proc/${each}/smaps_rollup`) ?? '')?.[1] ?? 0);
  return [pid, ...descendants(pid)].reduce((sum, each) => sum + sizeOf(each), 0);
}

/** Returns false for an ended process, even if its parent has not collected its exit code. */
function isRunning(pid) {
  const stat = readOrNothing(`/proc/${pid}/stat`);
  return stat !== undefined && !/^[ZX]/.test(stat.slice(stat.lastIndexOf(')') + 2));
}

/** Returns the peak memory of a process in KiB. */
function peakOf(pid) {
  return Number(/^VmHWM:\s+(\d+) kB$/m.exec(readOrNothing(`/proc/${pid}/status`) ?? '')?.[1] ?? 0);
}

function readOrNothing(file) {
  try {
    return readFileSync(file, 'utf8');
  } catch {
    // The process has already ended.
    return undefined;
  }
}

module.exports = { cpuBetween, isRunning, killDescendants, proportionalMemory, usage };
