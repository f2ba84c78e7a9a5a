import { h, type JSX } from 'preact';
import type { RingChange } from './ring-change.js';
import type { Mark } from './ring-drawing.js';
import { visible } from './words.js';

/** Somebody who has yet to type one sees what happens to these. */
const EXAMPLES = ['user:1', 'user:2', 'cart:1', 'cart:2', 'session:1'];
const MOST = 50;
const MOST_CHARACTERS = 1000;

let keys: readonly string[] = EXAMPLES;
let typed = '';

/**
 * Keys to be watched while nodes are tried out: who has their copies, and what becomes of these. `badge`
 * stands for a node.
 */
export function followedKeys(
  change: RingChange,
  badge: (name: string) => JSX.Element,
  called: (name: string) => string,
  draw: () => void,
): JSX.Element {
  const keep = (next: readonly string[]): void => {
    keys = next;
    draw();
  };
  const add = (event: Event): void => {
    event.preventDefault();
    const key = typed;
    typed = '';
    keep(key === '' || keys.includes(key) ? keys : [...keys, key]);
  };
  return h('div', { class: 'keys' }, [
    h('h3', {}, 'Keys, and the nodes that have their copies'),
    h(
      'ul',
      {},
      keys.map((key) => {
        return h('li', { key }, [
          h('code', { title: visible(key) }, visible(key)),
          copiesOf(change.follow(key), badge, called),
          h(
            'button',
            {
              type: 'button',
              onClick: () => keep(keys.filter((one) => one !== key)),
              'aria-label': `Remove ${visible(key)}`,
            },
            'Remove',
          ),
        ]);
      }),
    ),
    h('form', { class: 'buttons', onSubmit: add }, [
      h('input', {
        ...{ name: 'key', value: typed, maxLength: MOST_CHARACTERS, placeholder: 'a key of yours' },
        ...{ 'aria-label': 'Key', autocomplete: 'off', spellcheck: false },
        onInput: ({ currentTarget }: Event) => {
          typed = (currentTarget as HTMLInputElement).value;
        },
      }),
      h('button', { type: 'submit', disabled: keys.length >= MOST }, 'Add a key'),
    ]),
  ]);
}

/** Where they are on the ring; those that move stand out. */
export function keyMarks({ follow }: RingChange): Mark[] {
  return keys.map((key) => {
    const { before, after, at } = follow(key);
    const isMoved = after.some((name) => !before.includes(name));
    return { at, stands: isMoved ? 'out' : 'back' };
  });
}

/** Who keeps one; and who gives one to whom. */
function copiesOf(
  { before, after }: ReturnType<RingChange['follow']>,
  badge: (name: string) => JSX.Element,
  called: (name: string) => string,
): JSX.Element {
  const stay = after.filter((name) => before.includes(name));
  const come = after.filter((name) => !before.includes(name));
  const gone = before.filter((name) => !after.includes(name));
  const moves = Array.from({ length: Math.max(come.length, gone.length) }, (_, i) => [gone[i], come[i]]);
  const text = moves.flatMap(([from, to]) => [from && `from ${called(from)}`, to && `to ${called(to)}`]);
  const label = [`on ${stay.map(called).join(', ')}`, ...text.filter(Boolean)].join(' ');
  return h('span', { class: 'copies', role: 'img', 'aria-label': label, title: label }, [
    ...stay.map(badge),
    ...moves.map(([from, to]) => h('b', {}, [from && h('s', {}, badge(from)), '→', to && badge(to)])),
  ]);
}
