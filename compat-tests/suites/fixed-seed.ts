// Before each file of unit tests: fast-check draws the same values in every run. `PROPERTY_SEED` chooses
// others.
import * as fc from 'fast-check';

fc.configureGlobal({ seed: Number(process.env['PROPERTY_SEED'] ?? 1) });
