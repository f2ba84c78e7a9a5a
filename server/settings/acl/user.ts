import { createHash, timingSafeEqual } from 'node:crypto';
import { DEFAULT, type Level, levelName } from '../../../cluster/ring/index.js';
import { ALL_RIGHTS, type Rights } from './rights.js';

/** All about a user but its name and rights. */
export interface Login {
  readonly isOn: boolean;
  /** `nopass`. */
  readonly takesAnyPassword: boolean;
  /** `sanitize-payload`, which is only remembered: RESTORE always checks its payload. */
  readonly sanitizes: boolean;
  /** SHA-256, in hex. */
  readonly passwords: readonly string[];
  /** The levels that its connections begin with. */
  readonly read: Level;
  readonly write: Level;
}

export const NO_LOGIN: Login = {
  isOn: false,
  takesAnyPassword: false,
  sanitizes: true,
  passwords: [],
  read: DEFAULT,
  write: DEFAULT,
};

/**
 * A user of Redis's ACL. Immutable: a change makes another. Name and rules are latin1 strings, as commands
 * carry them.
 */
export class User {
  /**
   * Canonical rules, as ACL LIST prints them behind the name: `userFrom` reads them back. Passwords are
   * hashed.
   */
  readonly text: string;

  constructor(
    readonly name: string,
    readonly login: Login,
    readonly rights: Rights,
  ) {
    this.text = [...this.flags, ...login.passwords.map((hash) => `#${hash}`), rights.text].join(' ');
  }

  /** As it stands in an ACL file. */
  get line(): string {
    return `user ${this.name} ${this.text}`;
  }

  get flags(): string[] {
    const { isOn, takesAnyPassword, sanitizes, read, write } = this.login;
    const level = (side: string, one: Level): string[] =>
      one === DEFAULT ? [] : [`${side}=${levelName(one).toLowerCase()}`];
    return [
      isOn ? 'on' : 'off',
      ...(takesAnyPassword ? ['nopass'] : []),
      sanitizes ? 'sanitize-payload' : 'skip-sanitize-payload',
      ...level('read', read),
      ...level('write', write),
    ];
  }

  /** Anybody may be this user. */
  get isOpen(): boolean {
    return this.login.isOn && this.login.takesAnyPassword;
  }

  /** Tells nothing by its time: digests have one length whatever was sent. */
  admits(password: string): boolean {
    const given = Buffer.from(hashOf(password));
    const isKnown = this.login.passwords.some((hash) => timingSafeEqual(given, Buffer.from(hash)));
    return this.isOpen || (this.login.isOn && isKnown);
  }
}

export function hashOf(password: string): string {
  return createHash('sha256').update(password, 'latin1').digest('hex');
}

/** The default user of a node that nobody has configured. */
export const OPEN_DEFAULT: User = new User(
  'default',
  { ...NO_LOGIN, isOn: true, takesAnyPassword: true },
  ALL_RIGHTS,
);
