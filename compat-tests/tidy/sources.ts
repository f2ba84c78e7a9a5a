import { readdirSync, readFileSync } from 'node:fs';

export interface SourceFile {
  /** From the project's folder, with `/`. */
  readonly path: string;
  readonly text: string;
}

export const FOLDERS = ['server', 'cluster', 'storage', 'compat-tests', 'bench', 'examples'];

/** Every TypeScript file of the project. */
export function sourceFiles(): SourceFile[] {
  return FOLDERS.flatMap(pathsUnder)
    .sort()
    .map((path) => ({ path, text: readFileSync(path, 'utf8') }));
}

/** A recursive `readdirSync` would spend seconds among the libraries of `compat-tests/programs`. */
function pathsUnder(folder: string): string[] {
  return readdirSync(folder, { withFileTypes: true }).flatMap((entry) => {
    const path = `${folder}/${entry.name}`;
    if (entry.isDirectory()) return entry.name === 'node_modules' ? [] : pathsUnder(path);
    return path.endsWith('.ts') ? [path] : [];
  });
}

/** Whether it is part of the program, not of its tests. */
export function isProgram({ path }: SourceFile): boolean {
  return !/\.test(-support)?\.ts$/.test(path);
}

export interface Import {
  /** A path from the project's folder for its own files, a name for a package. */
  readonly target: string;
  /** What stands between the braces, as the target calls it. */
  readonly names: readonly string[];
  readonly isLazy: boolean;
}

/** What a file imports or exports of others, types too. */
export function importsIn({ path, text }: SourceFile): Import[] {
  const folder = path.split('/').slice(0, -1);
  const imports =
    /^(?:import|export)\b([^;]*?)\bfrom '([^']+)';|^import '([^']+)';|\bawait import\('([^']+)'\)/gms;
  return [...text.matchAll(imports)].map(([, clause = '', from, bare, lazy]) => {
    const target = from ?? bare ?? lazy;
    return {
      target: target.startsWith('.') ? resolved(folder, target) : target,
      names: [...clause.matchAll(/[{,]\s*(?:type )?(\w+)/g)].map(([, name]) => name),
      isLazy: lazy !== undefined,
    };
  });
}

function resolved(folder: readonly string[], target: string): string {
  const parts = [...folder];
  for (const step of target.split('/')) {
    if (step === '..') parts.pop();
    else if (step !== '.') parts.push(step);
  }
  return parts.join('/').replace(/\.js$/, '.ts');
}
