<?php
// Laravel's queue on Redis, outside of an application: jobs done at once, later and at the second attempt, and the funnel limiter.
foreach (['Queue', 'Redis', 'Events', 'Bus'] as $part) require "Illuminate/$part/autoload.php";

use Illuminate\Queue\Capsule\Manager;
use Illuminate\Redis\RedisManager;

[, $url, $flag] = $argv;
const FEWEST_ROUNDS = 3;
/** program.mjs says why some are no fault. */
const MOST_CUTS = 20;
const EMPTY_QUEUE_WAIT_S = 60;

class Note {
  public static array $done = [];

  public function fire($job, array $data): void {
    if ($data['fails'] && $job->attempts() === 1) {
      $job->release();
      return;
    }
    self::$done[] = $data['name'];
    $job->delete();
  }
}

$manager = new Manager;
$app = $manager->getContainer();
$app->instance('redis', $redis = new RedisManager($app, 'phpredis', ['default' => ['url' => $url]]));
// As in a new application's config/queue.php.
$manager->addConnection(['driver' => 'redis', 'connection' => 'default', 'queue' => 'default', 'retry_after' => 90]);
$queue = $manager->getConnection();

function one($redis, $queue, int $round): void {
  // A job that a lost connection has left is in another queue.
  $name = "round-$round";
  Note::$done = [];
  $queue->push('Note', ['name' => 'plain', 'fails' => false], $name);
  $queue->push('Note', ['name' => 'retried', 'fails' => true], $name);
  $queue->later(1, 'Note', ['name' => 'delayed', 'fails' => false], $name);
  for ($deadline = time() + EMPTY_QUEUE_WAIT_S; $queue->size($name) > 0; usleep(5000)) {
    if (time() > $deadline) throw new Exception("the jobs of $name were never done");
    $queue->pop($name)?->fire();
  }
  sort(Note::$done);
  if (Note::$done !== ['delayed', 'plain', 'retried']) throw new Exception('done: ' . implode(', ', Note::$done));
  $enter = fn ($inside) => $redis->funnel($name)->limit(2)->block(0)->then($inside, fn () => 'full');
  $third = $enter(fn () => $enter(fn () => $enter(fn () => 'entered')));
  $afterwards = $enter(fn () => 'entered');
  if ([$third, $afterwards] !== ['full', 'entered']) throw new Exception("the funnel: $third, $afterwards");
}

$done = $cuts = 0;
while ($done < FEWEST_ROUNDS || file_exists($flag)) {
  clearstatcache();
  try {
    one($redis, $queue, $done + $cuts);
    if (++$done === 1) echo "works\n";
  } catch (RedisException $error) {
    if (!preg_match('/connection|went away|socket/i', $error->getMessage()) || ++$cuts > MOST_CUTS) throw $error;
  }
}
echo "$done rounds" . ($cuts > 0 ? ", errors of lost connections: $cuts" : '') . "\n";
