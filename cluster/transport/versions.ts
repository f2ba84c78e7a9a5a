/**
 * The versions of the bus protocol this program speaks: the newest, and the oldest that it still does. Two nodes get along when the newest
 * of one is not older than the oldest of the other; their connection speaks the older of their newest (`Transport.versionOf`).
 *
 * 2: epochs on all requests. 3: registers tell who has accepted a proposal that it was chosen; replicas tell what
 * their slots were like when the ring last changed. 4: a replica that promises a register's ballot says which records it cannot read.
 * 5: publish and subscribe. 6: changes of large collections. 7: clients that wait for an element.
 * 8: replicas tell which versions of a large collection they have, and registers propose only what changes in it.
 * 9: repair and slots that move offer large collections, and what differs in one is narrowed down in steps.
 * 10: the answer to a forwarded write travels with its records.
 * 11: a forwarded write may have keys of many slots; signs of life tell a node's load; concurrent versions of a large collection travel by their differences.
 * 12: a node at which most writes come in may coordinate all slots that it is a replica of.
 */
export const NEWEST = 12;
export const OLDEST = 2;
