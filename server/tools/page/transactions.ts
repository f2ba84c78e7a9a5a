import { h, type JSX } from 'preact';
import type { TransactionsView } from './cluster-view.js';
import { count, ms } from './words.js';

export function transactions({ perSecond, wait, givenUp }: TransactionsView): JSX.Element {
  const figure = (shown: string, name: string): JSX.Element => h('p', {}, [h('b', {}, shown), ` ${name}`]);
  return h('section', { class: 'transactions' }, [
    h('h2', {}, 'Transactions across shards'),
    figure(count(Math.ceil(perSecond)), 'a second'),
    figure(ms(wait), 'mean wait'),
    figure(count(givenUp), 'given up and repeated'),
  ]);
}
