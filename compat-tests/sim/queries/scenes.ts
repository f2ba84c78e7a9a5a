// Directed runs of queries by labels. Each returns its violations.
import { NOTICED_MS } from '../unsharded/three-nodes.js';
import { KEYS, type Layout, MGET, newest, QueryScene } from './scene.js';

/** A leader misses new series, new samples and a deletion, and comes back when another replica has died. */
export function leaderBehind(seed: number, layout: Layout): readonly string[] {
  const scene = new QueryScene(layout, seed);
  const { world } = scene;
  const [leader, second, third] = world.lineOf(KEYS[0]);
  scene.add(second, 1, [...KEYS.slice(20), 'gone']);
  leader.crash();
  world.runFor(NOTICED_MS);
  scene.add(second, 2).expect('the deletion', scene.ask(second, 'DEL gone'), '1');
  scene.expectEverywhere('without the leader', MGET, newest(2));
  second.crash();
  leader.start();
  world.runFor(NOTICED_MS);
  scene.expect('the query', scene.ask(third, MGET), newest(2));
  scene.expectEverywhere('the next queries', MGET, newest(2));
  return scene.violations;
}

/** A rival writes through the third replica, while the old leader still reaches that replica. */
export function deposedLeader(seed: number, layout: Layout): readonly string[] {
  const scene = new QueryScene(layout, seed);
  const { world } = scene;
  const [leader, rival] = world.lineOf('{t}');
  const keys = ['{t}new', '{t}old'];
  scene.add(leader, 1, ['{t}old']).expect('the first query', scene.ask(leader, MGET), newest(1, ['{t}old']));
  world.network.cutBoth(leader.address, rival.address);
  const { node } = rival.instance!;
  Object.assign(node.forwarder, { ownerOf: () => node.topology.self });
  scene.add(rival, 2, keys).expect('the query', scene.ask(leader, MGET), newest(2, keys));
  return scene.violations;
}

/** While a query runs, one step adds to its first and last series, and another renames a series. */
export function stepsDuringQuery(seed: number, layout: Layout): readonly string[] {
  const scene = new QueryScene(layout, seed);
  // The first read of records takes fewer.
  const keys = Array.from({ length: 200 }, (_, i) => `{t}${100 + i}`);
  const [leader, other] = scene.leaderOf('{t}');
  const reply = scene.add(other, 1, keys).halfWay(other, leader, MGET);
  const replies = scene.ask(other, 'TS.MADD {t}100 2 1 {t}299 2 1', 'RENAME {t}298 {t}0', 'DEL {t}297');
  scene.expect('the writes', replies, '[2 2] OK 1');
  scene.expect('the query', reply(), newest(1, keys));
  return scene.violations;
}

/** Scripts of several clients run at once. Each creates a series only if it finds none. */
export function rivalScripts(seed: number, layout: Layout): readonly string[] {
  const scene = new QueryScene(layout, seed);
  const script =
    "if(#redis.call('ts.queryindex','role=one')==0)then\nredis.call('ts.create',KEYS[1],'labels','role','one')end";
  const line = (key: string): string => `EVAL ${script} 1 ${key}`;
  scene.add(scene.world.nodes[0], 1);
  const replies = KEYS.slice(0, 6).map((key, i) =>
    scene.send(scene.world.nodes.at(i % scene.world.nodes.length)!, line(`${key}:x`)),
  );
  scene.expect('the scripts', replies.map((reply) => reply()).join(), 'nil,nil,nil,nil,nil,nil');
  const made = scene.ask(scene.world.nodes[0], 'TS.QUERYINDEX role=one');
  scene.expect('the number of series', String(made.split(' ').length), '1');
  return scene.violations;
}
