import { rmSync } from 'node:fs';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { hashTagOfSlot } from '../../cluster/ring/index.js';
import { BrowserPage, findBrowser } from '../harness/browser.js';
import { parseReply } from '../harness/replies.js';
import { RingCluster } from '../harness/servers.js';
import { becomes, settles } from '../harness/waiting.js';
import { WiredCluster } from '../harness/wired-cluster.js';

const browser = findBrowser();
const LAPTOP = { width: 1280, height: 900, theme: 'light' } as const;
/** What a key may be called by somebody who means no good. */
const MARKUP = '<img src=x onerror=alert(1)><script>alert(2)</script>';

describe.skipIf(browser === undefined)('the page (skipped where there is no Chromium)', () => {
  let cluster: RingCluster;
  let page: BrowserPage;
  beforeAll(async () => {
    const settings = { sharding: 'dynamo', 'http-port': '0', 'stream-throttle': '64kb' };
    cluster = await RingCluster.start(3, settings, undefined, undefined, [{}, { sharding: 'auto' }]);
    page = await BrowserPage.open(browser!, await cluster.nodes[0].httpUrl(), LAPTOP);
  });
  afterAll(async () => {
    await page?.close();
    await cluster?.stop();
  });

  const click = (text: string): Promise<void> =>
    page.value(`[...document.querySelectorAll('button')].find((one) => one.innerText === '${text}').click()`);

  it('says that all is well, on a phone too, and lets the keyboard pick a node', async () => {
    await page.says(/All is well\s+All 3 nodes are up.*Dynamo mode\s*Each key is on 3 of 3/s);
    expect(await page.value('document.body.innerText')).not.toMatch(/Weaker guarantees|across shards/);
    await page.says(/What writes wait for\s+127\S+ sync .*, round trip [\d.]+ ms to 127/i);
    for (const width of [390, 1280]) {
      await page.show({ ...LAPTOP, width });
      await expect.poll(() => page.value('document.documentElement.scrollWidth')).toBe(width);
    }
    // Past the links to the two pages.
    for (const key of ['Tab', 'Tab', 'Tab', 'Enter']) await page.press(key);
    const address = await page.value('document.querySelector("[aria-pressed=true]").innerText');
    expect(address).toContain('127.0.0.1:');
  });

  it('follows the light or dark theme of its user', async () => {
    const ink = async (theme: 'light' | 'dark'): Promise<number> => {
      await page.show({ ...LAPTOP, theme });
      return Number(/\d+/.exec(await page.value('getComputedStyle(document.body).color'))![0]);
    };
    expect((await ink('dark')) - (await ink('light'))).toBeGreaterThan(128);
  });

  it('plans a cluster, and previews a join with the placement code of the nodes', async () => {
    await page.value('location.hash = "#plan"');
    await page.says(/3 machines/);
    await page.type('reads', '1M');
    await page.says(/The network decides/);
    await page.type('keys', '10 billion');
    await page.says(/The memory decides/);
    await click('Add a node');
    await page.says(/2[4-6] % of all copies move/);
  });

  it('shows the same replicas of a key as the nodes do, and how they change', async () => {
    const client = await cluster.nodes[0].connect();
    const copies = (key: string): Promise<string> =>
      page.value(
        `[...document.querySelectorAll('.keys li')].find((one) => one.innerText.startsWith('${key}'))?.querySelector('.copies').title`,
      );
    await page.type('key', 'ключ');
    await page.press('Enter');
    await expect.poll(() => copies('ключ')).toContain('on 127.0.0.1:');
    await click('Reset');
    for (const key of ['ключ', 'user:1', 'user:2']) {
      const [, replicas] = parseReply(
        await client.command('KV.WHERE', Buffer.from(key).toString('latin1')),
      ) as string[][];
      await expect.poll(() => copies(key)).toBe(`on ${replicas.join(', ')}`);
    }
    await page.value('location.hash = ""');
  });

  it("shows a key's name as plain text", async () => {
    const client = await cluster.nodes[1].connect();
    await client.command('SET', MARKUP, '1');
    let isShown = false;
    const shown = page.says(/onerror=alert/).finally(() => {
      isShown = true;
    });
    while (!isShown) await Promise.all(Array.from({ length: 100 }, () => client.command('GET', MARKUP)));
    await shown;
    expect(await page.value('document.querySelectorAll("main img, main script").length')).toBe(0);
    expect(page.complaints).toEqual([]);
  });

  it('warns of Dynamo mode on a node that has not asked for it, and leaves the state alone', async () => {
    const url = await cluster.nodes[1].httpUrl();
    const other = await BrowserPage.open(browser!, url, LAPTOP);
    onTestFinished(() => other.close());
    await other.says(/All is well.*Weaker guarantees.*lose acknowledged writes.*ringkv shard --consensus/s);
  });

  it('shows who joins, who leaves and who is dead, with the command to type', async () => {
    const client = await cluster.nodes[0].connect();
    const pairs = Array.from({ length: 1000 }, (_, i) => [`key ${i}`, 'x'.repeat(1000)]).flat();
    await client.command('MSET', ...pairs);
    // So slow is the move that it does not end before the test does.
    cluster.join().catch(() => {});
    await page.says(/Slots are moving.* joining/s);
    const leaving = `127.0.0.1:${cluster.nodes[1].port}`;
    expect(await client.command('KV.LEAVE', leaving)).toBe('+OK\r\n');
    await page.says(new RegExp(`Slots are moving.*${leaving} leaving`, 's'));

    cluster.nodes[2].process.signal('SIGKILL');
    const dead = `127.0.0.1:${cluster.nodes[2].port}`;
    await page.says(new RegExp(`${dead} is down.*ringkv replace ${dead}.*3 of 4`, 's'));
    expect(await page.value('document.title')).toBe(`${dead} is down – RingKV`);
  });
});

