// Small formats that several components read and write: numbers, scores, patterns and units.

export { lowerCaseAsciiOnly } from './ascii-case.js';
export { RespCommandBuffer } from './command-buffer.js';
export {
  EARTH_RADIUS_M,
  type GeoPosition,
  haversineDistance,
  latitudeDistance,
  MAX_LATITUDE,
  METRES_PER_UNIT,
  toDegrees,
  toRadians,
} from './earth.js';
export { formatPrintfG } from './general-text.js';
export { globLiterals, globMatch, globMatchInSteps } from './glob.js';
export { passwordFromEnv } from './image-password.js';
export {
  ABOVE_MAX_LONG_DOUBLE,
  addLongDoubles,
  compareLongDoubles,
  formatLongDouble,
  formatLongDoublePrintfG,
  type InfiniteLongDouble,
  LONG_DOUBLE_ZERO,
  type LongDouble,
  longDoubleOf,
  MAX_LONG_DOUBLE,
  negateLongDouble,
  parseLongDouble,
} from './long-double.js';
export { murmur32 } from './murmur32.js';
export { type Int64Halves, murmur64 } from './murmur64.js';
export {
  addInt64,
  MAX_DATABASES,
  MAX_INT32,
  MIN_INT32,
  parseInt32,
  parseInt64,
  parseInteger,
  toNumberIfSafe,
} from './numbers.js';
export { withoutPasswords } from './passwords.js';
export {
  compareByScore,
  formatScore,
  formatScoreWithoutNegativeZero,
  parseScore,
  type ScoredMember,
  strtod,
} from './score.js';
export { isKubernetesServiceVar } from './service-links.js';
export { formatKeyForDisplay } from './shown-key.js';
export { containsText } from './substring.js';
export { LINE_END_REGEX, toUtf8WithoutBom } from './text-file.js';
export { formatByteSize, formatSeconds } from './units.js';
export { isPlainDefaultUser } from './user-line.js';
