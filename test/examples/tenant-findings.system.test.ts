// `callTask` has one knowledge for all tenants, so this pattern runs on the time-skipping server.
import { TestCadre } from 'cadre/testing';
import config from '../../examples/patterns/tenant-findings';

let cadre: TestCadre;
beforeAll(async () => {
  cadre = await TestCadre.create(config);
});
afterAll(() => cadre?.close());

test('each tenant gets its own earlier findings, and none of another', async () => {
  const study = async (tenant: string, finding: string) =>
    (await cadre.client.start('study', { finding }, { tenant })).result();
  expect(await study('acme', 'the roof leaks')).toEqual(['the roof leaks']);
  expect(await study('globex', 'the door sticks')).toEqual(['the door sticks']);
  expect(await study('acme', 'the cellar is damp')).toEqual(['the roof leaks', 'the cellar is damp']);
});
