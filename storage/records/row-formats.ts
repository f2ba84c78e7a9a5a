/**
 * The formats of a data folder that some rows need (CONTRIBUTING.md). Each allows the rows of the lower ones.
 * `stringsAndMoves` are chunked strings, and bodies that moved to another key. Each kind names its own.
 */
export const FORMAT_WITH = { pages: 4, stringsAndMoves: 5, derivedRows: 7 } as const;
