import { fail, Refusal } from '../../../protocol/resp/index.js';
import type { ServerCall } from '../../../services/call/index.js';
import { KEEP_EXPIRY, textIn, type Value } from '../../../services/table/index.js';
import { COPIES, requestBytes } from '../../../settings/config/index.js';
import {
  Budget,
  Draft,
  hotDocuments,
  JSON_DOCUMENT,
  type JsonDocument,
  type JsonPath,
  type JsonValue,
  type Match,
  parseArgument,
  parsePath,
  selectMatches,
  selectValues,
} from '../documents/index.js';
import { JsonErrors } from './errors.js';

/** A RESTORE counts as at most this much longer than its key and its document. */
const RESTORE_BYTES = 1024;

/** Returns a command's budget. It asks for the request's meter only when it holds much. */
export function budgetOf(call: ServerCall, key: string): Budget {
  return new Budget({ expect: (bytes) => call.meterOf(key).expect(bytes) });
}

/**
 * One command's view of a key's document, which is parsed only if the command needs its tree. A command
 * must not fail after it has written, so `save` comes last, after the reply.
 */
export class JsonKey {
  private newText: string | undefined;
  private parsed: JsonDocument | undefined;
  private argumentBytes = 0;

  constructor(
    readonly call: ServerCall,
    readonly name: string = call.argv[1],
    readonly budget: Budget = budgetOf(call, name),
    readonly stored: Value | undefined = call.readAny(name),
  ) {
    if (stored !== undefined && stored.type !== JSON_DOCUMENT) fail(JsonErrors.wrongType);
  }

  get exists(): boolean {
    return this.stored !== undefined || this.newText !== undefined;
  }

  /** Parses a path and counts that work, for commands that may have very many paths. */
  path(text: string): JsonPath {
    this.budget.spend(text.length);
    return parsePath(text);
  }

  argument(json: string): JsonValue {
    this.argumentBytes += json.length;
    return parseArgument(json, this.budget);
  }

  matches({ segments }: Pick<JsonPath, 'segments'>): Match[] {
    return selectMatches(segments, this.document().root, this.budget);
  }

  values(path: JsonPath): JsonValue[] {
    return selectValues(path, this.document().root, this.budget);
  }

  draft(): Draft {
    return new Draft(this.document().root, this.budget);
  }

  /** Takes over a draft's changes. Throws if the document would be too long or too deep. */
  apply(draft: Draft): void {
    if (!draft.isChanged) return;
    this.parsed = hotDocuments.edit(this.document(), draft.root, this.argumentBytes, this.budget);
    this.newText = this.restorable(this.parsed.text);
    this.argumentBytes = 0;
    this.call.countWritten(this.name, this.newText.length * COPIES.value);
  }

  replace(canonicalText: string): void {
    this.newText = this.restorable(canonicalText);
    this.parsed = undefined;
  }

  /**
   * Writes the document if it was changed. As in Redis, even a new root keeps the key's expiry. KEEP_EXPIRY
   * reads a long document's old chunks to share them. That can fail, so only a first write may use it.
   */
  save(isFirstWrite = true): void {
    if (this.newText === undefined) return;
    const { stored } = this;
    const keeps = stored !== undefined && (isFirstWrite || stored.chunks === undefined);
    this.call.writeKind(
      this.name,
      JSON_DOCUMENT,
      this.newText,
      keeps ? KEEP_EXPIRY : (stored?.expireAt ?? 0),
    );
  }

  /**
   * Refuses to let a document grow beyond one command's arguments, since a backup returns it by one RESTORE.
   */
  private restorable(text: string): string {
    const most = Math.floor(requestBytes(this.call.server.settings.values) / COPIES.argument) - RESTORE_BYTES;
    if (this.name.length + text.length <= most || text.length <= textIn(this.stored).length) return text;
    throw new Refusal(
      `ERR memory-limit allows ${most} bytes for a JSON document and its key: use smaller documents`,
    );
  }

  private document(): JsonDocument {
    if (this.parsed !== undefined) return this.parsed;
    if (!this.exists) fail(JsonErrors.noKey);
    const text = this.newText ?? this.stored!.chunks ?? this.stored!.payload;
    this.parsed =
      typeof text === 'string'
        ? hotDocuments.open(text, this.budget)
        : hotDocuments.openLong(text, this.budget);
    this.budget.spendOnText(this.parsed.treeBytes);
    return this.parsed;
  }
}
