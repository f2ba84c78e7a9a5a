import type { Command } from 'commander';
import { planText } from './plan-text.js';
import { type Answers, assumptions, KEYS, planned, QUESTIONS } from './request.js';

/** Adds `ringkv plan`, which needs no running node. `wrongSettings` is the exit code for invalid options. */
export function addPlanCommand(program: Command, wrongSettings: number): void {
  const command = program
    .command('plan')
    .description('estimate how many machines a cluster needs, and show why')
    .option(`--${KEYS.name} <value>`, KEYS.title);
  for (const { name, title, byDefault } of QUESTIONS)
    command.option(`--${name} <value>`, `${title} (default: ${byDefault})`);
  command.option('--unsharded', 'check whether an unsharded cluster of such machines is enough', false);
  command.option('--json', 'print JSON instead of text', false).action(({ json, unsharded, ...given }) => {
    const answers: Answers = Object.fromEntries(
      Object.entries<string>(given).map(([name, value]) => [
        name.replace(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`),
        value,
      ]),
    );
    const result = planned(answers, unsharded);
    if (typeof result === 'string') {
      process.stderr.write(`ringkv: ${result}\n`);
      process.exit(wrongSettings);
    }
    const assumed = assumptions(answers);
    const byName = Object.fromEntries(assumed.map(({ name, byDefault }) => [name, byDefault]));
    const text = json ? JSON.stringify({ ...result.plan, assumed: byName }) : planText(result.plan, assumed);
    process.stdout.write(`${text}\n`);
  });
}
