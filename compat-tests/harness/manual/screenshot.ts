import { writeFileSync } from 'node:fs';
import { setTimeout as pause } from 'node:timers/promises';
import { BrowserPage, findBrowser } from '../browser.js';
import { RingCluster, type RingNode } from '../servers.js';

/** `npm run screenshot`: the page as README.md shows it. */
const FILE = 'docs/page.webp';
const LOOK = { width: 1180, height: 1090, theme: 'light' } as const;
/** So long the charts need to be full. */
const SECONDS = 34;
const KEYS = 5000;
const POPULAR = ['front-page', 'prices:eur', 'session:4711'];

/** Some shop's afternoon: steady, with a few keys that everybody reads. */
async function visit(node: RingNode, until: number): Promise<void> {
  const client = await node.connect();
  for (let i = 0; Date.now() < until; i++) {
    const key = `product:${(i * 7919) % KEYS}`;
    await client.command('SET', key, 'x'.repeat(200));
    await Promise.all(
      [...POPULAR, `${key}`, POPULAR[0], POPULAR[i % 2]].map((name) => client.command('GET', name)),
    );
    await pause(10 + 4 * Math.sin(Date.now() / 3000));
  }
  client.close();
}

const browser = findBrowser();
if (browser === undefined) throw new Error('this needs Chromium');
const cluster = await RingCluster.start(3, { 'http-port': '0' });
try {
  const page = await BrowserPage.open(browser, await cluster.nodes[0].httpUrl(), LOOK);
  const until = Date.now() + SECONDS * 1000;
  const visits = cluster.nodes.map((node) => visit(node, until + 2000));
  await page.says(/All is well/);
  await pause(until - Date.now());
  const picture = await page.picture();
  await Promise.all(visits);
  await page.close();
  writeFileSync(FILE, picture);
  console.log(`${FILE}: ${Math.round(picture.length / 1024)} KB`);
} finally {
  await cluster.stop();
}
