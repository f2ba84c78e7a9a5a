import assert from 'node:assert/strict';
import { EntityId, Repository, Schema } from 'redis-om';
import { clientOf, keep } from './keeper.mjs';

const client = await clientOf('redis-om');
const visits = new Repository(new Schema('visit', { number: { type: 'number' } }), client);
const FIELDS = {
  artist: { type: 'string' },
  title: { type: 'text' },
  year: { type: 'number', sortable: true },
  genres: { type: 'string[]' },
  isLive: { type: 'boolean' },
  bought: { type: 'date' },
  studio: { type: 'point' },
};
const ALBUMS = [
  ['Björk & Co.', 'Running through gardens', 1995, ['pop', 'trip-hop'], false, -21.9],
  ['The Owls', 'Gardens at night', 2004, ['rock', 'pop'], true, 10.4],
  ['The Owls', 'Butterfly', 2019, ['rock'], false, 25.5],
].map(([artist, title, year, genres, isLive, longitude]) => ({
  artist,
  title,
  year,
  genres,
  isLive,
  bought: new Date(`${year}-06-01`),
  studio: { longitude, latitude: 64 },
}));

async function searches(albums) {
  const where = (field) => albums.search().where(field);
  for (const [search, years] of [
    [where('artist').equals('Björk & Co.'), [1995]],
    [where('artist').equals('The Owls').and('year').not.greaterThan(2004), [2004]],
    [where('genres').containsOneOf('trip-hop', 'jazz').or('isLive').true(), [1995, 2004]],
    [where('title').matches('garden run'), [1995]],
    [where('title').matches('butter*'), [2019]],
    [where('title').matchesExactly('through gardens'), [1995]],
    [where('title').matches('buterfly', { fuzzyMatching: true }), [2019]],
    [where('bought').after(new Date('2000-01-01')), [2004, 2019]],
    [where('studio').inRadius((circle) => circle.origin(10, 64).radius(50).miles), [2004]],
  ]) {
    const found = await search.sortAscending('year').return.all({ pageSize: 2 });
    assert.deepEqual([search.query, found.map(({ year }) => year)], [search.query, years]);
  }
}

async function catalogue(options) {
  const early = new Repository(new Schema('album', { year: FIELDS.year }, options), client);
  await early.createIndex();
  const albums = new Repository(new Schema('album', FIELDS, options), client);
  const [first] = await Promise.all(ALBUMS.map((album) => albums.save(album)));
  // The schema has changed, so this drops the index and makes a new one of the saved albums.
  await albums.createIndex();
  assert.deepEqual(await albums.fetch(first[EntityId]), first);
  await searches(albums);
  await albums.save({ ...first, year: 2030 });
  assert.equal(await albums.search().return.maxId('year'), first[EntityId]);
  await albums.expire(first[EntityId], 0);
  assert.equal(await albums.search().return.count(), 2);
  await clear(albums);
}

async function clear(repository) {
  await repository.remove(await repository.search().return.allIds());
  assert.equal(await repository.search().return.count(), 0);
  await repository.dropIndex();
}

await keep({
  async round(number) {
    await visits.createIndex();
    await visits.save({ number });
    await catalogue();
    await catalogue({ dataStructure: 'HASH' });
  },
  kept: async () => (await visits.search().return.all()).map(({ number }) => number),
  clear: () => clear(visits),
});
