// The values that RedisBloom allows for the options and settings of a Bloom filter.

export const MAX_CAPACITY = 2 ** 30;
export const MAX_GROWTH = 32_768;
/** RedisBloom lowers a higher error rate to this one. */
export const MAX_ERROR = 0.25;
