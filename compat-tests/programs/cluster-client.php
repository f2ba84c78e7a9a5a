<?php
// phpredis in cluster mode with its default settings, for harness/cluster-clients/libraries.ts.
// Arguments: the ports of nodes. Each line of input is a call in JSON, and gets one line of output.

function connect(bool $readsReplicas = false): void {
    global $argv, $client;
    $client = new RedisCluster(null, array_map(fn ($port) => "127.0.0.1:$port", array_slice($argv, 1)));
    if ($readsReplicas) $client->setOption(RedisCluster::OPT_SLAVE_FAILOVER, RedisCluster::FAILOVER_DISTRIBUTE);
}

// phpredis reports an error reply by returning false.
function checked(mixed $reply): mixed {
    global $client;
    if ($reply === false) throw new Exception($client->getLastError() ?? 'no reply');
    return $reply;
}

function push_one(string $key, string $value): void {
    global $client;
    checked($client->rPush($key, $value));
}

function push(string $key, array $values): void {
    global $client;
    $client->multi();
    foreach ($values as $value) $client->rPush($key, $value);
    array_map('checked', checked($client->exec()));
}

function read(string $key): array {
    global $client;
    return checked($client->lRange($key, 0, -1));
}

// phpredis also warns of each connection that fails.
error_reporting(E_ERROR | E_PARSE);
while (($line = fgets(STDIN)) !== false) {
    $words = json_decode($line);
    try {
        $answer = ['result' => array_shift($words)(...$words)];
    } catch (Exception $error) {
        $answer = ['error' => get_class($error) . ': ' . $error->getMessage()];
    }
    echo json_encode($answer), "\n";
}
