/** What a data folder says of the process starts of its node. */
export interface FolderStart {
  /** The start number, by its name on the disk. */
  readonly life: number;
  /** Part of the name under which the node makes versions. */
  readonly incarnation: number;
  /** The last run ended with everything synced. */
  readonly cleanShutdown: boolean;
}

/**
 * How starts follow one another. After an unclean end the node may have forgotten un-synced writes of its own and must not claim to have seen them: it
 * writes under another name (riak_kv#679). Servers keep this in a file, the simulator in its machines.
 */
export const folderStarts = {
  /** The next start. */
  begin({ life, incarnation, cleanShutdown }: FolderStart): FolderStart {
    return {
      life: life + 1,
      incarnation: cleanShutdown ? incarnation : incarnation + 1,
      cleanShutdown: false,
    };
  },

  /** Others remember a later start, or a higher incarnation: the next is above both. */
  outlive(found: FolderStart, by: { readonly life: number; readonly incarnation: number }): FolderStart {
    return {
      ...found,
      life: Math.max(by.life, found.life),
      incarnation: Math.max(by.incarnation, found.incarnation) + 1,
    };
  },
};
