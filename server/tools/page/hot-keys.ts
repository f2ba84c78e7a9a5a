import { h, type JSX } from 'preact';
import type { HotKeyView } from './cluster-view.js';
import { count, visible } from './words.js';

export function hotKeys(keys: readonly HotKeyView[]): JSX.Element {
  return h('section', { class: 'hot-keys' }, [
    h('h2', {}, 'Hottest keys'),
    keys.length === 0
      ? h('p', { class: 'quiet' }, 'No key is read far more than the others.')
      : h(
          'ol',
          {},
          keys.map(({ db, key, readsPerSecond }) =>
            h('li', { key: `${db}:${key}` }, [
              h('code', { title: visible(key) }, `${visible(key)}${db > 0 ? ` (database ${db})` : ''}`),
              h('span', {}, `${count(readsPerSecond)} reads/s`),
              h('meter', { max: keys[0].readsPerSecond, value: readsPerSecond, 'aria-hidden': true }),
            ]),
          ),
        ),
  ]);
}
