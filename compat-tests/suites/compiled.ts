import { existsSync, readFileSync } from 'node:fs';
import { dirname, join, relative, sep } from 'node:path';
import type { Plugin } from 'vitest/config';

/** Matches the paths that `compiledModules` gives, which Vitest is to leave to Node.js. */
export const IN_DIST = /\/dist\/(server|cluster|storage|bench|examples|compat-tests)\//;

/**
 * Lets tests import from `dist/` whatever is there, which saves translating it. Only for runs that follow a
 * build.
 */
export const compiledModules: Plugin = {
  name: 'compiled modules',
  enforce: 'pre',
  resolveId(target, importer) {
    if (!importer?.endsWith('.ts') || !/^\..*\.js$/.test(target) || needsSources(importer)) return null;
    return compiledOf(join(dirname(importer), target)) ?? null;
  },
};

function compiledOf(source: string): string | undefined {
  const path = join(process.cwd(), 'dist', relative('.', source)).replace(/\.ts$/, '.js');
  return existsSync(path) ? path.replaceAll(sep, '/') : undefined;
}

/** Vitest can mock only what it loads itself. So a test with a mock gets sources, and so do these in turn. */
function needsSources(importer: string): boolean {
  return compiledOf(importer) !== undefined || /^vi\.mock\(/m.test(readFileSync(importer, 'utf8'));
}
