import type { Command } from 'commander';
import { checkSchedules } from './schedules';
import { type CommonFlags, withCommonOptions } from '../../../cli-kit/options/connection-options';
import type { Execute } from '../../../cli-kit/execute';
import { EXIT } from '../../../cli-kit/exit';
import { encryptArtifacts } from '../../../storage/encryption/encrypt-artifacts';
import { openKeyring } from '../../../storage/encryption/keyring';
import { openArtifacts } from '../../../storage/open-artifacts';
import { isPostgresStore } from '../../../storage/postgres/postgres-artifact-store';
import { type Output, table } from '../../../cli-kit/output';
import { configOf, locateServer, namesTeam } from '../../../cli-kit/session';
import { checkAddresses, checkRecovery } from './database';
import { checkEncryption } from './encryption';
import { type Finding, attempt, ok } from './finding';
import { checkBundle, checkNode, checkTemporalSdk } from './installation';
import { checkKnowledgeSize, checkUnmigratedNames } from './knowledge';
import { checkAgentModels, checkModel, checkPrices, checkRetiredModels } from './model';
import { checkNativeConnection } from './native-connection';
import { checkOtherTeams } from './other-teams';
import { checkCadre, checkServer } from './server';
import { checkArtifacts, checkLedger, checkStreams } from './storage';
import { checkTeamRecord } from './team-record';
import { findOperatorWaits } from '../../../models/tools/operator-waits';
import { withConnectionPlugins } from '../../../client/connection/connection';
import { extendClient, keyringOf } from '../../../client/extensions/extend-client';

export function doctorCommand(program: Command, execute: Execute): void {
  withCommonOptions(program.command('doctor')).action((flags: CommonFlags) =>
    execute(flags, (output) => doctor(flags, output)),
  );
}

async function doctor(flags: CommonFlags, output: Output): Promise<number> {
  const findings: Finding[] = [];
  const add = (finding: Finding): void => {
    findings.push(finding);
    print(finding, output);
  };
  add(checkNode());
  if (process.platform === 'win32')
    add({ check: 'platform', kind: 'warning', message: 'Windows is not supported', fix: 'Use WSL.' });
  add(checkTemporalSdk());
  add(checkBundle());
  for (const finding of checkAddresses()) add(finding);
  await attempt('artifacts', add, async () => add(await checkArtifacts()));
  await attempt('ledger', add, async () => add(await checkLedger()));
  await attempt('recovery', add, async () => {
    if (findings.some(({ check, kind }) => check === 'artifacts' && kind === 'failed')) return;
    const store = openArtifacts();
    if (isPostgresStore(store)) add(await checkRecovery(store.database));
  });
  if (process.env['CADRE_STREAMS']) await attempt('streams', add, async () => add(await checkStreams()));
  const config = await attempt('configuration', add, async () => {
    const loaded = await configOf(flags);
    const names = loaded.agents.map(({ name }) => name).join(', ');
    add(ok('configuration', `${loaded.file ?? 'no configuration file'}; cadre "${loaded.cadre}": ${names}`));
    return loaded;
  });
  await attempt('encryption', add, async () => {
    // Without keys, an invalid address of the store is only reported above.
    const keyring = openKeyring(config?.encryptionKeys);
    if (
      keyring === undefined &&
      findings.some(({ check, kind }) => check === 'artifacts' && kind === 'failed')
    )
      return;
    const finding = await checkEncryption(openArtifacts(), keyring);
    if (finding !== undefined) add(finding);
  });
  const prices = await attempt('prices', add, () => checkPrices(add));
  checkRetiredModels(config?.agents ?? [], add);
  await attempt('model', add, () => checkModel(prices, add));
  await checkAgentModels(config?.agents ?? [], add);
  for (const warning of findOperatorWaits(config?.agents ?? []))
    add({ check: 'trust', kind: 'warning', ...warning });
  const at = await attempt('connection', add, async () =>
    withConnectionPlugins(await locateServer(flags), config ?? {}),
  );
  const client = at === undefined ? undefined : await attempt('server', add, () => checkServer(at, add));
  if (at !== undefined && client !== undefined) add(await checkNativeConnection(at));
  if (at !== undefined && client !== undefined && config !== undefined) {
    const extended = await attempt('extensions', add, () => extendClient(client, config, config.cadre));
    await checkCadre(extended ?? client, config, at, add);
    await checkSchedules(extended ?? client, config, add);
    await checkKnowledgeSize(extended ?? client, config.cadre, add);
    if (!findings.some(({ check, kind }) => check === 'artifacts' && kind === 'failed')) {
      const temporal = extended ?? client;
      const artifacts = encryptArtifacts(openArtifacts(), keyringOf(temporal));
      await checkOtherTeams({ temporal, cadre: config.cadre, artifacts }, add);
      await checkUnmigratedNames(
        { temporal, cadre: config.cadre, artifacts },
        config.sharedKnowledge ?? [],
        add,
      );
      if (namesTeam(config, flags))
        await attempt('record', add, () => checkTeamRecord(temporal, config.cadre, artifacts, add));
    }
    await client.connection.close();
  }
  output.value({ ok: findings.every(({ kind }) => kind !== 'failed'), findings });
  if (client === undefined) return EXIT.unreachable;
  return findings.some(({ kind }) => kind === 'failed') ? EXIT.failed : EXIT.done;
}

function print({ check, kind, message, fix, marks }: Finding, output: Output): void {
  const mark = {
    ok: output.paint('green', '✓'),
    warning: output.paint('yellow', '!'),
    failed: output.paint('red', '✗'),
  }[kind];
  for (const line of table([[`${mark} ${check.padEnd(13)}`, message]])) output.line(line);
  for (const line of fix?.split('\n') ?? []) output.line(`${' '.repeat(17)}→ ${line}`);
  for (const line of marks?.split('\n') ?? []) output.line(`${' '.repeat(17)}${line}`);
}