it.skipIf(browser === undefined)(
  'the page shows who is filling, who is suspect, and that its own node hangs',
  { tags: ['long'] },
  async () => {
    // So slow is the filling that it does not end before the test does.
    const cluster = await WiredCluster.start(3, {
      'http-port': '0',
      'repair-throttle': '16kb',
      'stream-throttle': '16kb',
    });
    const [asked, silent, emptied] = cluster.nodes;
    const client = await asked.connect();
    await client.command('CONFIG', 'SET', 'requirepass', 'secret');
    const page = await BrowserPage.open(
      browser!,
      (await asked.httpUrl()).replace('//', '//default:secret@'),
      LAPTOP,
    );
    try {
      await page.says(/All is well/);
      await page.says(/Unsharded.*The leader is (\S+)\.\s.*\1\s*leader\s/s);
      await page.says(/(up\s+100 %.*){3}/s);
      await client.command(
        'MSET',
        ...Array.from({ length: 1000 }, (_, i) => [`{a}${i}`, 'x'.repeat(5000)]).flat(),
      );
      await emptied.process.stop();
      rmSync(emptied.dir, { recursive: true });
      await emptied.start();
      await page.says(new RegExp(`:${emptied.port}\\s+filling`));
      // Who is heard by others is not down.
      cluster.wires.part([0], [1]);
      await page.says(new RegExp(`:${silent.port}\\s+suspect`));
      asked.process.signal('SIGSTOP');
      await page.says(/This node does not answer/);
    } finally {
      await page.close();
      await cluster.stop();
    }
  },
);

