import { type Guarantee, NO_EDIT, step } from './guarantee';

export const EDITS: readonly Guarantee[] = [
  {
    name: 'Edit',
    claim: 'The effects of a replaced turn remain.',
    except: NO_EDIT,
    async scenario({ start, service }) {
      const run = await start([step('friday', 'booker')]);
      expect(await run.outcome()).toEqual({ result: ['friday'] });
      const edited = await run.edit?.([step('monday', 'booker')], { undo: false });
      expect(await edited?.outcome()).toEqual({ result: ['monday'] });
      expect(service.log).toEqual(['friday act', 'monday act']);
    },
  },
  {
    name: 'Edit with undo',
    claim: 'The replaced turn is undone before the new one starts. A repeated edit counts once.',
    except: NO_EDIT,
    async scenario({ start, service }) {
      const run = await start([step('friday', 'booker')]);
      expect(await run.outcome()).toEqual({ result: ['friday'] });
      for (let requests = 0; requests < 2; requests += 1) {
        const edited = await run.edit?.([step('monday', 'booker')], { undo: true });
        expect(await edited?.outcome()).toEqual({ result: ['monday'] });
      }
      expect(service.log).toEqual(['friday act', 'friday undo', 'monday act']);
    },
  },
];
