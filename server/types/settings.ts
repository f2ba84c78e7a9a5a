// The settings of the types that have some. They are apart from `all.ts`, because every program that reads a
// config file loads them, and few of those need the types.

/** The rows of each type, under their heading in `docs/settings.md`. */
export const TYPE_TOPICS = {} as const;

export const TYPE_SETTINGS = {} as const;