it.skipIf(browser === undefined)(
  'the page shows the shards that the nodes have, and foresees a leave',
  async () => {
    const cluster = await RingCluster.start(4, { sharding: 'consensus', 'http-port': '0' });
    const [asked, leaving] = cluster.nodes;
    const page = await BrowserPage.open(browser!, await asked.httpUrl(), LAPTOP);
    try {
      await page.says(/4 shards\s*Each key is on 3 of 4 nodes.*(leads 1 of 4 shards\s+\w+\s+75 %.*){4}/s);
      expect(await (await fetch(`${await asked.httpUrl()}/metrics`)).text()).toMatch(
        /^ringkv_ring_shards 4$/m,
      );
      expect(await asked.command('CLUSTER', 'SLOTS')).toMatch(/^\*[1-4]\r/);
      await page.value('location.hash = "#plan"');
      await page.says(/Nothing moves.*(75 %.*){4}/s);
      const shown = await page.value<string[][]>(
        `[...document.querySelectorAll('.keys li')].map((one) => [one.firstChild.innerText, one.querySelector('.copies').title])`,
      );
      expect(shown).toHaveLength(5);
      for (const [key, copies] of shown) {
        const [, replicas] = parseReply(await asked.command('KV.WHERE', key)) as string[][];
        expect(copies).toBe(`on ${replicas.join(', ')}`);
      }
      await page.value(`document.querySelector('[aria-label="Remove 127.0.0.1:${leaving.port}"]').click()`);
      await page.says(/25 % of all copies move/);
      expect(page.complaints).toEqual([]);
    } finally {
      await page.close();
      await cluster.stop();
    }
  },
);

it.skipIf(browser === undefined)(
  'the page shows the rate and wait of transactions across shards, and those given up',
  { tags: ['long'] },
  async () => {
    const cluster = await RingCluster.start(3, { sharding: 'consensus', 'http-port': '0' });
    onTestFinished(() => cluster.stop());
    const [asked, sender] = cluster.nodes;
    const page = await BrowserPage.open(browser!, await asked.httpUrl(), LAPTOP);
    onTestFinished(() => page.close());
    await page.says(/Transactions across shards\s+0 a second\s+– mean wait\s+0 given up/);

    const pairs = [0, 6000, 16383].flatMap((slot) => [hashTagOfSlot(slot), '1']);
    const clients = await Promise.all(Array.from({ length: 8 }, () => sender.connect()));
    let isOver = false;
    let allowed = /^\+OK\r\n$/;
    const sending = clients.map(async (client) => {
      while (!isOver) expect(await client.command('MSET', ...pairs)).toMatch(allowed);
    });
    await page.says(/shards\s+[1-9][\d,]* a second\s+[\d.]+ ms mean wait/);
    // A node that resumes has lost its peers, and its commands may have timed out.
    allowed = /^(\+OK|-NOQUORUM|-TIMEOUT)/;
    // The shards give up what a frozen sender has stored but not ordered.
    const givenUp = async (): Promise<number> =>
      Number(/^transactions_given_up:(\d+)/m.exec(await sender.command('INFO', 'ringkv'))![1]);
    const freeze = async (): Promise<number> => {
      await sender.process.freeze();
      await asked.command('MSET', ...pairs);
      sender.process.signal('SIGCONT');
      await becomes(sender, ['MSET', ...pairs], /^\+OK/);
      return givenUp();
    };
    await settles(freeze, (count) => count > 0);
    isOver = true;
    await Promise.all(sending);
    await page.says(new RegExp(`wait\\s+${await givenUp()} given up`));
    await page.show({ ...LAPTOP, width: 390 });
    await expect.poll(() => page.value('document.documentElement.scrollWidth')).toBe(390);
    expect(page.complaints).toEqual([]);
  },
);

it('any node serves the page, and nothing of the program that the page does not need', async () => {
  const cluster = await RingCluster.start(1, { 'http-port': '0' });
  try {
    const url = await cluster.nodes[0].httpUrl();
    const statuses = [
      '',
      'page/server/tools/page/main.js',
      'page/cluster/ring/ring.js',
      'page/server/main.js',
      'page/../package.json',
    ];
    const answers = await Promise.all(statuses.map((path) => fetch(`${url}/${path}`)));
    expect(answers.map(({ status }) => status)).toEqual([200, 200, 200, 404, 404]);
    expect(answers[0].headers.get('content-security-policy')).toMatch(
      /default-src 'none'; script-src 'self';/,
    );
  } finally {
    await cluster.stop();
  }
});
