import { spawn } from 'node:child_process';
import { chmod, mkdir, readdir, rename, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { withFileLock } from './file-lock';
import { pickPort } from './ports';
import { probe } from './probe';
import { type Environment, killGroup, runCommand } from './run-command';
import { downloadWithSdk } from './sdk-download';
import { type BinaryOptions, givenBinary } from './temporal-binary';
import { type InstallMethod, findOnPath, firstThatWorks, installAt, isExecutable } from './install-methods';
import { pollUntil, within } from '../../util/waiting';

const JAVA_SERVER_VERSION = '1.38.0';
const JAVA_MAIN_CLASS = 'io.temporal.testserver.TestServer';
const JAVA_START_SCRIPT = 'run.sh';
const MAVEN_TIMEOUT = 10 * 60_000;
const ARCHIVE_TIMEOUT = 20_000;

/**
 * Java options that shorten the start, measured from 660 to 610 ms: no optimising compiler and no parallel
 * garbage collector.
 */
const QUICK_START = ['-XX:TieredStopAtLevel=1', '-XX:+UseSerialGC', '-Xshare:auto'];

/**
 * Returns the path of a time-skipping Temporal test server. Uses the one that `CADRE_TEST_SERVER_BINARY`
 * names. Otherwise tries in this order: the cache folder, the SDK's download, and the Java server from Maven
 * Central. Throws ServerUnavailable with the reason for each attempt.
 */
export async function fetchTestServerBinary(options: BinaryOptions): Promise<string> {
  const environment = options.environment ?? process.env;
  const given = environment['CADRE_TEST_SERVER_BINARY'];
  if (given) return givenBinary('CADRE_TEST_SERVER_BINARY', given, () => executable(given));
  const cached = cachedServers(options.cacheFolder);
  const { say, signal } = options;
  const onWait = (): void => say('Another process is fetching the test server; waiting for it.');
  const fill = (fetch: () => Promise<string>): Promise<string> =>
    withFileLock(join(cached.folder, 'test-server.lock'), { signal, onWait }, () =>
      find(cached, environment).catch(fetch),
    );
  const atHand: InstallMethod[] = [
    { name: `the cache, ${cached.folder}`, attempt: () => find(cached, environment) },
  ];
  const fetches: InstallMethod[] = [
    {
      name: "the SDK's download",
      attempt: () => fill(() => download(cached.downloaded, options, environment)),
    },
    {
      name: 'the Java test server from Maven Central',
      attempt: () => fill(() => fetchJava(cached.java, options, environment)),
    },
  ];
  return firstThatWorks('Temporal test server', options.atHand ? atHand : [...atHand, ...fetches], options);
}

interface CachedServers {
  readonly folder: string;
  readonly downloaded: string;
  /** Folder with the jars and their start script. */
  readonly java: string;
}

function cachedServers(cacheFolder: string): CachedServers {
  const folder = join(cacheFolder, 'bin');
  return {
    folder,
    downloaded: join(folder, 'test-server-sdk'),
    java: join(folder, `test-server-java-${JAVA_SERVER_VERSION}`),
  };
}

async function find({ downloaded, java }: CachedServers, environment: Environment): Promise<string> {
  if (await isExecutable(downloaded)) return downloaded;
  const script = join(java, JAVA_START_SCRIPT);
  if (!(await isExecutable(script))) throw new Error('nothing found');
  await javaCommand(environment);
  return script;
}

async function executable(path: string): Promise<string> {
  if (!(await isExecutable(path))) throw new Error('it is not an executable file');
  return path;
}

async function download(target: string, options: BinaryOptions, environment: Environment): Promise<string> {
  options.say(
    'Downloading a Temporal test server. This happens once (about 100 MB, usually under a minute).',
  );
  return (options.download ?? downloadWithSdk)('time-skipping', target, {
    environment,
    signal: options.signal,
  });
}

async function fetchJava(target: string, options: BinaryOptions, environment: Environment): Promise<string> {
  await javaCommand(environment);
  const maven = await findOnPath('mvn', environment).catch(() => {
    throw new Error('`mvn` is not on PATH; install Maven');
  });
  options.say('The download failed. Installing the Java test server with Maven instead (38 MB, 10 to 60 s).');
  await rm(target, { recursive: true, force: true });
  await installAt(target, (folder) => gatherJars(maven, folder, environment, options.signal));
  await archiveClasses(target, environment).catch(() => undefined);
  return join(target, JAVA_START_SCRIPT);
}

/** Returns the `java` of JAVA_HOME or PATH. If neither works, throws an error that says what to install. */
async function javaCommand(environment: Environment): Promise<string> {
  const home = environment['JAVA_HOME'];
  const java = home
    ? join(home, 'bin', 'java')
    : await findOnPath('java', environment).catch(() => undefined);
  if (java === undefined || !(await isExecutable(java))) {
    throw new Error(
      `\`java\` is not ${home ? 'in JAVA_HOME' : 'on PATH'}; install Java 11 or newer, and Maven`,
    );
  }
  return java;
}

async function gatherJars(
  maven: string,
  parent: string,
  environment: Environment,
  signal?: AbortSignal,
): Promise<string> {
  const folder = join(parent, 'server');
  const jars = join(folder, 'jars');
  await mkdir(jars, { recursive: true });
  await writeFile(join(folder, 'pom.xml'), POM);
  const goal = ['dependency:copy-dependencies', `-DoutputDirectory=${jars}`, '-DincludeScope=runtime'];
  const args = ['-q', '-B', '-f', join(folder, 'pom.xml'), ...goal];
  await runCommand(maven, args, { environment, folder, signal, timeout: MAVEN_TIMEOUT });
  const names = (await readdir(jars)).filter((name) => name.endsWith('.jar')).sort();
  if (names.length === 0) throw new Error('Maven copied no jars');
  await writeFile(join(folder, JAVA_START_SCRIPT), runScript(names));
  await chmod(join(folder, JAVA_START_SCRIPT), 0o755);
  return folder;
}

const POM = `<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <groupId>cadre</groupId>
  <artifactId>test-server</artifactId>
  <version>1</version>
  <packaging>pom</packaging>
  <dependencies>
    <dependency>
      <groupId>io.temporal</groupId>
      <artifactId>temporal-test-server</artifactId>
      <version>${JAVA_SERVER_VERSION}</version>
    </dependency>
    <dependency>
      <groupId>org.slf4j</groupId>
      <artifactId>slf4j-nop</artifactId>
      <version>1.7.36</version>
    </dependency>
  </dependencies>
</project>
`;

/**
 * Returns the start script. It replaces itself with the server (`exec`), so that killing the script kills the
 * server. A watchdog checks every second if the parent process still exists, and ends the server if not, such
 * as after an interrupted test run. With an archive of loaded classes, the start takes 250 instead of 600 ms.
 * Java ignores an archive of another version.
 */
function runScript(jars: readonly string[]): string {
  return `#!/bin/sh
dir=\${0%/*}
classes="${jars.map((jar) => `$dir/jars/${jar}`).join(':')}"
java=\${JAVA_HOME:+$JAVA_HOME/bin/}java
archive=
if [ -f "$dir/classes.jsa" ]; then archive="-XX:SharedArchiveFile=$dir/classes.jsa"; fi
parent=$PPID
(
  while kill -0 "$parent" && kill -0 $$; do sleep 1; done
  kill $$
) </dev/null >/dev/null 2>&1 &
exec "$java" ${QUICK_START.join(' ')} \${archive:+"$archive"} \${CADRE_JAVA_OPTIONS:-} -cp "$classes" ${JAVA_MAIN_CLASS} "$@"
`;
}

/**
 * Starts the server once so that Java writes an archive of its loaded classes. Java versions before 13 cannot
 * do this, which only makes the start slower.
 */
async function archiveClasses(folder: string, environment: Environment): Promise<void> {
  const port = await pickPort([]);
  const made = join(folder, 'classes.new');
  const child = spawn(join(folder, JAVA_START_SCRIPT), [String(port), '--enable-time-skipping'], {
    env: { ...environment, CADRE_JAVA_OPTIONS: `-XX:ArchiveClassesAtExit=${made}` },
    stdio: 'ignore',
    detached: true,
  });
  const ended = new Promise<void>((resolve) =>
    child.once('exit', () => resolve()).once('error', () => resolve()),
  );
  const isOver = async (): Promise<boolean> =>
    child.exitCode !== null || (await probe(port)).kind === 'temporal';
  await pollUntil(isOver, { interval: 50, timeLimit: ARCHIVE_TIMEOUT });
  killGroup(child.pid, 'SIGTERM');
  await within(ended, ARCHIVE_TIMEOUT, { ref: false });
  killGroup(child.pid, 'SIGKILL');
  await rename(made, join(folder, 'classes.jsa'));
}
