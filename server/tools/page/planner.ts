import { h, type JSX } from 'preact';
import { LIMITS, type Plan, RESOURCES } from '../plan/plan.js';
import { amountOf, boundText, headline, oneLessText, repairLines, warnings } from '../plan/plan-text.js';
import { KEYS, planned, QUESTIONS } from '../plan/request.js';
import { percent } from './words.js';

const [DATA, ...OTHERS] = QUESTIONS;
const FIELDS = [DATA, { ...KEYS, title: 'or how many keys there are' }, ...OTHERS];
const answers: Record<string, string> = {};

/** Draws a form that computes how many machines a cluster needs, like `ringkv plan`, as the user types. */
export function planner(draw: () => void): JSX.Element {
  const result = planned(answers);
  return h('section', { class: 'planner' }, [
    h('h1', {}, typeof result === 'string' ? 'How many machines?' : headline(result.plan)),
    h('div', { class: 'sheet' }, [
      h(
        'form',
        { onSubmit: (event: Event) => event.preventDefault() },
        FIELDS.map((one) => field(one, draw)),
      ),
      h('output', {}, typeof result === 'string' ? h('p', { class: 'lost' }, result) : resultOf(result.plan)),
    ]),
  ]);
}

function field(
  { name, title, byDefault, read, least }: (typeof QUESTIONS)[number],
  draw: () => void,
): JSX.Element {
  const text = answers[name] ?? byDefault;
  const value = read(text);
  return h('label', { key: name }, [
    h('span', {}, title),
    h('input', {
      ...{ name, value: text, autocomplete: 'off', spellcheck: false },
      'aria-invalid': text !== byDefault && (value === undefined || value < least),
      onInput: ({ currentTarget }: Event) => {
        answers[name] = (currentTarget as HTMLInputElement).value;
        draw();
      },
    }),
  ]);
}

function resultOf(plan: Plan): JSX.Element[] {
  const head = ['Each machine', '', 'In use', 'One down', 'At most'];
  return [
    h('p', {}, boundText(plan)),
    h('table', {}, [
      h(
        'thead',
        {},
        h(
          'tr',
          {},
          head.map((title, i) => h('th', { scope: 'col', class: i > 0 ? 'number' : '' }, title)),
        ),
      ),
      h(
        'tbody',
        {},
        RESOURCES.map((one) =>
          h('tr', {}, [
            h('th', { scope: 'row', title: formulaOf(plan, one) }, one),
            ...[
              amountOf(plan, one),
              ...[plan.loads, plan.oneDown, LIMITS].map((loads) => percent(loads[one])),
            ].map((text) => h('td', { class: 'number' }, text)),
          ]),
        ),
      ),
    ]),
    ...[oneLessText(plan), ...repairLines(plan), ...warnings(plan)].map((text) => h('p', {}, text)),
    h('details', { open: true }, [
      h('summary', {}, 'Formulas'),
      h(
        'dl',
        {},
        plan.formulas.flatMap(([what, formula]) => [h('dt', {}, what), h('dd', {}, formula)]),
      ),
    ]),
  ];
}

const formulaOf = ({ formulas }: Plan, resource: string): string =>
  formulas.find(([what]) => what === resource)?.[1] ?? '';
