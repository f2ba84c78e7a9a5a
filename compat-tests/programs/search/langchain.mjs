import assert from 'node:assert/strict';
import { FluentRedisVectorStore, Geo, Num, RedisVectorStore, Tag, Text } from '@langchain/redis';
import { clientOf, embeddings, keep } from './keeper.mjs';

const redisClient = await clientOf('@langchain/redis');
// This store names new keys by the number of documents in FT.INFO, so a wrong number loses a document.
const notes = new RedisVectorStore(embeddings, { redisClient, indexName: 'notes' });
const ANIMALS = [
  { pageContent: 'buzzing bees', metadata: { kind: 'insect', legs: 6, home: [13.4, 52.5] } },
  { pageContent: 'a purring cat', metadata: { kind: 'mammal', legs: 4, home: [2.35, 48.85] } },
  { pageContent: 'Möwen im Wind', metadata: { kind: 'bird', legs: 2, home: [10, 53.55] } },
];
const kinds = async (found) => (await found).map(({ metadata }) => metadata.kind);

async function plainStore() {
  const store = await RedisVectorStore.fromDocuments(ANIMALS, embeddings, { redisClient, indexName: 'zoo' });
  const [[nearest, distance], [, next]] = await store.similaritySearchWithScore('Möwen im Wind');
  assert.equal(nearest.pageContent, 'Möwen im Wind');
  assert.ok(Math.abs(distance) < 1e-6 && next > 0.1);
  assert.deepEqual(await kinds(store.asRetriever(1).invoke('purring')), ['mammal']);
  assert.deepEqual(await kinds(store.similaritySearch('bees', 4, '*mammal*')), ['mammal']);
  await store.delete({ ids: ['1'] });
  assert.deepEqual(await kinds(store.similaritySearch('bees')), ['insect', 'bird']);
  await store.delete({ deleteAll: true });
  assert.equal(await store.checkIndexExists(), false);
}

async function fluentStore() {
  const customSchema = [
    { name: 'kind', type: 'text' },
    { name: 'legs', type: 'numeric' },
    { name: 'home', type: 'geo' },
    { name: 'marks', type: 'tag' },
  ];
  const marked = ANIMALS.map(({ pageContent, metadata }, i) => ({
    pageContent,
    metadata: { ...metadata, home: metadata.home.join(), marks: ['alive', `cage-${i}`] },
  }));
  const store = await FluentRedisVectorStore.fromDocuments(marked, embeddings, {
    redisClient,
    indexName: 'zoo',
    customSchema,
  });
  const where = (filter) => kinds(store.similaritySearch('bees', 4, filter));
  assert.deepEqual(await where(Tag('marks').eq('cage-1')), ['mammal']);
  assert.deepEqual(await where(Num('legs').lt(6).and(Tag('marks').ne('cage-1'))), ['bird']);
  assert.deepEqual(await where(Geo('home').within(13, 52, 100, 'km').or(Text('kind').eq('bird'))), [
    'insect',
    'bird',
  ]);
  assert.ok(await store.dropIndex(true));
  assert.deepEqual(await redisClient.keys('doc:zoo:*'), []);
}

await keep({
  async round(number) {
    await notes.addDocuments([{ pageContent: `note ${number}`, metadata: { number } }]);
    await plainStore();
    await fluentStore();
  },
  kept: async () => (await notes.similaritySearch('note', 10_000)).map(({ metadata }) => metadata.number),
  clear: () => notes.delete({ deleteAll: true }),
});
