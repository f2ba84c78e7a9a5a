import { h, type JSX } from 'preact';
import type { RingChange } from './ring-change.js';
import type { Pin } from './ring-drawing.js';
import { visible } from './words.js';

/** The example keys that the list starts with. */
const EXAMPLES = ['user:1', 'user:2', 'cart:1', 'cart:2', 'session:1'];
const MOST = 50;
const MOST_CHARACTERS = 1000;

let keys: readonly string[] = EXAMPLES;
let typed = '';

/**
 * Draws an editable list of keys, with the nodes that hold each key before and after a simulated ring change.
 * `badge` draws a node's icon, and `called` returns its display name.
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

/** Returns a marker on the ring drawing for each listed key. Keys that gain a new replica are highlighted. */
export function keyPins({ follow }: RingChange): Pin[] {
  return keys.map((key) => {
    const { before, after, at } = follow(key);
    const isMoved = after.some((name) => !before.includes(name));
    return { at, stands: isMoved ? 'out' : 'back' };
  });
}

/** Draws the nodes that keep their replica of a key, and an arrow for each replica that moves. */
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
