import { QUORUM } from '../../../cluster/ring/index.js';
import { packStrings, unpackStrings } from '../../../storage/values/index.js';
import { CommandError, Errors, isError, joined } from '../../protocol/resp/index.js';
import { READ, WRITE } from '../../services/acl/index.js';
import type { ServerCall } from '../../services/call/index.js';
import type { Catalog, ListedIndex } from '../../services/search/catalog/index.js';
import { UNSEARCHABLE } from '../../services/search/indexes/index.js';
import { parseSearch } from '../../services/search/query/index.js';
import { CHANGE_ROW, replicated } from './definitions.js';
import { askLeader, type IndexRead, type ReadingSpec } from './index-read.js';
import { checkRights, replyInOrder, statusReply } from './search-row.js';

/** redis-om compares this text, with its capital letter. */
const UNKNOWN = 'Unknown Index name';
/** Documents are deleted in pages, which end at either bound. */
const PAGE = { keys: 10_000, bytes: 1 << 20 };
/** The first character of a page says whether more may follow. */
const [MORE, LAST] = ['+', '.'];

type Done = (failure: string | null) => void;

const isDropIndex = (name: string): boolean => name.includes('dropindex');

/** Whether the command of this name drops an index together with its documents. */
export function deletesDocuments(name: string, argv: readonly string[]): boolean {
  if (!dropCommands.some((spec) => spec.name === name)) return false;
  return isDropIndex(name) ? argv[2]?.toUpperCase() === 'DD' : !argv[2];
}

function drop(call: ServerCall, excused?: string): void {
  const { argv, reply, server } = call;
  const { name } = call.row.spec;
  if (argv.length > 3) return reply.error(Errors.arity(name));
  // Older versions of redis-py send an empty argument in place of a missing option.
  if (argv[2] && !['_FORCEKEEPDOCS', isDropIndex(name) ? 'DD' : 'KEEPDOCS'].includes(argv[2].toUpperCase()))
    return reply.error('Unknown argument');
  const withDocuments = deletesDocuments(name, argv);
  if (withDocuments && call.db !== 0)
    return reply.error('ERR the documents of an index can be deleted only from database 0');
  let index: ListedIndex | undefined;
  const edit = (catalog: Catalog): Catalog => {
    index = catalog.find(argv[1]);
    if (index === undefined) throw new CommandError(UNKNOWN);
    checkRights(call, index, withDocuments ? READ | WRITE : READ);
    return withDocuments ? catalog : catalog.without(index.id);
  };
  replyInOrder(call, (done) => {
    const end: Done = (failure) => done(statusReply(failure === excused ? null : failure));
    server.search.change(edit, (failure) =>
      failure === null && withDocuments ? dropWithDocuments(call, index!, end) : end(failure),
    );
  });
}

/** Deletes the documents first, so that the command can be repeated after a failure. */
function dropWithDocuments(call: ServerCall, index: ListedIndex, done: Done): void {
  const { server, client } = call;
  const end: Done = (failure) => done(failure && withAdvice(failure));
  const dropIndex = (): void => server.search.change((catalog) => catalog.without(index.id), end);
  askLeader(call, [call.argv[0], index.definition.name, index.id], (answer) => {
    const page = joined(answer);
    if (page === statusReply(UNKNOWN)) return dropIndex();
    if (isError(page)) return end(page.slice(1, -2));
    const keys = unpackStrings(page.slice(1)) ?? [];
    if (keys.length === 0) return dropIndex();
    server.execute(client, ['unlink', ...keys], QUORUM, (reply) => {
      if (isError(reply)) end(joined(reply).slice(1, -2));
      else if (page[0] === MORE) dropWithDocuments(call, index, done);
      else dropIndex();
    });
  });
}

/** A key that cannot be judged is kept, because it may not fit the schema and so be no document. */
function withAdvice(failure: string): string {
  const first = failure.includes(UNSEARCHABLE) ? 'delete that key, and ' : '';
  return `${failure.split(';')[0]}; some documents may have been deleted: ${first}repeat the command`;
}

/** Answers with a page of the index's keys, unless another index has taken its name. */
function listPage({ argv: [, name, id], index, reply, server, mostBytes, after }: IndexRead): void {
  if (server.search.catalog.named(name)?.id !== id) throw new CommandError(UNKNOWN);
  const all = { ...parseSearch(index.definition, ['FT.SEARCH', name, '*', 'NOCONTENT']), scorer: undefined };
  const keys: string[] = [];
  let bytes = 0;
  const hasRoom = (): boolean => keys.length < PAGE.keys && bytes < PAGE.bytes;
  const take = ({ key }: { readonly key: string }): boolean => {
    keys.push(key);
    bytes += key.length;
    return hasRoom();
  };
  index.each(
    all,
    mostBytes,
    take,
    after(() => reply.raw((hasRoom() ? LAST : MORE) + packStrings(keys)!)),
  );
}

const dropIndex: ReadingSpec = {
  ...CHANGE_ROW,
  name: 'ft.dropindex',
  arity: -2,
  summary: 'Removes a search index, and with DD its documents',
  note: 'The documents are deleted in pieces. A transaction cannot delete them',
  complexity: 'O(N) for N deleted documents',
  extraCategories: ['@dangerous'],
  syntax: 'FT.DROPINDEX index [DD]',
  unknown: UNKNOWN,
  answer: listPage,
  run: (call) => drop(call),
};

const dropAll: ReadingSpec = {
  ...dropIndex,
  name: 'ft.drop',
  summary: 'Removes a search index, and without KEEPDOCS its documents',
  syntax: 'FT.DROP index [KEEPDOCS]',
};

export const dropCommands: readonly ReadingSpec[] = [
  dropIndex,
  dropAll,
  { ...replicated(dropIndex, 'ft._dropindexifx'), run: (call) => drop(call, UNKNOWN) },
  { ...replicated(dropAll, 'ft._dropifx'), run: (call) => drop(call, UNKNOWN) },
];
