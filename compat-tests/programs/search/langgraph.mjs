import assert from 'node:assert/strict';
import { Annotation, Command, interrupt, START, StateGraph } from '@langchain/langgraph';
import { RedisSaver } from '@langchain/langgraph-checkpoint-redis';
import { RedisStore } from '@langchain/langgraph-checkpoint-redis/store';
import { DIMENSIONS, embeddings, keep, url } from './keeper.mjs';

const checkpointer = await RedisSaver.fromUrl(url);
const store = await RedisStore.fromConnString(url, { index: { dims: DIMENSIONS, embed: embeddings } });
const said = Annotation({ reducer: (all, more) => all.concat(more), default: () => [] });
const graph = new StateGraph(Annotation.Root({ said }))
  .addNode('ask', () => ({ said: [interrupt('go on?')] }))
  .addEdge(START, 'ask')
  .compile({ checkpointer });
const thread = (number) => ({ configurable: { thread_id: `talk-${number}` } });
const ROUNDS = ['rounds', 'user-1'];
const rounds = () => store.search(ROUNDS, { query: 'round', limit: 10_000 });

async function steps(number, options) {
  const found = [];
  for await (const { metadata } of graph.getStateHistory(thread(number), options)) found.push(metadata.step);
  return found.sort((a, b) => a - b);
}

/** Ends the conversation that an earlier round began, perhaps under another leader or before the backup. */
async function resume(number) {
  const state = await graph.invoke(new Command({ resume: 'ja, grüß dich' }), thread(number));
  assert.deepEqual(state.said, [number, 'ja, grüß dich']);
  assert.deepEqual(await steps(number), [-1, 0, 1]);
  assert.deepEqual(await steps(number, { filter: { source: 'input', step: -1 } }), [-1]);
  await checkpointer.deleteThread(`talk-${number}`);
  assert.deepEqual(await steps(number), []);
}

async function memories(roundCount) {
  const likes = ['likes', 'of', 'ann'];
  await store.put(likes, 'food:main', { text: 'soup' });
  await store.put(likes, 'food:main', { text: 'pizza', stars: 5 });
  await store.put(likes, 'sport', { text: 'running', stars: 3 }, { ttl: 60 });
  assert.deepEqual((await store.get(likes, 'food:main')).value, { text: 'pizza', stars: 5 });
  const keys = async (options) => (await store.search(['likes'], options)).map(({ key }) => key);
  assert.deepEqual(await keys(), ['sport', 'food:main']);
  assert.deepEqual(await keys({ query: 'piazza', similarityThreshold: 0.9 }), ['food:main']);
  assert.deepEqual(await keys({ filter: { stars: { $lt: 4 } } }), ['sport']);
  assert.deepEqual(await store.listNamespaces(), [likes, ROUNDS]);
  for (const key of await keys()) await store.delete(likes, key);
  assert.equal(await store.get(likes, 'sport'), null);
  const { totalDocuments, vectorDocuments, indexInfo } = await store.getStatistics();
  for (const count of [totalDocuments, vectorDocuments, indexInfo.numDocs])
    assert.equal(Number(count), roundCount);
}

await keep({
  async round(number) {
    if (number > 0) await resume(number - 1);
    await graph.invoke({ said: [number] }, thread(number));
    await store.put(ROUNDS, `round-${number}`, { text: `round ${number}`, number });
    await memories(number + 1);
  },
  kept: async () => (await rounds()).map(({ value }) => value.number),
  async clear() {
    const all = await rounds();
    await resume(all.length - 1);
    for (const { key } of all) await store.delete(ROUNDS, key);
  },
});
